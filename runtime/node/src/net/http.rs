//! The client for the HTTP server of a node, which answers one request on each connection.

use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};

/// The most that is read of the head of a response, or of an error's text.
const MAX_HEAD_BYTES: u64 = 16 << 10;

/// Asks for a target, and returns the connection at the start of the body.
///
/// Any status but 200 is an error with the text of the response. Its kind is `Unsupported` if the node lacks the target, and
/// otherwise `Other`.
pub(crate) fn get<S: Read + Write>(
    mut connection: BufReader<S>,
    target: &str,
) -> io::Result<BufReader<S>> {
    let request = format!("GET {target} HTTP/1.1\r\nHost: node\r\n\r\n");
    // If the node has refused the certificate, only reading tells why.
    let sent = connection.get_mut().write_all(request.as_bytes());
    let mut response = connection.take(MAX_HEAD_BYTES);
    let is_head = |line: &io::Result<String>| !line.as_ref().is_ok_and(String::is_empty);
    let lines = response.by_ref().lines().take_while(is_head);
    let head = lines.collect::<io::Result<Vec<_>>>()?;
    sent?;
    let first = head.first().map_or("", String::as_str);
    let kind = match first.split(' ').nth(1) {
        Some("200") => return Ok(response.into_inner()),
        Some("404") => ErrorKind::Unsupported,
        Some(_) => ErrorKind::Other,
        None => ErrorKind::InvalidData,
    };
    let text = io::read_to_string(response).unwrap_or_default();
    Err(match text.trim() {
        "" => io::Error::new(kind, format!("unexpected answer `{first}`")),
        text => io::Error::new(kind, text),
    })
}
