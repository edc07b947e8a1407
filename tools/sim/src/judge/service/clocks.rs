//! Timers fire on time, and the scope of [`WrongClocks`](Excuse::WrongClocks).

use super::ServiceJudge;
use crate::check::history::Wrong;
use crate::judge::{Choice, Context, Excuse, Fault, Nodes, Ruling, seconds, violation};

/// How late a timer may be once all members serve again.
const LATE_TIMER: u64 = 3_000_000;

#[derive(Default)]
pub(super) struct Clocks {
    /// The nodes whose wall clocks are wrong, and those whose clocks have ever been.
    pub(super) wrong: Nodes,
    ever_wrong: Nodes,
    /// Whether a machine was off, or has got old data. Only the wall clocks can tell how much time that has taken.
    has_gap: bool,
}

impl Clocks {
    pub(super) fn note_fault(&mut self, node: usize, fault: Fault) {
        match fault {
            Fault::WrongClock { is_on: true } => self.wrong |= 1 << node,
            Fault::WrongClock { is_on: false } => self.wrong &= !(1 << node),
            Fault::PowerCut | Fault::Damage | Fault::Wipe | Fault::OldCopy { .. } => {
                self.note_gap()
            }
            _ => {}
        }
        self.ever_wrong |= self.wrong;
    }

    pub(super) fn note_choice(&mut self, choice: Choice) {
        if let Choice::Erase(_) = choice {
            self.note_gap();
        }
    }

    pub(super) fn note_gap(&mut self) {
        self.has_gap = true;
    }
}

impl ServiceJudge<'_> {
    /// Timers may fire at any time if half of the clocks have been wrong, and the service has needed them to bridge a gap.
    fn may_miss_timers(&self, context: &mut Context) -> bool {
        let wrong = self.clocks.ever_wrong.count_ones() as usize;
        self.clocks.has_gap
            && 2 * wrong >= self.roster.fewest
            && context.excuses.claim(Excuse::WrongClocks)
    }

    /// Call this after the model has moved.
    pub(super) fn check_early_timer(&mut self, context: &mut Context) -> Ruling {
        let Some((order, by)) = self.model.early_timer.take() else {
            return Ok(());
        };
        if self.may_miss_timers(context) {
            return Ok(());
        }
        let name = self.model.timer_name(&order);
        let text = format!("the timer {name} fires {} s early", by / 1_000_000);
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
