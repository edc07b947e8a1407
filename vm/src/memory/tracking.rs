//! Taking back what a failed attempt wrote to the arena, so that it need not copy local variables first.
//!
//! After `track`, the words that the arena already has are *tracked*: a write notes what it replaces. Newer words are not.
//! Nothing refers to them once the attempt is undone, except the value that it fails with.

use super::local::LocalMemory;
use super::{LANE, Memory, Role};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::seam::touch;

/// What a savepoint keeps of a lane's own memory.
pub(crate) type Saved = [u64; 4];

impl LocalMemory {
    /// Whether the word at an address of the lane is tracked, or belongs to the fixed area.
    #[inline]
    pub(crate) fn is_tracked(&self, address: u64) -> bool {
        touch(&self.untracked);
        ((address ^ LANE) as usize) < self.untracked
    }

    /// Tracks all words that the arena has now.
    pub(crate) fn track(&mut self) {
        self.touch_bounds();
        self.untracked = self.top;
    }

    pub(crate) fn begin_attempt(&mut self) -> Saved {
        self.touch_bounds();
        touch(&self.notes);
        touch(&self.held.before_attempt);
        touch(&self.latest_window);
        let saved = [
            self.latest_window,
            self.untracked as u64,
            self.notes.len() as u64,
            self.held.before_attempt as u64,
        ];
        self.held.before_attempt = self.held.len();
        saved
    }

    /// Ends an attempt. Its notes stay only if an attempt around it tracks the arena.
    pub(crate) fn end_attempt(&mut self, [_, untracked, _, held]: Saved) {
        self.touch_bounds();
        touch(&self.notes);
        touch(&self.held.before_attempt);
        (self.untracked, self.held.before_attempt) = (untracked as usize, held as usize);
        if self.untracked == self.arena {
            self.notes.clear();
        }
    }

    /// Takes back the writes of the innermost attempt, and forgets what it detached.
    pub(crate) fn undo(&mut self, [window, _, noted, _]: Saved) {
        touch(&self.latest_window);
        self.latest_window = window;
        self.touch_bounds();
        touch(&self.notes);
        touch(self.notes.as_slice());
        touch(&self.held.before_attempt);
        self.held.truncate(self.held.before_attempt);
        while self.notes.len() as u64 > noted
            && let (Some(old), Some(index)) = (self.notes.pop(), self.notes.pop())
        {
            // An inner attempt also noted words that are new to this one.
            let tracked = self.words.get_mut(..self.untracked).unwrap_or_default();
            if let Some(word) = tracked.get_mut(index as usize) {
                touch(word);
                *word = old;
            }
        }
    }
}

impl<R: Role> Memory<'_, R> {
    /// Notes what writes to a run of words of the lane replace, if they are tracked.
    #[inline]
    pub(super) fn prepare_lane_writes(&mut self, to: u64, count: u64) -> Result<(), Stop> {
        match self.work.local.is_tracked(to) {
            true => self.note_lane_writes((to ^ LANE) as usize, count as usize),
            false => Ok(()),
        }
    }

    /// What is asked before writes to the lane that are not all to untracked words of the arena.
    #[cold]
    #[inline(never)]
    pub(super) fn note_lane_writes(&mut self, start: usize, count: usize) -> Result<(), Stop> {
        let local = &mut self.work.local;
        local.touch_bounds();
        touch(&local.notes);
        let end = start.saturating_add(count);
        if start < local.arena || end > local.top {
            return Err(Trap::Address.into());
        }
        let tracked = start..end.min(local.untracked).max(start);
        let old = local.words.get(tracked.clone()).ok_or(Trap::Address)?;
        touch(old);
        for (index, word) in tracked.clone().zip(old) {
            local.notes.extend([index as u64, *word]);
        }
        self.charge_writes(tracked.len() as u64);
        Ok(())
    }

    /// Words of the lane to read, and words of the arena to write. They must not overlap.
    pub(crate) fn lane_words_mut(
        &mut self,
        from: u64,
        read: u64,
        to: u64,
        written: u64,
    ) -> Result<(&[u64], &mut [u64]), Stop> {
        self.prepare_lane_writes(to, written)?;
        self.work.local.touch_bounds();
        let run = |address: u64, count: u64| {
            let start = (address ^ LANE) as usize;
            start..start.saturating_add(count as usize)
        };
        let (from, to) = (run(from, read), run(to, written));
        let local = &mut self.work.local;
        let used = local.words.get_mut(..local.top).ok_or(Trap::Address)?;
        let [from, to] = used.get_disjoint_mut([from, to]).or(Err(Trap::Address))?;
        touch(from);
        touch(to);
        Ok((from, to))
    }

    /// Writes a word of the arena so that no failing attempt takes it back.
    pub(crate) fn write_kept(&mut self, address: u64, word: u64) -> Result<(), Stop> {
        touch(&self.work.local.notes);
        let noted = self.work.local.notes.len();
        self.write(address, word)?;
        self.work.local.notes.truncate(noted);
        Ok(())
    }
}
