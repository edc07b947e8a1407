//! The frame that runs `on end`. A host makes it after the last input, and must not accept it from anybody else.

use super::frame::{self, Header, Parts};
use crate::program::Program;

/// The input that runs `on end`, if the program has that handler. It comes from the process itself.
pub fn frame(program: &Program, own_address: &str) -> Option<Vec<u8>> {
    let record = program.message_record(program.end_message()?)?;
    let header = Header {
        fingerprint: program.types.fingerprint(record),
        incarnation: 0,
        number: 0,
        sender: own_address.as_bytes(),
        destination: own_address.as_bytes(),
    };
    frame::build(&header, &[]).ok()
}

/// Whether a frame has the message of `on end`, whoever has sent it. The CRC is not checked.
pub fn is_end(program: &Program, frame: &[u8]) -> bool {
    let Ok(parts) = Parts::take_apart(frame) else {
        return false;
    };
    frame.starts_with(&frame::MAGIC)
        && parts.body.is_empty()
        && program
            .find_fingerprint(parts.fingerprint)
            .and_then(|message| program.message_record(message))
            .is_some_and(|record| program.is_end_record(record))
}
