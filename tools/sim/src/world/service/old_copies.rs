//! The operator puts an old copy of a member's disk back.
//!
//! That member has forgotten its later votes, so the writes that were acknowledged since the copy was taken may be lost. If they are, a
//! member that still has them is outvoted. It may answer from its own history only for a moment, until it has heard from the leader.
//! If that member is so far ahead that its log has nothing left to compare, the others copy its state instead, and their own writes are lost.

use super::operator::RESTART;
use super::{Fate, Served, World};
use crate::computer::Disk;

/// How long an outvoted member may go on answering after its first wrong answer, in microseconds.
const GRACE: u64 = 2_000_000;
/// A write can be acknowledged this long after the votes for it were saved.
const LATE_ANSWER: u64 = 2_000_000;

#[derive(Default)]
pub(super) struct OldCopies {
    is_in_use: bool,
    /// Promises from before this time may be lost.
    doubtful_until: u64,
    /// But not those from before this time.
    doubtful_since: u64,
    /// The last point that the lost history shares with the new one, and the last point of the lost history.
    lost: Option<[usize; 2]>,
    /// Whether the history that seemed lost has prevailed.
    has_returned: bool,
}

impl World<'_> {
    /// The operator knows better than to use a copy from before a restore, or to overwrite a disk that it has just replaced.
    pub(in crate::world) fn put_copy_back(&mut self, node: usize, disk: Disk, taken: u64) {
        let is_unwise = |it: &Served<'_>| {
            it.members[node].is_blank
                || !it.restorations.is_empty()
                || it.members.iter().any(|it| it.fate != Fate::Open)
        };
        if self.service.as_deref().is_none_or(is_unwise) {
            return;
        }
        self.halt(node, "its node gets an old copy of its disk", RESTART);
        self.replace_disk(node, disk);
        if let Some(served) = &mut self.service {
            served.old_copies.is_in_use = true;
            served.old_copies.doubtful_since = taken;
            served.old_copies.doubtful_until = self.time + LATE_ANSWER;
            served.note_damage(node);
        }
    }
}

impl Served<'_> {
    /// Whether an old copy has left two histories, and a member says that no majority can choose between them.
    pub(super) fn has_split(&self) -> bool {
        let mut problems = self.members.iter().flat_map(|it| &it.problems);
        self.old_copies.is_in_use && problems.any(|it| it.contains("have different histories"))
    }

    /// Gives up the promises that an answer from this point lacks, if an old copy excuses all of them.
    pub(super) fn forgive_old_copy(&mut self, point: usize, asked: u64) {
        let OldCopies {
            doubtful_since,
            doubtful_until,
            ..
        } = self.old_copies;
        let Err(conflict) = self.ledger.check(&self.history, point, asked) else {
            return;
        };
        let tip = self.ledger.tip();
        if conflict.at >= doubtful_since && self.ledger.tip_before(doubtful_until) == tip {
            self.ledger.forgive_since(conflict.at);
            let mut earlier = self.history.ancestry(tip);
            let shared = earlier.find(|it| self.history.includes(point, *it));
            self.old_copies.lost = Some([shared.unwrap_or(0), tip]);
            self.old_copies.doubtful_until = 0;
        }
    }

    /// Gives up the second history once a majority has copied the first.
    pub(super) fn follow_majority(&mut self, point: usize, asked: u64) {
        if self.old_copies.has_returned || !self.is_lost(point) {
            return;
        }
        let holders = self.nodes(|it| it.point.is_some_and(|it| self.is_lost(it)));
        if holders.count_ones() as usize >= self.least_quorum.max(2)
            && let Err(conflict) = self.ledger.check(&self.history, point, asked)
            && let Some([_, tip]) = &mut self.old_copies.lost
        {
            *tip = self.ledger.tip();
            self.ledger.forgive_since(conflict.at);
            self.old_copies.has_returned = true;
            self.members
                .iter_mut()
                .for_each(|it| it.outvoted_since = None);
        }
    }

    /// Whether an answer comes from the lost history, and its member may not know that yet.
    pub(super) fn is_excused(&mut self, node: usize, point: usize, time: u64) -> bool {
        self.is_lost(point) && time < *self.members[node].outvoted_since.get_or_insert(time) + GRACE
    }

    fn is_lost(&self, point: usize) -> bool {
        self.old_copies.lost.is_some_and(|[shared, tip]| {
            let mut later = self.history.ancestry(tip).take_while(|it| *it > shared);
            later.any(|it| self.history.includes(point, it))
        })
    }
}
