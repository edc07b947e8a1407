//! The native function that tells a program how much memory its state takes.

use super::Words;
use crate::base::error::{ErrorCode, Stop};
use crate::memory::state::TOP;
use crate::memory::{Memory, Role, heap};

pub(super) fn state_bytes<R: Role>(
    memory: &mut Memory<'_, R>,
    [which, ..]: Words,
) -> Result<u64, Stop> {
    let words = match which {
        0 => heap::used_words(memory)?,
        1 => memory.read(TOP)?,
        2 => memory.limits().state_words,
        _ => return Err(Stop::error(ErrorCode::BadArgument)),
    };
    Ok(words.wrapping_mul(8))
}
