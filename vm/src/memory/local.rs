//! A lane's own memory, which no other lane reads or writes.

use super::call_stack::CallStack;
use super::held::HeldList;
use super::recent::RecentLookups;
use crate::base::error::{ErrorCode, Stop};
use crate::base::fill::{GROUP, fill_words, longer};
use crate::base::trap::Trap;
use crate::program::abi::LANE;
use crate::seam::touch;

/// An arena of up to 32 MiB stays allocated for the next message.
pub(super) const KEPT_WORDS: usize = 4 << 20;

/// A lane's own memory: the fixed area (parameters, constants, own address), then the arena, which
/// is dropped as a whole after each message.
#[derive(Clone, Debug)]
pub(crate) struct LocalMemory {
    pub(crate) words: Vec<u64>,
    /// The first word of the arena.
    pub(crate) arena: usize,
    /// The first unused word of the arena.
    pub(crate) top: usize,
    pub(crate) poison: u64,
    /// Room for work that is no part of any value; empty between instructions.
    pub(crate) scratch: Vec<u64>,
    pub(crate) calls: CallStack,
    /// The first word that can be written without a note: that of the arena, unless an attempt tracks it.
    pub(crate) untracked: usize,
    /// Pairs of a tracked word's index and what a write replaced there.
    pub(crate) notes: Vec<u64>,
    pub(crate) held: HeldList,
    pub(crate) recent: RecentLookups,
    /// The head of the list of blocks of the state whose bytes are still in the arena, or 0; see `values/windows.rs`.
    pub(crate) latest_window: u64,
}

impl LocalMemory {
    /// The memory of a lane with this fixed area and an empty arena.
    pub(crate) fn new(fixed: Vec<u64>, poison: u64) -> LocalMemory {
        let arena = fixed.len();
        LocalMemory {
            words: fixed,
            arena,
            top: arena,
            poison,
            scratch: Vec::new(),
            calls: CallStack::new(poison),
            untracked: arena,
            notes: Vec::new(),
            held: HeldList::default(),
            recent: RecentLookups::default(),
            latest_window: 0,
        }
    }

    /// Drops the arena: every word that the last message used becomes poison.
    #[inline(always)]
    pub(crate) fn reset(&mut self) {
        self.touch_bounds();
        touch(&self.poison);
        touch(&self.scratch);
        let top = self.top.min(self.words.len());
        let used = self.arena.min(top);
        if top - used > KEPT_WORDS {
            self.give_back();
        }
        // The words behind the top are poison already; whole groups are faster to fill.
        let end = (used + (top - used).next_multiple_of(GROUP)).min(self.words.len());
        touch(&self.words[used..end]);
        fill_words(&mut self.words[used..end], self.poison);
        self.top = self.arena;
        self.scratch.clear();
        self.calls.reset();
        self.untracked = self.arena;
        touch(&self.notes);
        self.notes.clear();
        self.held.clear();
        self.recent.clear();
        touch(&self.latest_window);
        self.latest_window = 0;
    }

    /// Returns the memory of an unusually large message to the system.
    #[cold]
    #[inline(never)]
    fn give_back(&mut self) {
        self.words.truncate(self.arena.saturating_add(KEPT_WORDS));
        self.words.shrink_to_fit();
        self.notes = Vec::new();
    }

    /// Makes all that the arena holds part of the fixed area.
    pub(crate) fn freeze(&mut self) {
        self.arena = self.top;
        self.untracked = self.top;
    }

    /// The fixed area.
    pub(crate) fn fixed(&self) -> &[u64] {
        self.touch_bounds();
        let fixed = &self.words[..self.arena.min(self.words.len())];
        touch(fixed);
        fixed
    }

    /// The words of the arena in use.
    pub(crate) fn arena(&self) -> &[u64] {
        self.touch_bounds();
        let used = self.used();
        let arena = &used[self.arena.min(used.len())..];
        touch(arena);
        arena
    }

    /// The number of these words.
    pub(crate) fn taken(&self) -> u64 {
        self.touch_bounds();
        self.top.saturating_sub(self.arena) as u64
    }

    /// The fixed area and what the arena holds.
    pub(crate) fn used(&self) -> &[u64] {
        &self.words[..self.top.min(self.words.len())]
    }

    pub(crate) fn words_mut(&mut self) -> &mut [u64] {
        &mut self.words
    }

    /// Says that the bounds of the arena are looked at.
    #[inline]
    pub(crate) fn touch_bounds(&self) {
        touch(&self.arena);
        touch(&self.untracked);
        touch(&self.top);
        touch(&self.words);
    }

    /// Takes `size` words from the arena, which hold poison: where they start.
    #[inline(always)]
    pub(super) fn take(&mut self, size: u64, limit: u64) -> Result<usize, Stop> {
        self.touch_bounds();
        let start = self.top;
        let taken = start.wrapping_sub(self.arena) as u64;
        // A counter that was hit must not ask the host for gigabytes.
        if self.arena > start || start > self.words.len() {
            return Err(Trap::Address.into());
        }
        if size > limit.saturating_sub(taken) {
            return Err(Stop::error(ErrorCode::ArenaFull));
        }
        let end = start + size as usize;
        if end > self.words.len() {
            self.grow(end)?;
        }
        self.top = end;
        Ok(start)
    }

    #[cold]
    #[inline(never)]
    fn grow(&mut self, end: usize) -> Result<(), Stop> {
        let length = end.max(2 * self.words.len());
        touch(&self.poison);
        let longer = longer(&self.words, length, self.poison);
        self.words = longer.ok_or(Stop::error(ErrorCode::OutOfMemory))?;
        Ok(())
    }

    /// The words of a block, of which none lies behind the top.
    #[inline]
    pub(super) fn block(&self, address: u64, size: u64) -> Result<&[u64], Stop> {
        self.touch_bounds();
        let start = (address ^ LANE) as usize;
        let block = self.used().get(start..start.wrapping_add(size as usize));
        let block = block.ok_or(Stop::trap(Trap::Address))?;
        touch(block);
        Ok(block)
    }

    /// The words of a block of the arena. Whoever writes to older words calls `prepare_lane_writes` first.
    #[inline]
    pub(super) fn block_mut(&mut self, address: u64, size: u64) -> Result<&mut [u64], Stop> {
        let start = (address ^ LANE) as usize;
        let end = start.saturating_add(size as usize);
        if start < self.arena || end > self.top {
            return Err(Trap::Address.into());
        }
        self.words
            .get_mut(start..end)
            .ok_or(Stop::trap(Trap::Address))
    }

    /// Gives back the words of the arena from one on, which become poison.
    pub(crate) fn drop_from(&mut self, start: usize) {
        if let Some(words) = self.words.get_mut(start..self.top) {
            fill_words(words, self.poison);
            self.top = start;
            self.recent.forget_miss();
        }
    }
}
