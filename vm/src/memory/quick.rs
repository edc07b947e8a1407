//! Reads and writes in the common case. They make no call, so their callers can keep everything in processor registers.
//!
//! They give up, without any effect, where [`Memory::read`] or [`Memory::write`] has more to do: copies that differ, an address
//! outside the memory, a write that an attempt must note, or a buffer that must grow.

use super::{LANE, Memory, Role};
use crate::base::barrier::opaque;
use crate::base::check::Check;
use crate::seam::keeps;
use std::hint::cold_path;

impl<R: Role> Memory<'_, R> {
    /// A word of the lane's own memory, or one of the state that this message has not written.
    #[inline(always)]
    pub(crate) fn peek(&self, address: u64) -> Option<u64> {
        if address & LANE == 0 {
            self.peek_unchanged(address)
        } else {
            self.peek_lane(address)
        }
    }

    /// A word of the lane's own memory.
    #[inline(always)]
    pub(crate) fn peek_lane(&self, address: u64) -> Option<u64> {
        self.peek_index(address ^ LANE)
    }

    /// The same, by its index there.
    #[inline(always)]
    pub(crate) fn peek_index(&self, index: u64) -> Option<u64> {
        let word = self.peek_used()?.get(index as usize);
        if word.is_none() {
            cold_path();
        }
        word.copied()
    }

    /// What is in use of the lane's own memory.
    #[inline(always)]
    pub(crate) fn peek_used(&self) -> Option<&[u64]> {
        let local = &self.work.local;
        local.words.get(..local.top)
    }

    /// A word of the state.
    #[inline(always)]
    pub(crate) fn peek_state(&self, address: u64) -> Option<u64> {
        match self.work.delta.get(address) {
            None => self.peek_copies(address),
            logged => logged,
        }
    }

    /// A word of the state that this message has not written.
    #[inline(always)]
    pub(crate) fn peek_unchanged(&self, address: u64) -> Option<u64> {
        if self.work.delta.may_have(address) {
            return None;
        }
        self.peek_copies(address)
    }

    /// A word of the state as it was before the message.
    #[inline(always)]
    pub(crate) fn peek_copies(&self, address: u64) -> Option<u64> {
        let [own, other] = self.copies();
        let word = *own.get(address as usize)?;
        // Without the barrier, the optimiser could return the other lane's word.
        if R::HARDENED && opaque(word) != other[address as usize] && keeps(Check::StateRead) {
            cold_path();
            return None;
        }
        Some(word)
    }

    /// Changes a word of the lane's own memory.
    #[inline(always)]
    pub(crate) fn poke_lane(&mut self, address: u64, word: u64) -> Option<()> {
        let (local, index) = (&mut self.work.local, (address ^ LANE) as usize);
        if index >= local.top || index < local.untracked {
            return None;
        }
        *local.words.get_mut(index)? = word;
        self.tally(word);
        Some(())
    }

    /// Logs a write to a word of the state.
    #[inline(always)]
    pub(crate) fn poke_state(&mut self, address: u64, word: u64) -> Option<()> {
        let delta = &mut self.work.delta;
        if address == 0 || address >= delta.unnoted_end || !delta.try_set(address, word) {
            return None;
        }
        self.charge_writes(1);
        self.tally(word);
        Some(())
    }

    /// Pays `steps`, and does what [`Memory::take_arena`] does. Returns the lane's older words, and the new ones.
    #[inline(always)]
    pub(crate) fn quick_take(&mut self, size: u32, steps: u32) -> Option<(&[u64], &mut [u64])> {
        let local = &self.work.local;
        let (start, end) = (local.top, local.top.checked_add(size as usize)?);
        let taken = end.wrapping_sub(local.arena) as u64;
        if end > local.words.len() || taken > self.limits().temporary_words {
            return None;
        }
        self.work
            .fuel
            .pay(u64::from(steps) + 1 + u64::from(size) / 8)?;
        self.work.local.top = end;
        self.tally(start as u64);
        let (older, new) = self
            .work
            .local
            .words
            .get_mut(..end)?
            .split_at_mut_checked(start)?;
        Some((older, new))
    }
}
