//! Talks to a running node: messages over its own protocol, and its status over HTTP.

use pasc_console::exit::Failed;
use pasc_traces::{Whose, jsonl};
use pasc_vm::{Program, frame};
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

/// How long a node may take to report its status.
const PATIENCE: Duration = Duration::from_secs(2);

/// The next frame, if it comes in time.
pub fn read_frame(stream: &mut TcpStream, until: Instant) -> io::Result<Vec<u8>> {
    let mut frame = vec![0; 8];
    let mut filled = 0;
    while filled < frame.len() {
        let left = until.saturating_duration_since(Instant::now());
        stream.set_read_timeout(Some(left.max(Duration::from_millis(1))))?;
        match stream.read(&mut frame[filled..])? {
            0 => return Err(io::Error::other("the node closed the connection")),
            count => filled += count,
        }
        if filled == 8 {
            let length = frame::length(&frame).filter(|length| *length <= 1 << 30);
            let length = length.ok_or_else(|| io::Error::other("the answer is no message"))?;
            frame.resize(length, 0);
        }
    }
    Ok(frame)
}

/// The frame of a message that is written as JSON.
pub fn from_json(
    program: &Program,
    [from, to]: [&str; 2],
    message: &str,
) -> Result<Vec<u8>, Failed> {
    let wrong = |error: String| Failed::usage(format!("the message: {error}"));
    let json: serde_json::Value =
        serde_json::from_str(message).map_err(|error| wrong(error.to_string()))?;
    let serde_json::Value::Object(mut line) = json else {
        return Err(wrong(
            "expected an object with `type` and `body`".to_owned(),
        ));
    };
    line.insert("from".to_owned(), from.into());
    let line = serde_json::Value::Object(line).to_string();
    let mut codec = jsonl::Codec::new(Whose { program, own: to });
    match codec.read(line.as_bytes()).map_err(wrong)? {
        Some(record) => Ok(record.frame),
        None => Err(wrong("it is empty".to_owned())),
    }
}

/// What a node reports about itself.
pub fn status(address: SocketAddr) -> io::Result<serde_json::Value> {
    let mut stream = TcpStream::connect_timeout(&address, PATIENCE)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    write!(stream, "GET /status HTTP/1.1\r\nHost: {address}\r\n\r\n")?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    let (head, body) = response.split_once("\r\n\r\n").unwrap_or_default();
    match head.split(' ').nth(1) {
        Some("200") => Ok(serde_json::from_str(body)?),
        _ => Err(io::Error::other(format!(
            "unexpected answer `{}`",
            head.lines().next().unwrap_or("")
        ))),
    }
}
