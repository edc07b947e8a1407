//! Frames on a stream of bytes, which may be cut anywhere.

use super::stream::try_io;
use pasc_vm::frame::{self, MAGIC};
use std::io::{self, ErrorKind, Write};

/// The bytes are no frame, or one that is too long.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct NoFrame;

/// Finds the frames in a stream of bytes.
#[derive(Default)]
pub(crate) struct FrameReader {
    /// The beginning of an incomplete frame.
    rest: Vec<u8>,
}

impl FrameReader {
    /// Adds the next bytes, and calls `found` for each frame that they complete.
    pub(crate) fn feed(
        &mut self,
        bytes: &[u8],
        longest: usize,
        mut found: impl FnMut(&[u8]),
    ) -> Result<(), NoFrame> {
        let joined;
        let mut bytes = bytes;
        if !self.rest.is_empty() {
            self.rest.extend_from_slice(bytes);
            let wanted = frame::length(&self.rest).unwrap_or(0);
            if self.rest.len() < wanted && wanted <= longest {
                return Ok(());
            }
            joined = std::mem::take(&mut self.rest);
            bytes = &joined;
        }
        loop {
            let start = bytes.len().min(MAGIC.len());
            if bytes[..start] != MAGIC[..start] {
                return Err(NoFrame);
            }
            let length = frame::length(bytes);
            if bytes.len() >= 8 && length.is_none_or(|length| length > longest) {
                return Err(NoFrame);
            }
            let whole = length.and_then(|length| bytes.split_at_checked(length));
            let Some((frame, after)) = whole else {
                self.rest = bytes.to_vec();
                return Ok(());
            };
            found(frame);
            bytes = after;
        }
    }
}

/// How far writing came.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Flow {
    /// Everything was written.
    Done,
    /// The other side has to read first.
    Blocked,
}

/// Frames that wait for a socket. The first may have been written in part.
#[derive(Default)]
pub(crate) struct Outgoing {
    bytes: Vec<u8>,
    written: usize,
}

impl Outgoing {
    pub(crate) fn push(&mut self, frame: &[u8]) {
        self.bytes.extend_from_slice(frame);
    }

    pub(crate) fn unsent_bytes(&self) -> usize {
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
        match try_io(|| socket.write(&bytes[*written..])).transpose()? {
            None => return Ok(Flow::Blocked),
            Some(0) => return Err(ErrorKind::WriteZero.into()),
            Some(count) => *written += count,
        }
    }
    let flushed = try_io(|| socket.flush()).transpose()?;
    Ok(flushed.map_or(Flow::Blocked, |()| Flow::Done))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use pasc_vm::frame::{Header, build};

    #[test]
    fn frames_are_found_however_they_are_cut() {
        let frame = |length| {
            let header = Header {
                fingerprint: 1,
                incarnation: 0,
                number: 0,
                sender: b"a",
                destination: b"b",
            };
            build(&header, &vec![7; length]).unwrap()
        };
        let frames = [frame(0), frame(100), frame(3)];
        let all = frames.concat();
        for size in 1..all.len() {
            let (mut reader, mut found) = (FrameReader::default(), Vec::new());
            for piece in all.chunks(size) {
                let fed = reader.feed(piece, 1000, |frame| found.push(frame.to_vec()));
                assert_eq!(fed, Ok(()));
            }
            assert_eq!(found, frames, "pieces of {size} bytes");
        }
    }

    #[test]
    fn what_is_no_frame_is_refused_at_once() {
        for bytes in [&b"X"[..], b"PSCX", b"PSC1\x01\0\0\0", b"PSC1\xff\xff\0\0"] {
            assert_eq!(
                FrameReader::default().feed(bytes, 1000, |_| ()),
                Err(NoFrame)
            );
        }
    }
}
