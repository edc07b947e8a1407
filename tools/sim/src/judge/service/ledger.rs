//! What callers have been told, and which disks hold it. Every later answer must build on all of that.
//!
//! A promise leaves the ledger only by being *waived* under an excuse. The excuse is claimed once an answer really lacks the write.

use super::history::{History, ROOT};
use crate::judge::excuse::Excuses;
use crate::judge::{Excuse, Nodes};

/// The first answer that showed a caller this point of the history.
#[derive(Clone, Copy)]
pub(super) struct Promise {
    pub(super) point: usize,
    pub(super) at: u64,
    pub(super) by: usize,
    pub(super) holders: Nodes,
    /// The members that had not recovered from a fault then, but had restarted since. That fault cannot have destroyed this write.
    pub(super) restarted: Nodes,
}

impl Promise {
    /// Whether an answer from this point breaks the promise, if its call was sent at the time `asked`.
    fn is_broken_by(&self, history: &History, point: usize, asked: u64) -> bool {
        let is_concurrent = self.at >= asked && history.includes(self.point, point);
        !is_concurrent && !history.includes(point, self.point)
    }
}

#[derive(Default)]
pub(super) struct Ledger {
    /// Each builds on the one before.
    promises: Vec<Promise>,
    /// The first and the last promise of each waiver that no answer has made use of yet.
    waived: Vec<(Promise, Excuse)>,
}

impl Ledger {
    /// The latest point that a caller has seen.
    pub(super) fn tip(&self) -> usize {
        self.promises.last().map_or(ROOT, |promise| promise.point)
    }

    /// The latest point that a caller has seen before this time.
    pub(super) fn tip_before(&self, time: u64) -> usize {
        let latest = self.promises.iter().rfind(|promise| promise.at < time);
        latest.map_or(ROOT, |promise| promise.point)
    }

    /// The latest point that this member has shown to a caller, and has on its own disk.
    pub(super) fn tip_of(&self, node: usize) -> usize {
        let is_own = |promise: &&Promise| promise.by == node && promise.holders & 1 << node != 0;
        let latest = self.promises.iter().rfind(is_own);
        latest.map_or(ROOT, |promise| promise.point)
    }

    /// The first promise that an answer from this point breaks, if its call was sent at the time `asked`.
    pub(super) fn first_broken(
        &self,
        history: &History,
        point: usize,
        asked: u64,
    ) -> Option<Promise> {
        let promises = self.promises.iter().rev();
        let missing = promises.take_while(|promise| !history.includes(point, promise.point));
        let broken = missing.filter(|promise| promise.is_broken_by(history, point, asked));
        broken.last().copied()
    }

    /// Checks an answer, and claims the excuses for the waived promises that it breaks. The error is a promise that it may not break.
    pub(super) fn check(
        &mut self,
        history: &History,
        excuses: &mut Excuses,
        point: usize,
        asked: u64,
    ) -> Result<(), Promise> {
        if let Some(broken) = self.first_broken(history, point, asked) {
            return Err(broken);
        }
        for (promise, excuse) in std::mem::take(&mut self.waived) {
            if promise.is_broken_by(history, point, asked) {
                excuses.claim(excuse).then_some(()).ok_or(promise)?;
            } else if !history.includes(point, promise.point) {
                self.waived.push((promise, excuse));
            }
        }
        Ok(())
    }

    pub(super) fn add(&mut self, promise: Promise) {
        if promise.point > self.tip() {
            self.promises.push(promise);
        }
    }

    /// A member has loaded this point.
    pub(super) fn add_holder(&mut self, history: &History, point: usize, node: usize) {
        let promises = self.promises.iter_mut().rev();
        for promise in promises.skip_while(|promise| !history.includes(point, promise.point)) {
            promise.holders |= 1 << node;
        }
    }

    pub(super) fn note_damage(&mut self, node: usize) {
        for promise in &mut self.promises {
            promise.restarted &= !(1 << node);
        }
    }

    /// Waives the first write that only these members held, and all that builds on it.
    pub(super) fn waive_destroyed(&mut self, destroyed: Nodes) {
        self.waive(Excuse::DestroyedDisks, |promise| {
            promise.holders & (!destroyed | promise.restarted) == 0
        });
    }

    /// Waives the writes that were acknowledged at this time or later.
    pub(super) fn waive_since(&mut self, excuse: Excuse, time: u64) {
        self.waive(excuse, |promise| promise.at >= time);
    }

    fn waive(&mut self, excuse: Excuse, is_first: impl Fn(&Promise) -> bool) {
        if let Some(first) = self.promises.iter().position(is_first) {
            let ends = [first, self.promises.len() - 1];
            self.waived
                .extend(ends.map(|index| (self.promises[index], excuse)));
            self.promises.truncate(first);
        }
    }
}
