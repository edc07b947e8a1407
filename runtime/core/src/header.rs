//! Builds the node's own frames, and reads single fields of a frame without checking its CRC.

use pasc_vm::Program;
use pasc_vm::frame::{self, HEADER_BYTES, Header};

/// A frame that is no output of a process, and so has neither an incarnation nor a number.
pub fn build_frame(fingerprint: u64, from: &str, to: &str, body: &[u8]) -> Vec<u8> {
    let header = Header {
        fingerprint,
        incarnation: 0,
        number: 0,
        sender: from.as_bytes(),
        destination: to.as_bytes(),
    };
    // Addresses were checked when they were made, and the body is short.
    frame::build(&header, body).unwrap_or_default()
}

pub fn fingerprint(frame: &[u8]) -> Option<u64> {
    Some(u64::from_le_bytes(*frame.get(8..)?.first_chunk()?))
}

/// The number of a frame among the outputs of its process.
pub fn number(frame: &[u8]) -> Option<u64> {
    Some(u64::from_le_bytes(*frame.get(24..)?.first_chunk()?))
}

pub fn sender(frame: &[u8]) -> Option<&[u8]> {
    frame.get(HEADER_BYTES..HEADER_BYTES + usize::from(*frame.get(32)?))
}

pub fn destination(frame: &[u8]) -> Option<&[u8]> {
    let (sender, length) = (usize::from(*frame.get(32)?), usize::from(*frame.get(33)?));
    frame.get(HEADER_BYTES + sender..HEADER_BYTES + sender + length)
}

/// Tells a process that a connection is closed, if its program declares `Closed {}`.
pub fn closed(program: &Program, from: &str, to: &str) -> Option<Vec<u8>> {
    let record = program.message_record(program.find_message("Closed")?)?;
    let is_plain = program.types.fields(record).is_empty();
    is_plain.then(|| build_frame(program.types.fingerprint(record), from, to, &[]))
}
