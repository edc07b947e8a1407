//! The service's time is not ahead of the right clocks, and timers fire on time. Also the scope of [`WrongClocks`](Excuse::WrongClocks).
//!
//! - The time may be ahead if half of the clocks were wrong at once. Timers move along with it, so they must still fire on time.
//! - If a machine was off or has got old data, only the wall clocks can tell how long that took. If half of those were ever wrong, the
//!   time may be ahead, and timers may fire early or late.

use super::ServiceJudge;
use crate::check::history::Wrong;
use crate::judge::{Choice, Context, Excuse, Fault, Nodes, Ruling, seconds, violation};
use crate::service::MAX_MEMBERS;

/// How late a timer may be once all members serve again.
const LATE_TIMER: u64 = 3_000_000;
/// For how long the other members may remember a wrong clock after it was corrected.
const MEMORY: u64 = 4_000_000;

#[derive(Default)]
pub(super) struct Clocks {
    /// The nodes whose wall clocks are wrong.
    pub(super) wrong: Nodes,
    /// Until when each clock counts as wrong, if it ever was.
    wrong_until: [Option<u64>; MAX_MEMBERS],
    most_wrong_at_once: usize,
    has_gap: bool,
}

impl Clocks {
    pub(super) fn note_fault(&mut self, node: usize, fault: Fault, now: u64) {
        match fault {
            Fault::WrongClock { is_on: true } => {
                self.wrong |= 1 << node;
                self.wrong_until[node] = Some(u64::MAX);
                let wrong = self.wrong_until.iter().filter(|until| **until > Some(now));
                self.most_wrong_at_once = wrong.count().max(self.most_wrong_at_once);
            }
            Fault::WrongClock { is_on: false } => {
                self.wrong &= !(1 << node);
                self.wrong_until[node] = Some(now + MEMORY);
            }
            Fault::PowerCut | Fault::Damage | Fault::Wipe | Fault::OldCopy { .. } => {
                self.note_gap()
            }
            _ => {}
        }
    }

    pub(super) fn note_choice(&mut self, choice: Choice) {
        if let Choice::Erase(_) = choice {
            self.note_gap();
        }
    }

    pub(super) fn note_gap(&mut self) {
        self.has_gap = true;
    }

    fn have_lost_time(&self, members: usize) -> bool {
        self.has_gap && 2 * self.wrong_until.iter().flatten().count() >= members
    }
}

impl ServiceJudge<'_> {
    fn may_miss_timers(&self, context: &mut Context) -> bool {
        self.clocks.have_lost_time(self.roster.fewest())
            && context.excuses.claim(Excuse::WrongClocks)
    }

    fn may_be_ahead(&self, context: &mut Context) -> bool {
        let members = self.roster.fewest();
        (2 * self.clocks.most_wrong_at_once >= members || self.clocks.have_lost_time(members))
            && context.excuses.claim(Excuse::WrongClocks)
    }

    /// Call this after the model has moved.
    pub(super) fn check_time(&mut self, context: &mut Context) -> Ruling {
        let text = if let Some((order, by)) = self.model.early_timer.take()
            && !self.may_miss_timers(context)
        {
            let name = self.model.timer_name(&order);
            format!("the timer {name} fires {} s early", by / 1_000_000)
        } else if let Some(lead) = self.model.lead.take()
            && !self.may_be_ahead(context)
        {
            let lead = lead / 1_000_000;
            format!("the service's time is {lead} s ahead of every right clock")
        } else {
            return Ok(());
        };
        Err(violation(Wrong::Linearizability, text))
    }

    pub(super) fn check_late_timers(&mut self, context: &mut Context) -> Ruling {
        let latest = self.roster.members[0].point.max(self.ledger.tip());
        self.advance_model(context, latest)?;
        let mut timers = self.model.timers.values();
        let late = timers.find(|(due, _)| due.saturating_add(LATE_TIMER) < context.now);
        let Some((due, order)) = late.filter(|_| !self.may_miss_timers(context)) else {
            return Ok(());
        };
        let name = self.model.timer_name(order);
        let due = seconds(*due);
        let text = format!("the timer {name} was due at {due}, and has not fired");
        Err(violation(Wrong::Progress, text))
    }
}
