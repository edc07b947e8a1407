//! Common cases of strings, without a call. Each function has the effect and the cost of the general one in `bytes.rs`, or gives up
//! without any effect.

pub(super) use super::bytes::words_of;
use super::growing;
use super::halves::{high, low};
use super::windows::WINDOW;
use crate::base::barrier::opaque;
use crate::memory::{LANE, Memory, Role, at};
use crate::program::abi::header;

/// The words and the length of an ordinary block of the lane's own memory.
#[inline(always)]
pub(crate) fn string<'m>(
    memory: &'m Memory<impl Role>,
    reference: u64,
) -> Option<(&'m [u64], u64)> {
    let (header, rest) = memory
        .peek_used()?
        .get((reference ^ LANE) as usize..)?
        .split_first()?;
    if header & WINDOW != 0 {
        return None;
    }
    Some((rest.get(..words_of(low(*header)) as usize)?, low(*header)))
}

/// The byte at an index of a block that lies where `word` reads.
#[inline(always)]
pub(crate) fn byte(word: impl Fn(u64) -> Option<u64>, block: u64, index: u64) -> Option<u64> {
    let header = word(block)?;
    if index >= low(header) || header & WINDOW != 0 {
        return None;
    }
    Some(word(at(block, 1 + index / 8))? >> (8 * (index % 8)) & 0xff)
}

/// The byte at an index of a window in the lane's own memory.
#[inline(always)]
pub(crate) fn window_byte(memory: &Memory<impl Role>, window: u64, index: u64) -> Option<u64> {
    let header = memory.peek_lane(window)?;
    if index >= low(header) || header & WINDOW == 0 {
        return None;
    }
    let target = memory.peek_lane(at(window, 1))?;
    let index = high(target) + index;
    Some(memory.peek_index(low(target) + 1 + index / 8)? >> (8 * (index % 8)) & 0xff)
}

/// Compares strings of the lane's own memory that differ in length, or fit in a word.
#[inline(always)]
pub(crate) fn equal(memory: &mut Memory<impl Role>, left: u64, right: u64) -> Option<bool> {
    let (left, right) = (left ^ LANE, right ^ LANE);
    let length = low(memory.peek_index(left)?);
    if length != low(memory.peek_index(right)?) {
        return Some(false);
    }
    if words_of(length) != 1 {
        return None;
    }
    let is_same = memory.peek_index(left + 1)? == memory.peek_index(right + 1)?;
    memory.work.fuel.pay(1)?;
    Some(is_same)
}

/// The string itself, if it can be shared as it is.
#[inline(always)]
pub(crate) fn own(memory: &Memory<impl Role>, reference: u64) -> Option<u64> {
    (reference == 0 || growing::is_quickly_shared(memory, reference)).then_some(reference)
}

/// The longest string that [`concat`] takes. The general function copies longer ones faster.
const LONGEST_JOINED_BYTES: u64 = 128;

/// The length of a short string of the lane that is neither empty, growing nor a window.
#[inline(always)]
fn settled_length(memory: &Memory<impl Role>, reference: u64) -> Option<u64> {
    let header = memory.peek_lane(reference)?;
    (header < WINDOW && (1..=LONGEST_JOINED_BYTES).contains(&low(header))).then_some(low(header))
}

/// Joins two short strings of the lane. It also adds the result to the tally, because the other lane may lack the room for this case.
#[inline(always)]
pub(crate) fn concat(memory: &mut Memory<impl Role>, left: u64, right: u64) -> Option<u64> {
    let left_length = settled_length(memory, left)?;
    let right_length = settled_length(memory, right)?;
    let words = words_of(left_length + right_length);
    let steps = words_of(left_length) + words_of(right_length);
    let (older, new) = memory.quick_take(1 + words as u32, steps as u32)?;
    let joined = LANE | older.len() as u64;
    // Only a fault makes an index fail from here on.
    let word = |string: u64, index: u64| older.get(at(string ^ LANE, 1 + index) as usize).copied();
    *new.first_mut()? = header(left_length + right_length, words);
    let whole = left_length / 8;
    let mut index = 0;
    while index < whole {
        *new.get_mut(1 + index as usize)? = word(left, index)?;
        index = opaque(index + 1);
    }
    let shift = 8 * (left_length % 8);
    let mut carry = if shift == 0 { 0 } else { word(left, whole)? };
    while index < words {
        let next = if index - whole < words_of(right_length) {
            word(right, index - whole)?
        } else {
            0
        };
        *new.get_mut(1 + index as usize)? = carry | next << shift;
        carry = next >> 1 >> (63 - shift);
        index = opaque(index + 1);
    }
    memory.tally(joined);
    Some(joined)
}
