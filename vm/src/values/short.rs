//! Common cases of strings, without a call. Each function has the effect and the cost of the general one in `bytes.rs`, or gives up
//! without any effect.

pub(super) use super::bytes::words_of;
use super::growing;
use super::halves::low;
use crate::memory::{LANE, Memory, Role, at};

/// The words and the length of a string of the lane's own memory.
#[inline(always)]
pub(super) fn string<'m>(
    memory: &'m Memory<impl Role>,
    reference: u64,
) -> Option<(&'m [u64], u64)> {
    let (header, rest) = memory
        .peek_used()?
        .get((reference ^ LANE) as usize..)?
        .split_first()?;
    Some((rest.get(..words_of(low(*header)) as usize)?, low(*header)))
}

/// The byte at an index of a block that lies where `word` reads.
#[inline(always)]
pub(crate) fn byte(word: impl Fn(u64) -> Option<u64>, block: u64, index: u64) -> Option<u64> {
    if index >= low(word(block)?) {
        return None;
    }
    Some(word(at(block, 1 + index / 8))? >> (8 * (index % 8)) & 0xff)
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
