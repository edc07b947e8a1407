//! The common cases of reading and appending, for the threaded dispatcher. They make no call, and give up if there is
//! more to do.

use super::layout::{SEGMENT, head_of, segments_of};
use crate::memory::{LANE, Memory, Role, at};
use crate::values::halves::{high, low};

/// The address of an element of a list that lies where `word` reads.
#[inline(always)]
fn quick_element_by(
    word: impl Fn(u64) -> Option<u64>,
    stride: u64,
    list: u64,
    index: u64,
) -> Option<u64> {
    if list == 0 || stride == 0 {
        return None;
    }
    let counts = word(list)?;
    if index >= low(counts) {
        return None;
    }
    let space = list & LANE;
    let block = low(word(at(list, 1))?) | space;
    let slot = index + head_of(counts);
    if segments_of(counts) == 0 {
        return Some(at(block, slot * stride));
    }
    let segment = low(word(at(block, slot / SEGMENT))?) | space;
    Some(at(segment, slot % SEGMENT * stride))
}

/// The word at an address of a lane's own memory, of which `used` is in use.
#[inline(always)]
fn lane_word(used: &[u64], address: u64) -> Option<u64> {
    used.get((address ^ LANE) as usize).copied()
}

/// The address of an element, where all that leads to it can be had by [`Memory::peek`].
#[inline(always)]
pub(crate) fn quick_element(
    memory: &Memory<impl Role>,
    stride: u64,
    list: u64,
    index: u64,
) -> Option<u64> {
    if list & LANE == 0 {
        quick_element_by(|address| memory.peek_state(address), stride, list, index)
    } else {
        quick_lane_element(memory, stride, list, index)
    }
}

/// [`quick_element`] for lists in the lane's own memory.
#[inline(always)]
pub(crate) fn quick_lane_element(
    memory: &Memory<impl Role>,
    stride: u64,
    list: u64,
    index: u64,
) -> Option<u64> {
    let used = memory.peek_used()?;
    quick_element_by(|address| lane_word(used, address), stride, list, index)
}

/// A word of an element, as [`quick_element`].
#[inline(always)]
pub(crate) fn quick_element_word(
    memory: &Memory<impl Role>,
    stride: u64,
    list: u64,
    index: u64,
    offset: u64,
) -> Option<u64> {
    if list & LANE == 0 {
        let word = |address| memory.peek_state(address);
        let element = quick_element_by(word, stride, list, index)?;
        word(at(element, offset))
    } else {
        let used = memory.peek_used()?;
        let word = |address| lane_word(used, address);
        let element = quick_element_by(word, stride, list, index)?;
        word(at(element, offset))
    }
}

/// Appends a word to the list in a place, if both lie in the lane's own memory, the elements are
/// single words that need no copy, and the last block has room.
#[inline(always)]
pub(crate) fn quick_push(memory: &mut Memory<impl Role>, place: u64, value: u64) -> Option<()> {
    let used = memory.peek_used()?;
    let list = lane_word(used, place)?;
    let counts = lane_word(used, list)?;
    let block = lane_word(used, at(list, 1))?;
    let (end, segments) = (low(counts) + head_of(counts), segments_of(counts));
    let slot = if segments == 0 {
        if end >= high(block).min(SEGMENT) {
            return None;
        }
        at(low(block), end)
    } else {
        if end >= segments * SEGMENT {
            return None;
        }
        let segment = lane_word(used, at(low(block) | LANE, end / SEGMENT))?;
        at(low(segment), end % SEGMENT)
    };
    // As much as the whole meaning takes.
    if memory.work.fuel == 0 {
        return None;
    }
    if !memory.poke_lane(slot | LANE, value) {
        return None;
    }
    // Read a moment ago, so it can be written.
    memory.poke_lane(list, counts + 1).then_some(())?;
    memory.work.fuel -= 1;
    Some(())
}
