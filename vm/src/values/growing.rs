//! Strings that grow in place in the arena, so that appending to a local variable takes linear time.
//!
//! Strings in the arena are shared and never change, except those with [`GROWING`] in their header. Such a block belongs
//! to the one place that appended to it. It loses the mark when it is first shared, and the next append starts a new block.

use super::bytes::{concat, len, own};
use super::windows::{self, WINDOW};
use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::memory::{LANE, Memory, Role, at};
use crate::program::abi::{MAX_BYTES, header};

/// The mark in a block's header. No capacity is large enough to reach it.
const GROWING: u64 = 1 << 63;

/// Whether a reference stands for the same bytes until the message ends.
#[inline(always)]
pub(crate) fn is_settled(memory: &Memory<impl Role>, reference: u64) -> Result<bool, Stop> {
    Ok(reference & LANE != 0 && memory.read(reference)? & GROWING == 0)
}

/// Whether [`share`] would return the reference as it is.
#[cfg(pasc_threaded)]
#[inline(always)]
pub(crate) fn is_quickly_shared(memory: &Memory<impl Role>, reference: u64) -> bool {
    let header = memory.peek_lane(reference);
    header.is_some_and(|header| header & GROWING == 0)
}

/// A reference to the bytes of a block in the lane's memory that no later append changes.
#[inline]
pub(super) fn share(memory: &mut Memory<impl Role>, reference: u64) -> Result<u64, Stop> {
    let first = memory.read(reference)?;
    match first & GROWING {
        0 => Ok(reference),
        _ => stop_growing(memory, reference, first),
    }
}

#[inline(never)]
fn stop_growing(memory: &mut Memory<impl Role>, block: u64, first: u64) -> Result<u64, Stop> {
    if memory.work.local.is_tracked(block) {
        // The attempt's value outlives a failure, which would take back the latest appends.
        return super::bytes::slice(memory, block, 0, first & 0xffff_ffff);
    }
    memory.write(block, first & !GROWING)?;
    Ok(block)
}

/// Makes the string in a place of the arena end with the bytes of `value`.
pub(super) fn append(memory: &mut Memory<impl Role>, place: u64, value: u64) -> Result<(), Stop> {
    let value = own(memory, value)?;
    let mut block = memory.read(place)?;
    let (length, added) = (len(memory, block)?, len(memory, value)?);
    if length == 0 || added == 0 {
        return memory.write(place, if added == 0 { block } else { value });
    }
    let first = memory.read(block)?;
    if block & LANE == 0 || first & GROWING == 0 {
        // Most strings are appended to only once, so this block has no spare room.
        let joined = concat(memory, block, value)?;
        let first = memory.read(joined)?;
        if first & WINDOW == 0 {
            memory.write(joined, first | GROWING)?;
        }
        return memory.write(place, joined);
    }
    let total = length + added;
    if total > MAX_BYTES {
        return Err(Stop::error(ErrorCode::ArenaFull));
    }
    let (words, mut capacity) = (total.div_ceil(8), (first & !GROWING) >> 32);
    if words > capacity {
        capacity = words.max(2 * capacity);
        let larger = memory.alloc_arena(1 + capacity)?;
        write_bytes(memory, larger, 0, block, length)?;
        memory.write(place, larger)?;
        block = larger;
    }
    memory.write(block, header(total, capacity) | GROWING)?;
    windows::with_flat(memory, value, |memory, flat| {
        write_bytes(memory, block, length, flat, added)
    })
}

/// Writes the `count` bytes of `source` behind the first `length` bytes of a block. Both lie in the lane's memory.
pub(super) fn write_bytes(
    memory: &mut Memory<impl Role>,
    block: u64,
    length: u64,
    source: u64,
    count: u64,
) -> Result<(), Stop> {
    let (skipped, shift) = (length / 8, 8 * (length % 8) as u32);
    let written = (length + count).div_ceil(8) - skipped;
    memory.charge(written)?;
    let (from, to) = (at(source, 1), at(block, 1 + skipped));
    let (source, places) = memory.lane_words_mut(from, count.div_ceil(8), to, written)?;
    let mut carry = match shift {
        0 => 0,
        _ => *places.first().ok_or(Trap::Address)?,
    };
    for (place, word) in places.iter_mut().zip(source.iter().chain(&[0])) {
        *place = carry | word << shift;
        carry = word.unbounded_shr(64 - shift);
    }
    Ok(())
}
