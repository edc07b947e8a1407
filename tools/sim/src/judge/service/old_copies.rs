//! The scope of [`OldCopy`](Excuse::OldCopy).

use super::ServiceJudge;
use crate::judge::{Context, Excuse};
use crate::service::MAX_MEMBERS;

/// How long an outvoted member may go on answering after its first wrong answer.
const GRACE: u64 = 2_000_000;
/// A write can be acknowledged this long after the votes for it were saved.
const LATE_ANSWER: u64 = 2_000_000;

#[derive(Default)]
pub(super) struct OldCopies {
    pub(super) is_in_use: bool,
    doubtful_until: u64,
    doubtful_since: u64,
    lost: Option<[usize; 2]>,
    has_returned: bool,
    outvoted_since: [Option<u64>; MAX_MEMBERS],
}

impl OldCopies {
    pub(super) fn note_copy(&mut self, taken: u64, now: u64) {
        self.is_in_use = true;
        self.doubtful_since = taken;
        self.doubtful_until = now + LATE_ANSWER;
    }

    pub(super) fn note_start(&mut self, node: usize) {
        self.outvoted_since[node] = None;
    }
}

impl ServiceJudge<'_> {
    pub(super) fn is_outvoted(
        &mut self,
        context: &mut Context,
        node: usize,
        point: usize,
        asked: u64,
    ) -> bool {
        self.follow_majority(point, asked);
        let now = context.now;
        if self.is_lost(point)
            && now < *self.old_copies.outvoted_since[node].get_or_insert(now) + GRACE
            && context.excuses.claim(Excuse::OldCopy)
        {
            return true;
        }
        let tip = self.ledger.tip();
        if let Some(broken) = self.ledger.first_broken(&self.history, point, asked)
            && broken.at >= self.old_copies.doubtful_since
            && self.ledger.tip_before(self.old_copies.doubtful_until) == tip
        {
            self.ledger.waive_since(Excuse::OldCopy, broken.at);
            let mut earlier = self.history.ancestry(tip);
            let shared = earlier.find(|ancestor| self.history.includes(point, *ancestor));
            self.old_copies.lost = Some([shared.unwrap_or(0), tip]);
            self.old_copies.doubtful_until = 0;
        }
        false
    }

    fn follow_majority(&mut self, point: usize, asked: u64) {
        if self.old_copies.has_returned || !self.is_lost(point) {
            return;
        }
        let holders = self.roster.nodes(|member| self.is_lost(member.point));
        if holders.count_ones() >= 2
            && let Some(broken) = self.ledger.first_broken(&self.history, point, asked)
            && let Some([_, tip]) = &mut self.old_copies.lost
        {
            *tip = self.ledger.tip();
            self.ledger.waive_since(Excuse::OldCopy, broken.at);
            self.old_copies.has_returned = true;
            self.old_copies.outvoted_since = Default::default();
        }
    }

    fn is_lost(&self, point: usize) -> bool {
        self.old_copies.lost.is_some_and(|[shared, tip]| {
            let mut later = self.history.ancestry(tip).take_while(|lost| *lost > shared);
            later.any(|lost| self.history.includes(point, lost))
        })
    }
}
