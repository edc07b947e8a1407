//! What callers have been told, and which disks hold it. Every later answer must build on all of that.
//!
//! A write may be lost only if all disks that held it were destroyed at once, or by a restore from before it.

use super::history::{History, ROOT};

/// A set of members, one bit for each.
pub(crate) type Nodes = u8;

struct Promise {
    point: usize,
    at: u64,
    by: usize,
    holders: Nodes,
}

#[derive(Default)]
pub(crate) struct Ledger(Vec<Promise>);

/// An answer that contradicts an earlier one.
pub(crate) struct Conflict {
    /// When the earlier one was given, and by which member.
    pub(crate) at: u64,
    pub(crate) by: usize,
    /// Whether the two have nothing in common, and not just lack a write.
    pub(crate) is_foreign: bool,
}

impl Ledger {
    /// The latest point that a caller has seen.
    pub(crate) fn tip(&self) -> usize {
        self.0.last().map_or(ROOT, |it| it.point)
    }

    /// The same before this time.
    pub(crate) fn tip_before(&self, time: u64) -> usize {
        self.0
            .iter()
            .rfind(|it| it.at < time)
            .map_or(ROOT, |it| it.point)
    }

    /// Checks an answer from this point, to a call that was sent at the time `asked`.
    pub(crate) fn check(
        &self,
        history: &History,
        point: usize,
        asked: u64,
    ) -> Result<(), Conflict> {
        let is_concurrent = |it: &Promise| it.at >= asked && history.includes(it.point, point);
        let missing = self
            .0
            .iter()
            .rev()
            .take_while(|it| !history.includes(point, it.point));
        match missing.filter(|it| !is_concurrent(it)).last() {
            None => Ok(()),
            Some(lost) => Err(Conflict {
                at: lost.at,
                by: lost.by,
                is_foreign: history.ancestry(point).last() != history.ancestry(lost.point).last(),
            }),
        }
    }

    /// Notes an answer that has passed the check.
    pub(crate) fn promise(&mut self, point: usize, at: u64, by: usize, holders: Nodes) {
        if point > self.tip() {
            self.0.push(Promise {
                point,
                at,
                by,
                holders,
            });
        }
    }

    /// A member has loaded this point from its disk.
    pub(crate) fn add_holder(&mut self, history: &History, point: usize, node: usize) {
        let held = self
            .0
            .iter_mut()
            .rev()
            .skip_while(|it| !history.includes(point, it.point));
        held.for_each(|it| it.holders |= 1 << node);
    }

    /// Gives up the first write that only destroyed disks held, and all that builds on it.
    pub(crate) fn forgive_destroyed(&mut self, destroyed: Nodes) {
        if let Some(first) = self.0.iter().position(|it| it.holders & !destroyed == 0) {
            self.0.truncate(first);
        }
    }

    /// Gives up the writes that were acknowledged at this time or later.
    pub(crate) fn forgive_since(&mut self, time: u64) {
        self.0.retain(|it| it.at < time);
    }

    /// A restore gives up all writes that its source lacks, and promises all that it has. They are as safe as the member `by`, until others have them.
    pub(crate) fn restart(&mut self, point: usize, at: u64, by: usize) {
        self.0.clear();
        self.promise(point, at, by, 1 << by);
    }

    /// The latest point that this member has shown to a caller, and has on its own disk.
    pub(crate) fn tip_of(&self, node: usize) -> usize {
        let is_own = |it: &&Promise| it.by == node && it.holders & 1 << node != 0;
        self.0.iter().rfind(is_own).map_or(ROOT, |it| it.point)
    }
}
