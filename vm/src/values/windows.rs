//! Slices that share the bytes of their string, so that consuming a string piece by piece takes linear time.
//!
//! A *window* is a block with [`WINDOW`] in its header. Its length is in the usual place, but its first word says where the bytes are:
//! in which ordinary block of the lane's memory, and from which index on. Those bytes never change. Appending to a window
//! makes a *buffer*: a block that only windows refer to, so that later appends can fill its spare room.
//!
//! A block of the state becomes a window too, when it is given one that fits, as in `buffer = buffer[n..]`. Its next two words then
//! link it into a list of all such blocks, and it gets its bytes when the handler ends. So a committed state has no windows. The
//! links are written through the log, and a savepoint has the head of the list, so a failed attempt restores both.
//!
//! An attempt may fill a buffer that is older than itself, and its failure then takes those bytes back. Only the value that it fails
//! with can still refer to them, and `kept.rs` copies them first. That needs the mark of `program/appends.rs`; in any other program,
//! the append starts a new buffer.
//!
//! Only [`slice`] makes the first window. Programs of earlier releases never call it, and keep their costs.

use super::halves::{high, low, pair};
use super::{bytes, growing};
use crate::base::error::Stop;
use crate::memory::{LANE, Memory, Role, at};
use crate::program::abi::header;
use crate::seam::touch;

/// The mark in a block's header. No capacity is large enough to reach it.
pub(super) const WINDOW: u64 = 1 << 62;
/// The mark of a buffer.
const BUFFER: u64 = 1 << 61;
/// A shorter slice is a copy, which is quicker to read.
pub(super) const SHORTEST_BYTES: u64 = 256;

// The words of a window.
const TARGET: u64 = 1;
const NEXT: u64 = 2;
const PREVIOUS: u64 = 3;

/// The ordinary block that holds the bytes of a string, and the index at which they begin there.
#[inline(always)]
pub(crate) fn locate(memory: &Memory<impl Role>, string: u64) -> Result<(u64, u64), Stop> {
    if bytes::header_of(memory, string)? & WINDOW == 0 {
        return Ok((string, 0));
    }
    std::hint::cold_path();
    let target = memory.read(at(string, TARGET))?;
    Ok((LANE | low(target), high(target)))
}

/// Eight bytes of a window, from `8 * index` on, with zeros behind its last byte.
#[cold]
#[inline(never)]
pub(super) fn word(memory: &Memory<impl Role>, window: u64, index: u64) -> Result<u64, Stop> {
    let (block, start) = locate(memory, window)?;
    let left = bytes::len(memory, window)?.wrapping_sub(index.wrapping_mul(8));
    let count = left.clamp(1, 8);
    let address = at(at(block, 1 + start / 8), index);
    let skipped = start % 8;
    let mut word = memory.read(address)? >> (8 * skipped);
    if skipped + count > 8 {
        word |= memory.read(at(address, 1))? << (64 - 8 * skipped);
    }
    Ok(word & u64::MAX >> (64 - 8 * count))
}

/// The bytes `from..to` of a string that has them, as a string of the lane.
#[inline]
pub(super) fn slice(
    memory: &mut Memory<impl Role>,
    string: u64,
    from: u64,
    to: u64,
) -> Result<u64, Stop> {
    if to - from < SHORTEST_BYTES {
        return bytes::slice(memory, string, from, to);
    }
    open(memory, string, from, to)
}

#[inline(never)]
fn open(memory: &mut Memory<impl Role>, string: u64, from: u64, to: u64) -> Result<u64, Stop> {
    let (block, start) = locate(memory, string)?;
    // The bytes of the state, and those of a string that grows in place, can still change.
    let target = if growing::is_settled(memory, block)? {
        pair(block, start + from)
    } else if block & LANE == 0 {
        copy_from_state(memory, block, from, to)?
    } else {
        pair(bytes::slice(memory, block, from, to)?, 0)
    };
    new(memory, target, to - from)
}

/// Where the arena has the bytes `from..to` of a block of the state. A loop that takes one slice after the other copies them once.
fn copy_from_state(
    memory: &mut Memory<impl Role>,
    block: u64,
    from: u64,
    to: u64,
) -> Result<u64, Stop> {
    if let Some((start, copy)) = memory.work.local.recent.copy_of(block)
        && start <= from
        && to - start <= bytes::len(memory, copy)?
    {
        return Ok(pair(copy, from - start));
    }
    let copy = bytes::slice(memory, block, from, to)?;
    memory.work.local.recent.note_copy(block, from, copy);
    Ok(pair(copy, 0))
}

/// A window with the bytes of a window, followed by those of a string of the lane. Together they are not too long for a string.
#[inline(never)]
pub(super) fn extend(memory: &mut Memory<impl Role>, window: u64, more: u64) -> Result<u64, Stop> {
    let length = bytes::len(memory, window)?;
    let added = bytes::len(memory, more)?;
    let (mut buffer, mut start) = locate(memory, window)?;
    let first = memory.read(buffer)?;
    let is_at_end = first & BUFFER != 0 && low(first) == start + length;
    let has_room = bytes::words_of(low(first) + added) <= high(first & !BUFFER);
    let may_fill = memory.work.appends_in_attempts || !memory.work.local.is_tracked(buffer);
    if !is_at_end || !has_room || !may_fill {
        let spare = if is_at_end && !has_room {
            length / 2
        } else {
            0
        };
        let capacity = bytes::words_of(length + added + spare);
        (buffer, start) = (memory.alloc_arena(1 + capacity)?, 0);
        memory.write(buffer, header(0, capacity) | BUFFER)?;
        fill(memory, buffer, window)?;
    }
    fill(memory, buffer, more)?;
    new(memory, pair(buffer, start), length + added)
}

