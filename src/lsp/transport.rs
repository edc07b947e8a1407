//! Splits the editor's stream into messages.
//!
//! The reader of `lsp-server` stops at the first message that is not valid JSON, and allocates whatever length a header
//! claims. This one leaves the JSON to the server, and needs only as much memory as it has received.

use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::sync::mpsc::{Receiver, sync_channel};

const MAX_HEADER_BYTES: u64 = 4096;

/// A longer message is skipped, and arrives as an empty one.
const MAX_MESSAGE_BYTES: u64 = 256 << 20;

/// How many messages may wait for the server.
const MAX_WAITING: usize = 64;

/// Reads the bodies of messages on another thread, up to the end of the input or the first error.
pub(crate) fn read_in_background(
    input: impl Read + Send + 'static,
) -> Receiver<io::Result<Vec<u8>>> {
    let (sender, receiver) = sync_channel(MAX_WAITING);
    std::thread::spawn(move || {
        let mut input = BufReader::new(input);
        while let Some(body) = read(&mut input).transpose() {
            let has_failed = body.is_err();
            if sender.send(body).is_err() || has_failed {
                break;
            }
        }
    });
    receiver
}

fn read(input: &mut impl BufRead) -> io::Result<Option<Vec<u8>>> {
    let mut length = None;
    loop {
        let mut line = String::new();
        if input.take(MAX_HEADER_BYTES).read_line(&mut line)? == 0 {
            return Ok(None);
        }
        match line.split_once(':') {
            Some((name, value)) if name.eq_ignore_ascii_case("Content-Length") => {
                length = value.trim().parse().ok()
            }
            Some(_) => {}
            None => break,
        }
    }
    let no_length = || {
        io::Error::new(
            ErrorKind::InvalidData,
            "a message has no valid Content-Length header",
        )
    };
    let length: u64 = length.ok_or_else(no_length)?;
    let mut body = Vec::new();
    let received = match length {
        0..=MAX_MESSAGE_BYTES => input.take(length).read_to_end(&mut body)? as u64,
        _ => io::copy(&mut input.take(length), &mut io::sink())?,
    };
    Ok((received == length).then_some(body))
}
