//! The scope of [`OldCopy`](Excuse::OldCopy) and [`SplitHistories`](Excuse::SplitHistories).
//!
//! A member on an old copy of its disk has forgotten its later votes. Together with a member that has missed those writes, it can form a
//! majority that begins a second history. Neither can know better, so the service may go on with either history, on these terms:
//!
//! - It leaves the first history only for writes that were acknowledged between taking the copy and putting it back, or up to
//!   2 s later.
//! - It returns to a history that it has left only once a majority has that history again. Until then, no member may answer from it.
//! - A member that gives up acknowledged writes must first set files aside that hold them. Those must still exist when the run ends.
//!
//! So a write is gone for good only if no member with an intact disk knew it as decided, or if a later fault damages that member's disk.
//! The files are searched once the service has recovered, for the last lost call that has a key.

use super::ServiceJudge;
use super::history::ROOT;
use crate::check::history::Wrong;
use crate::judge::{Context, Excuse, Question, Ruling, violation};
use std::ops::Range;

/// A write can be acknowledged this long after the votes for it were saved.
const LATE_ANSWER: u64 = 2_000_000;
/// A service that has answered no write for this long has no working majority.
const SILENCE: u64 = 10_000_000;

#[derive(Default)]
pub(super) struct OldCopies {
    /// For each copy that has not begun a second history yet: when the writes that it lacks were acknowledged.
    gaps: Vec<Range<u64>>,
    /// The last acknowledged point of each history that the service has left.
    abandoned: Vec<usize>,
    /// Each member that has given up its history, with the point that it had reached there.
    given_up: Vec<(usize, usize)>,
    /// The member and the call that the files which were set aside are being searched for.
    sought: Option<(usize, u64)>,
}

impl OldCopies {
    pub(super) fn note_copy(&mut self, taken: u64, now: u64) {
        self.gaps.push(taken..now + LATE_ANSWER);
    }

    /// Whatever this member has set aside may be gone.
    pub(super) fn note_damage(&mut self, node: usize) {
        self.given_up.retain(|(other, _)| *other != node);
    }
}

impl ServiceJudge<'_> {
    /// An answer comes from this point. If the service may change to that history now, waives the writes that it lacks.
    pub(super) fn waive_for_other_history(&mut self, point: usize, asked: u64) {
        let Some(broken) = self.ledger.first_broken(&self.history, point, asked) else {
            return;
        };
        let tip = self.ledger.tip();
        let lacks_only_gap =
            |gap: &Range<u64>| gap.contains(&broken.at) && self.ledger.tip_before(gap.end) == tip;
        if let Some(gap) = self.old_copies.gaps.iter().position(lacks_only_gap) {
            self.old_copies.gaps.remove(gap);
        } else if !self.has_returned(point, tip) {
            return;
        }
        self.ledger.waive_since(Excuse::OldCopy, broken.at);
        self.old_copies.abandoned.push(tip);
    }

    /// Whether a point belongs to a history that the service has left for that of `tip`, and a majority has that history again.
    fn has_returned(&self, point: usize, tip: usize) -> bool {
        let history = &self.history;
        // The first point at which the two histories differ.
        let own = history.ancestry(point);
        let Some(branch) = own.take_while(|own| !history.includes(tip, *own)).last() else {
            return false;
        };
        let holders = self
            .roster
            .nodes(|member| history.includes(member.point, branch));
        let mut abandoned = self.old_copies.abandoned.iter();
        abandoned.any(|end| history.includes(*end, branch))
            && 2 * holders.count_ones() as usize > self.roster.fewest()
    }

    /// A member's replica has got to a point.
    pub(super) fn note_move(&mut self, node: usize, to: usize) {
        let member = &mut self.roster.members[node];
        let from = member.point;
        // A crash may undo the latest steps. A member that goes back in any other way still has to account for them.
        let has_restarted = std::mem::take(&mut member.is_loading) && to != ROOT;
        if !has_restarted && to <= from && self.history.includes(from, to) {
            return;
        }
        member.point = to;
        if self.history.diverge(from, to) {
            self.old_copies.given_up.push((node, from));
        }
    }

    /// Asks for the next write that must be in files which were set aside.
    pub(super) fn seek_given_up_writes(&mut self, context: &mut Context) {
        while let Some((node, point)) = self.old_copies.given_up.pop() {
            if let Some(call) = self.last_lost_call(point) {
                self.old_copies.sought = Some((node, call));
                return context.ask(Question::SetAside(call));
            }
        }
    }

    /// The last acknowledged call up to `point` that the live history lacks. Files that hold this call hold the earlier ones too.
    /// Only calls with a key count, because only those are certain to be found.
    fn last_lost_call(&self, point: usize) -> Option<u64> {
        let history = &self.history;
        let tip = self.ledger.tip();
        let was_acknowledged = |point: &usize| {
            let mut abandoned = self.old_copies.abandoned.iter();
            abandoned.any(|end| history.includes(*end, *point))
        };
        let is_lost = |call: &u64| {
            self.calls.get(call).is_some_and(|request| request.has_key)
                && !self.model.results.contains_key(call)
        };
        let own = history.ancestry(point);
        let lost = own.take_while(|own| !history.includes(tip, *own));
        lost.filter(was_acknowledged)
            .find_map(|point| history.calls(point).filter(is_lost).last())
    }

    pub(super) fn take_set_aside(&mut self, context: &mut Context, is_found: bool) -> Ruling {
        let Some((node, call)) = self.old_copies.sought.take() else {
            return Ok(());
        };
        if !is_found {
            let text = format!(
                "{} has given up acknowledged writes, and no files that were set aside hold them; the last is {}",
                context.name(node),
                self.describe(call)
            );
            return Err(violation(Wrong::Kept, text));
        }
        context.count("histories_set_aside");
        self.seek_given_up_writes(context);
        Ok(())
    }

    /// Whether an old copy has left members with different histories, and no majority serves either.
    pub(crate) fn is_split(&self, now: u64) -> bool {
        let members = &self.roster.members[..self.roster.listed];
        let mut pairs = members
            .iter()
            .flat_map(|one| members.iter().map(move |other| (one, other)));
        !self.old_copies.abandoned.is_empty()
            && members
                .iter()
                .all(|member| member.served.is_none_or(|sent| now > sent + SILENCE))
            && pairs.any(|(one, other)| self.history.diverge(one.point, other.point))
    }
}
