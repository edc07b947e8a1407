//! The messages between a port and its process, as the program declares them.

use super::opened::{Arrival, Facts};
use crate::net::header::{self, build_frame};
use pasc_vm::Program;
use pasc_vm::frame::{self, Frame};
use pasc_vm::types::Type;

/// The fingerprints of these messages.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Protocol {
    /// `Opened`, if the program wants to know.
    opened: Option<u64>,
    facts: Facts,
    /// `Closed {}`, if the program wants to know.
    closed: Option<u64>,
    received: u64,
    write: u64,
    close: Option<u64>,
    pause: Option<u64>,
    unpause: Option<u64>,
}

/// The fingerprint of an [`end_marker`]. No message has it.
const END: u64 = 0;

/// In a frame, bytes are preceded by their length.
const LENGTH_BYTES: usize = 4;
/// The most that a frame adds in front of the bytes of a request.
pub(super) const PREFIX_BYTES: usize =
    frame::HEADER_BYTES + 2 * frame::MAX_ADDRESS_BYTES + LENGTH_BYTES;
/// What it adds behind them.
pub(super) const SUFFIX_BYTES: usize = frame::CRC_BYTES;

/// What a frame asks of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Command<'f> {
    /// To send these bytes.
    Write(&'f [u8]),
    /// To close it.
    Close,
    /// Nothing that a connection understands.
    Other,
}

impl Protocol {
    /// Looks for the messages in a program. The error is a sentence.
    pub(crate) fn of(program: &Program) -> Result<Protocol, String> {
        let find = |name: &str| {
            let mut records = program.messages.iter().map(|message| message.record);
            records.find(|record| program.types.name(*record) == name)
        };
        let fingerprint = |name: &str| find(name).map(|record| program.types.fingerprint(record));
        let bytes = |name: &str| {
            let fields = find(name).map(|record| program.types.fields(record));
            let is_bytes = |ty| matches!(program.types.get(ty), Some(Type::Bytes));
            match fields {
                Some([field]) if is_bytes(field.ty) => Ok(fingerprint(name).unwrap_or(END)),
                _ => Err(format!(
                    "a program that listens on a port needs `message {name} {{ data: bytes }}`"
                )),
            }
        };
        let fields = |name: &str| find(name).map_or(&[][..], |record| program.types.fields(record));
        if !fields("Closed").is_empty() {
            return Err("the message `Closed` of a program on a port has no fields".to_owned());
        }
        Ok(Protocol {
            opened: fingerprint("Opened"),
            facts: Facts::of(fields("Opened"), &program.types)?,
            closed: fingerprint("Closed"),
            received: bytes("Received")?,
            write: bytes("Write")?,
            close: fingerprint("Close"),
            pause: fingerprint("Pause"),
            unpause: fingerprint("Unpause"),
        })
    }

    /// The message that a client has connected, if the program declares it.
    pub(crate) fn opened(&self, arrival: &Arrival, from: &str, to: &str) -> Option<Vec<u8>> {
        let body = self.facts.encode(arrival);
        Some(build_frame(self.opened?, from, to, &body))
    }

    pub(crate) fn has_closed(&self) -> bool {
        self.closed.is_some()
    }

    /// The message that a connection is closed, if the program declares it.
    pub(crate) fn closed(&self, from: &str, to: &str) -> Option<Vec<u8>> {
        Some(build_frame(self.closed?, from, to, &[]))
    }

    /// Builds a frame in place, around the `count` bytes that begin at [`PREFIX_BYTES`] in the buffer.
    pub(super) fn received<'b>(
        &self,
        buffer: &'b mut [u8],
        count: usize,
        from: &str,
        to: &str,
    ) -> &'b [u8] {
        let before = build_frame(self.received, from, to, &[]);
        let before = &before[..before.len().saturating_sub(frame::CRC_BYTES)];
        let start = PREFIX_BYTES - LENGTH_BYTES - before.len();
        let end = PREFIX_BYTES + count;
        buffer[start..PREFIX_BYTES - LENGTH_BYTES].copy_from_slice(before);
        buffer[PREFIX_BYTES - LENGTH_BYTES..PREFIX_BYTES]
            .copy_from_slice(&(count as u32).to_le_bytes());
        let frame = &mut buffer[start..end + frame::CRC_BYTES];
        let length = frame.len() as u32;
        frame[4..8].copy_from_slice(&length.to_le_bytes());
        let (content, crc) = frame.split_at_mut(length as usize - frame::CRC_BYTES);
        crc.copy_from_slice(&crc32fast::hash(content).to_le_bytes());
        frame
    }

    /// True if the frame is `Pause`, false if it is `Unpause`, and otherwise `None`.
    pub(super) fn pauses(&self, frame: &[u8]) -> Option<bool> {
        let fingerprint = Some(header::fingerprint(frame)?);
        (fingerprint == self.pause || fingerprint == self.unpause)
            .then_some(fingerprint == self.pause)
    }

    /// Decodes an output for the connection `to`. Returns `None` if it is damaged or for another connection.
    pub(super) fn command<'f>(&self, bytes: &'f [u8], to: &str) -> Option<Command<'f>> {
        let frame = Frame::parse(bytes).ok()?;
        if frame.destination != to {
            return None;
        }
        Some(match frame.fingerprint {
            END => Command::Close,
            fingerprint if Some(fingerprint) == self.close => Command::Close,
            fingerprint if fingerprint == self.write => Command::Write(frame.body.get(4..)?),
            _ => Command::Other,
        })
    }
}

/// A frame that closes a connection after the outputs before it.
pub(super) fn end_marker(from: &str, to: &str) -> Vec<u8> {
    build_frame(END, from, to, &[])
}

pub(super) fn is_end_marker(frame: &[u8]) -> bool {
    header::fingerprint(frame) == Some(END)
}
