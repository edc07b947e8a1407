//! Talks to a running node: messages over its own protocol, and its status over HTTP.

use pasc_console::exit::Failed;
use pasc_node::{Channel, Endpoint, check_answer};
use pasc_traces::{Whose, jsonl};
use pasc_vm::{Program, frame};
use serde_json::value::{RawValue, to_raw_value};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind, Read, Write};
use std::time::{Duration, Instant};

/// How long a node may take to report its status.
const PATIENCE: Duration = Duration::from_secs(2);
const MAX_FRAME_BYTES: usize = 1 << 30;

/// A connection that carries frames to and from a node.
pub struct Session {
    channel: Channel,
}

impl Session {
    /// Connects to a node, which may take this long.
    pub fn open(endpoint: &Endpoint, timeout: Duration) -> io::Result<Session> {
        let channel = endpoint.connect(timeout)?;
        channel.socket().set_write_timeout(None)?;
        Ok(Session { channel })
    }

    /// Sends a frame.
    pub fn send(&mut self, frame: &[u8]) -> io::Result<()> {
        let sent = self.channel.write_all(frame);
        // A node that refuses the certificate says why before it closes the connection.
        sent.or_else(|error| self.find_refusal(Instant::now()).and(Err(error)))
    }

    /// The next frame, if it comes in time.
    pub fn receive(&mut self, until: Instant) -> io::Result<Vec<u8>> {
        let mut frame = vec![0; 8];
        let mut filled = 0;
        while filled < frame.len() {
            let left = until.saturating_duration_since(Instant::now());
            let socket = self.channel.socket();
            socket.set_read_timeout(Some(left.max(Duration::from_millis(1))))?;
            match self.channel.read(&mut frame[filled..])? {
                0 => return Err(self.closed()),
                count => filled += count,
            }
            if filled == 8 {
                let length = frame::length(&frame).filter(|length| *length <= MAX_FRAME_BYTES);
                let length = length.ok_or_else(|| io::Error::other("the answer is no message"))?;
                frame.resize(length, 0);
            }
        }
        check_answer(&frame).map(|()| frame)
    }

    /// Ends a session that expects no answer. Fails if the node has refused the certificate.
    pub fn close(mut self, until: Instant) -> io::Result<()> {
        if !self.channel.is_encrypted() {
            return Ok(());
        }
        // The node may have closed the connection already.
        let _ = self.channel.finish();
        self.find_refusal(until)
    }

    fn find_refusal(&mut self, until: Instant) -> io::Result<()> {
        match self.receive(until) {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => Err(error),
            _ => Ok(()),
        }
    }

    fn closed(&self) -> io::Error {
        io::Error::other(match self.channel.is_encrypted() {
            true => "the node closed the connection",
            false => {
                "the node closed the connection; if it uses TLS, this cluster file needs `[tls]` too"
            }
        })
    }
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
    if !json.is_object() {
        return Err(wrong(
            "expected an object with `type` and `body`".to_owned(),
        ));
    }
    // The values stay text, because parsing would round a decimal.
    let with_sender = || {
        let mut line: BTreeMap<String, Box<RawValue>> = serde_json::from_str(message)?;
        line.insert("from".to_owned(), to_raw_value(from)?);
        serde_json::to_string(&line)
    };
    let line = with_sender().map_err(|error| wrong(error.to_string()))?;
    let mut codec = jsonl::Codec::new(Whose { program, own: to });
    match codec
        .read(line.as_bytes())
        .map_err(|why| wrong(why.to_string()))?
    {
        Some(record) => Ok(record.frame),
        None => Err(wrong("it is empty".to_owned())),
    }
}

/// What a node reports about itself.
pub fn status(endpoint: &Endpoint) -> io::Result<serde_json::Value> {
    Ok(serde_json::from_reader(endpoint.get("/status", PATIENCE)?)?)
}
