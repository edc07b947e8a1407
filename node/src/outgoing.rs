//! Frames that wait for a socket.

use std::io::{self, ErrorKind, Write};

/// How far writing came.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Flow {
    /// Everything was written.
    Done,
    /// The other side has to read first.
    Blocked,
}

/// Frames, of which the first may have left in part.
#[derive(Default)]
pub(crate) struct Outgoing {
    bytes: Vec<u8>,
    written: usize,
}

impl Outgoing {
    pub(crate) fn push(&mut self, frame: &[u8]) {
        self.bytes.extend_from_slice(frame);
    }

    pub(crate) fn waiting(&self) -> usize {
        self.bytes.len() - self.written
    }

    pub(crate) fn write_to(&mut self, socket: &mut impl Write) -> io::Result<Flow> {
        let flow = write_from(&self.bytes, &mut self.written, socket)?;
        if flow == Flow::Done {
            // An idle socket holds no buffer.
            *self = Outgoing::default();
        } else if 2 * self.written > self.bytes.len() {
            self.bytes.drain(..std::mem::take(&mut self.written));
        }
        Ok(flow)
    }
}

/// Writes the bytes after `written` as far as the socket takes them.
pub(crate) fn write_from(
    bytes: &[u8],
    written: &mut usize,
    socket: &mut impl Write,
) -> io::Result<Flow> {
    while *written < bytes.len() {
        match socket.write(&bytes[*written..]) {
            Ok(0) => return Err(ErrorKind::WriteZero.into()),
            Ok(count) => *written += count,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(Flow::Blocked),
            Err(error) => return Err(error),
        }
    }
    Ok(Flow::Done)
}