/// A string of the lane with the same bytes, which a failure of the innermost attempt does not take back.
pub(super) fn lasting(memory: &mut Memory<impl Role>, string: u64) -> Result<u64, Stop> {
    let (block, _) = locate(memory, string)?;
    if block != string && memory.work.local.is_tracked(block) && memory.read(block)? & BUFFER != 0 {
        return flatten(memory, string);
    }
    Ok(string)
}

/// Appends a string of the lane to a buffer that has room for it.
fn fill(memory: &mut Memory<impl Role>, buffer: u64, string: u64) -> Result<(), Stop> {
    let first = memory.read(buffer)?;
    let added = bytes::len(memory, string)?;
    with_flat(memory, string, |memory, flat| {
        growing::write_bytes(memory, buffer, low(first), flat, added)
    })?;
    memory.write(buffer, first.wrapping_add(added))
}

fn new(memory: &mut Memory<impl Role>, target: u64, length: u64) -> Result<u64, Stop> {
    let (window, _) = memory.take_arena(2)?;
    memory.write(window, header(length, 1) | WINDOW)?;
    memory.write(at(window, TARGET), target)?;
    Ok(window)
}

/// An ordinary block with the bytes of a string: the string itself, unless it is a window.
#[inline]
pub(crate) fn flatten(memory: &mut Memory<impl Role>, string: u64) -> Result<u64, Stop> {
    let first = bytes::header_of(memory, string)?;
    if first & WINDOW == 0 {
        return Ok(string);
    }
    bytes::slice(memory, string, 0, low(first))
}

/// Assigns to a place of the state, if its old or its new value is a window.
#[cold]
#[inline(never)]
pub(super) fn assign(memory: &mut Memory<impl Role>, place: u64, value: u64) -> Result<(), Stop> {
    let block = memory.read(place)?;
    let old = bytes::header_of(memory, block)?;
    let new = bytes::header_of(memory, value)?;
    let capacity = high(old & !WINDOW);
    if new & WINDOW != 0 && bytes::fits(low(new), capacity) {
        if old & WINDOW == 0 {
            link(memory, block)?;
        }
        memory.write(block, header(low(new), capacity) | WINDOW)?;
        return memory.copy_words(at(value, TARGET), at(block, TARGET), 1);
    }
    if old & WINDOW != 0 {
        unlink(memory, block)?;
    }
    with_flat(memory, value, |memory, flat| {
        bytes::assign(memory, place, flat)
    })
}

/// Lends `work` an ordinary block with the bytes of a string. It must keep no memory of the arena.
#[inline(always)]
pub(super) fn with_flat<R: Role>(
    memory: &mut Memory<R>,
    string: u64,
    work: impl FnOnce(&mut Memory<R>, u64) -> Result<(), Stop>,
) -> Result<(), Stop> {
    memory.work.local.touch_bounds();
    let top = memory.work.local.top;
    let flat = flatten(memory, string)?;
    work(memory, flat)?;
    if flat != string {
        memory.work.local.drop_from(top);
    }
    Ok(())
}

fn link(memory: &mut Memory<impl Role>, block: u64) -> Result<(), Stop> {
    let next = latest(memory);
    memory.write(at(block, NEXT), next)?;
    memory.write(at(block, PREVIOUS), 0)?;
    if next != 0 {
        memory.write(at(next, PREVIOUS), block)?;
    }
    set_latest(memory, block);
    Ok(())
}

/// Makes a window of the state an ordinary block, whose bytes mean nothing.
#[cold]
#[inline(never)]
pub(super) fn unlink(memory: &mut Memory<impl Role>, block: u64) -> Result<(), Stop> {
    let next = memory.read(at(block, NEXT))?;
    let previous = memory.read(at(block, PREVIOUS))?;
    if next != 0 {
        memory.write(at(next, PREVIOUS), previous)?;
    }
    if previous == 0 {
        set_latest(memory, next);
    } else {
        memory.write(at(previous, NEXT), next)?;
    }
    // Replicas compare unused words too, and their arenas can differ in addresses.
    memory.write(at(block, TARGET), 0)?;
    memory.write(block, memory.read(block)? & !WINDOW)
}

/// Gives a window of the state its bytes.
#[cold]
#[inline(never)]
fn close(memory: &mut Memory<impl Role>, block: u64) -> Result<(), Stop> {
    let words = bytes::words_of(bytes::len(memory, block)?);
    memory.charge(1 + words)?;
    with_flat(memory, block, |memory, flat| {
        unlink(memory, block)?;
        memory.copy_words(at(flat, 1), at(block, 1), words)
    })
}

/// Closes all windows of the state, before the arena goes away.
#[inline]
pub(crate) fn close_all(memory: &mut Memory<impl Role>) -> Result<(), Stop> {
    while let block @ 1.. = latest(memory) {
        close(memory, block)?;
    }
    Ok(())
}

#[inline]
fn latest(memory: &Memory<impl Role>) -> u64 {
    touch(&memory.work.local.latest_window);
    memory.work.local.latest_window
}

fn set_latest(memory: &mut Memory<impl Role>, block: u64) {
    touch(&memory.work.local.latest_window);
    memory.work.local.latest_window = block;
    memory.tally(block);
}
