//! Common cases of lists, without a call. Each function has the effect and the cost of the general one, or gives up without any effect.

use super::layout::{SEGMENT, head_of, segments_of};
use crate::base::barrier::opaque;
use crate::memory::{LANE, Memory, Role, at};
use crate::values::halves::{high, low};

/// The block that has a slot, and the slot's place in it, for a list that lies where `word` reads.
#[inline(always)]
fn locate(word: impl Fn(u64) -> Option<u64>, list: u64, index: u64) -> Option<(u64, u64)> {
    let counts = word(list)?;
    if index >= low(counts) {
        return None;
    }
    let (block, slot) = (low(word(at(list, 1))?), index + head_of(counts));
    // The barrier saves a register, which would hold a 64-bit mask.
    if segments_of(opaque(high(counts)) << 32) == 0 {
        return Some((block, slot));
    }
    Some((low(word(block + slot / SEGMENT)?), slot % SEGMENT))
}

/// The index of an element in the lane's own memory. The stride is asked for last, when registers are free again.
#[inline(always)]
pub(crate) fn lane_element(
    memory: &Memory<impl Role>,
    list: u64,
    index: u64,
    stride: impl Fn() -> u32,
) -> Option<u64> {
    let (block, slot) = locate(
        #[inline(always)]
        |index| memory.peek_index(index),
        list ^ LANE,
        index,
    )?;
    (stride() != 0).then_some(block + slot * u64::from(stride()))
}

/// The address of an element in the state.
#[inline(always)]
pub(crate) fn state_element(
    memory: &Memory<impl Role>,
    list: u64,
    index: u64,
    stride: u32,
) -> Option<u64> {
    let (block, slot) = locate(
        #[inline(always)]
        |address| memory.peek_state(address),
        list,
        index,
    )?;
    (stride != 0).then_some(block + slot * u64::from(stride))
}

/// Appends a word that needs no copy to a list of the lane's own memory, if its last block has room.
#[inline(always)]
pub(crate) fn push(memory: &mut Memory<impl Role>, place: u64, value: u64) -> Option<()> {
    let list = memory.peek_lane(place)? ^ LANE;
    let (counts, block) = (memory.peek_index(list)?, memory.peek_index(list + 1)?);
    let end = low(counts) + head_of(counts);
    let slot = match segments_of(counts) {
        0 if end < high(block).min(SEGMENT) => low(block) + end,
        segments if end / SEGMENT < segments => {
            low(memory.peek_index(low(block) + end / SEGMENT)?) + end % SEGMENT
        }
        _ => return None,
    };
    // Neither write may fail once the fuel is paid.
    memory.peek_index(slot)?;
    let untracked = memory.work.local.untracked as u64;
    if list < untracked || slot < untracked {
        return None;
    }
    memory.work.fuel.pay(1)?;
    memory.poke_lane(LANE ^ list, counts + 1)?;
    memory.poke_lane(LANE ^ slot, value)
}

/// Shortens a list of the lane's own memory.
#[inline(always)]
pub(crate) fn truncate(memory: &mut Memory<impl Role>, place: u64, length: u64) -> Option<()> {
    let list = memory.peek_lane(place)?;
    let counts = memory.peek_lane(list)?;
    if length >= low(counts) {
        return None;
    }
    memory.poke_lane(list, counts - low(counts) + length)
}
