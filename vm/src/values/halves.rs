//! Lists and maps keep two 32-bit numbers in a word. Such a short address is relative to the state or to the arena.

use crate::base::error::Stop;
use crate::memory::{LANE, Memory, Role};

#[inline]
pub(super) fn low(word: u64) -> u64 {
    word & 0xffff_ffff
}

#[inline]
pub(super) fn high(word: u64) -> u64 {
    word >> 32
}

#[inline]
pub(super) fn pair(low_half: u64, high_half: u64) -> u64 {
    low(low_half) | high_half << 32
}

/// The space bit of an address.
#[inline]
pub(super) fn space(address: u64) -> u64 {
    address & LANE
}

/// A short address as a whole one; 0 stays 0.
#[inline]
pub(super) fn whole(short: u64, space: u64) -> u64 {
    if short == 0 { 0 } else { short | space }
}

/// Replaces the lower half of the word at an address.
#[inline(always)]
pub(super) fn set_low(memory: &mut Memory<impl Role>, address: u64, half: u64) -> Result<(), Stop> {
    let word = memory.read(address)?;
    memory.write(address, pair(half, high(word)))
}

/// Replaces the upper half of the word at an address.
#[inline(always)]
pub(super) fn set_high(
    memory: &mut Memory<impl Role>,
    address: u64,
    half: u64,
) -> Result<(), Stop> {
    let word = memory.read(address)?;
    memory.write(address, pair(word, half))
}
