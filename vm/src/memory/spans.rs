//! Spans: stretches of free memory of any size, from which the allocator cuts blocks before it takes new memory.
//!
//! A span's first word is `next span:32, size:32`. There is one list for each power of two, and one word with a bit for
//! each list that is not empty. Only `merge.rs` and `reclaim.rs` make spans.

use super::state::{SPAN_LISTS, SPAN_MASK, SPARE_WORDS};
use super::{Memory, Role};
use crate::base::error::Stop;
use crate::base::trap::Trap;

/// Smaller stretches are ordinary free blocks.
pub(super) const SHORTEST: u64 = 32;
/// The lists are for the powers of two from [`SHORTEST`] to 2^31.
pub(super) const LISTS: u64 = 27;

pub(super) fn list_of(size: u64) -> u64 {
    u64::from((size / SHORTEST).max(1).ilog2()).min(LISTS - 1)
}

/// Counts words that are free, but in no list of a size class.
pub(super) fn count_spare(memory: &mut Memory<impl Role>, change: u64) -> Result<(), Stop> {
    memory.write(SPARE_WORDS, memory.read(SPARE_WORDS)?.wrapping_add(change))
}

/// Files a span, whose words are already counted as spare.
pub(super) fn push(memory: &mut Memory<impl Role>, start: u64, size: u64) -> Result<(), Stop> {
    let list = list_of(size);
    memory.write(start, size << 32 | memory.read(SPAN_LISTS + list)?)?;
    memory.write(SPAN_LISTS + list, start)?;
    memory.write(SPAN_MASK, memory.read(SPAN_MASK)? | 1 << list)
}

/// Start and size of the first span of a list.
pub(super) fn first(memory: &Memory<impl Role>, list: u64) -> Result<Option<(u64, u64)>, Stop> {
    match memory.read(SPAN_LISTS + list)? {
        0 => Ok(None),
        start => Ok(Some((start, memory.read(start)? >> 32))),
    }
}

/// Takes the first span, which begins at `start`, out of a list.
pub(super) fn unlink(memory: &mut Memory<impl Role>, list: u64, start: u64) -> Result<(), Stop> {
    let next = memory.read(start)? & u64::from(u32::MAX);
    if next == 0 {
        memory.write(SPAN_MASK, memory.read(SPAN_MASK)? & !(1 << list))?;
    }
    memory.write(SPAN_LISTS + list, next)
}

/// A block that was cut from a span.
pub(super) struct Cut {
    pub(super) block: u64,
    /// How many words right before the block were too few to remain a span. The caller frees them.
    pub(super) leftover: u64,
}

/// Cuts `size` words from the end of a short span that has them.
#[inline(never)]
pub(super) fn cut(memory: &mut Memory<impl Role>, size: u64) -> Result<Option<Cut>, Stop> {
    let mut list = list_of(size);
    if first(memory, list)?.is_none_or(|(_, length)| length < size) {
        let longer = memory.read(SPAN_MASK)? >> (list + 1);
        if longer == 0 {
            return Ok(None);
        }
        list += 1 + u64::from(longer.trailing_zeros());
    }
    let (start, length) = first(memory, list)?.ok_or(Trap::Heap)?;
    let rest = length.checked_sub(size).ok_or(Trap::Heap)?;
    let leftover = if rest < SHORTEST { rest } else { 0 };
    if rest >= SHORTEST && list_of(rest) == list {
        memory.write(start, memory.read(start)?.wrapping_sub(size << 32))?;
    } else {
        unlink(memory, list, start)?;
        if rest >= SHORTEST {
            push(memory, start, rest)?;
        }
    }
    count_spare(memory, (size + leftover).wrapping_neg())?;
    let block = start + rest;
    Ok(Some(Cut { block, leftover }))
}
