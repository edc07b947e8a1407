//! Converts between values and the frames of messages.

use pasc_vm::frame::{self, Frame, Header};
use pasc_vm::types::TypeId;
use pasc_vm::{Program, Value, wire};

pub(crate) fn encode(
    program: &Program,
    (ty, value): (TypeId, &Value),
    [from, to]: [&str; 2],
    number: u64,
) -> Result<Vec<u8>, String> {
    let mut body = Vec::new();
    wire::encode_value(&program.types, ty, value, &mut body)?;
    let header = Header {
        fingerprint: program.types.fingerprint(ty),
        incarnation: 0,
        number,
        sender: from.as_bytes(),
        destination: to.as_bytes(),
    };
    frame::build(&header, &body)
}

pub(crate) fn decode(program: &Program, bytes: &[u8]) -> Option<(TypeId, Value)> {
    let frame = Frame::parse(bytes).ok()?;
    let ty = program.message_record(program.find_fingerprint(frame.fingerprint)?)?;
    Some((ty, wire::decode_value(&program.types, ty, frame.body)?))
}
