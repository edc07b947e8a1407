//! The native functions that fail, and the one that tells the `else` of an attempt why it has failed.

use super::Words;
use crate::base::error::{ErrorCode, Stop};
use crate::memory::{Memory, Role};
use crate::seam::touch;
use crate::values::bytes;

/// How much of an assertion's message is kept.
const MAX_REASON_BYTES: u64 = 400;

pub(super) fn fail<R: Role>(memory: &mut Memory<'_, R>, _: Words) -> Result<u64, Stop> {
    memory
        .work
        .note_reason(ErrorCode::Assertion.text().as_bytes());
    Err(Stop::error(ErrorCode::Assertion))
}

/// The message stays in its register, where the description of the error finds it. An attempt may free the message when it is undone,
/// so it gets a copy. That copy costs no fuel, because members of earlier releases do not make it.
pub(super) fn fail_with<R: Role>(
    memory: &mut Memory<'_, R>,
    [message, ..]: Words,
) -> Result<u64, Stop> {
    touch(&memory.work.attempts);
    if !memory.work.attempts.is_empty() {
        let mut reason = [0; MAX_REASON_BYTES as usize];
        let length = bytes::len(memory, message)?.min(MAX_REASON_BYTES);
        let reason = &mut reason[..length as usize];
        for (index, byte) in (0..).zip(&mut *reason) {
            *byte = bytes::byte(memory, message, index)? as u8;
        }
        memory.work.note_reason(reason);
    }
    Err(Stop::error(ErrorCode::Assertion))
}

pub(super) fn failure_reason<R: Role>(memory: &mut Memory<'_, R>, _: Words) -> Result<u64, Stop> {
    touch(&memory.work.reason);
    touch(memory.work.reason.as_slice());
    // A long message may have been cut inside a character.
    let whole_characters = memory.work.reason.utf8_chunks().next();
    let reason = whole_characters
        .map_or("", |chunk| chunk.valid())
        .to_owned();
    bytes::new(memory, reason.as_bytes())
}
