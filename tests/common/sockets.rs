//! Ports, and clients of them.

use super::PATIENCE;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::sync::atomic::{AtomicU16, Ordering};

pub(crate) fn connect(address: &str) -> TcpStream {
    let stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    stream
}

/// Sends pieces and compares what comes back.
pub(crate) fn assert_answer(stream: &mut TcpStream, pieces: &[&[u8]], expected: &[u8]) {
    for piece in pieces {
        stream.write_all(piece).unwrap();
    }
    let mut answer = vec![0; expected.len()];
    stream.read_exact(&mut answer).unwrap();
    assert_eq!(
        String::from_utf8_lossy(&answer),
        String::from_utf8_lossy(expected)
    );
}

pub(crate) fn assert_closed(mut stream: TcpStream, last: &str) {
    let mut rest = String::new();
    stream.read_to_string(&mut rest).unwrap();
    assert_eq!(rest, last);
}

/// The first of several consecutive free ports. No other test gets them, and they lie below the range from which the
/// system picks ports for other sockets.
pub(crate) fn free_ports(count: u16) -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let base = 10_000 + (std::process::id() % 200) as u16 * 50;
    loop {
        let first = base + NEXT.fetch_add(count, Ordering::Relaxed);
        // Binding would not do: a child that another test is starting could keep the socket open.
        if (first..first + count).all(|port| TcpStream::connect(("127.0.0.1", port)).is_err()) {
            return first;
        }
    }
}

/// Sends a request, and reads until the other side closes the connection.
pub(crate) fn exchange(mut stream: impl Read + Write, request: &str) -> io::Result<String> {
    stream.write_all(request.as_bytes())?;
    io::read_to_string(stream)
}

/// The response to a request without a body, such as `GET /ready`.
pub(crate) fn http(address: &str, request: &str) -> String {
    let request = format!("{request} HTTP/1.1\r\nHost: x\r\n\r\n");
    exchange(connect(address), &request).unwrap()
}

/// The response for a page of a node, such as `/ready`; empty if nobody listens.
pub(crate) fn page(port: u16, path: &str) -> String {
    let request = format!("GET {path} HTTP/1.1\r\n\r\n");
    let stream = TcpStream::connect(("127.0.0.1", port));
    let response = stream.and_then(|stream| exchange(stream, &request));
    response.unwrap_or_default()
}

/// Moves a new project to ports that no other test uses, and returns the first.
pub(crate) fn use_free_ports(project: &Path) -> u16 {
    let path = project.join("cluster.toml");
    let cluster = std::fs::read_to_string(&path).unwrap();
    let port = cluster.lines().find(|line| line.starts_with("port = "));
    let first = free_ports(3);
    let free = format!("port = {first}");
    std::fs::write(path, cluster.replace(port.unwrap(), &free)).unwrap();
    first
}
