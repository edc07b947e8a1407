//! The native functions that tell a program how near it is to its limits, and let it reuse free memory.

use super::Words;
use crate::base::error::{ErrorCode, Stop};
use crate::memory::state::TOP;
use crate::memory::{Memory, Role, heap, merge};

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

pub(super) fn remaining<R: Role>(
    memory: &mut Memory<'_, R>,
    [which, ..]: Words,
) -> Result<u64, Stop> {
    let taken = memory.work.local.taken();
    match which {
        // `on upgrade` has more than an `int` can hold.
        0 => Ok(memory.work.fuel.left().min(i64::MAX as u64)),
        1 => Ok(memory
            .limits()
            .temporary_words
            .saturating_sub(taken)
            .wrapping_mul(8)),
        _ => Err(Stop::error(ErrorCode::BadArgument)),
    }
}

pub(super) fn merge_free_memory<R: Role>(
    memory: &mut Memory<'_, R>,
    _: Words,
) -> Result<u64, Stop> {
    merge::step(memory).map(u64::from)
}
