//! What a schedule has left undone at its end.

use super::Schedule;
use super::next::Phase;
use crate::describe::plan::Delivery;
use pasc_console::report::count_grouped;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, setting};
use pasc_traces::spelling::times;
use pasc_vm::timer::Order;

impl Schedule<'_> {
    pub(super) fn end(&mut self) {
        if self.is_late_doubtful && self.plan.policy.allows_everywhere(Cause::Late) {
            self.raise(self.timeline.all_late());
        }
        if let Ok(count @ 1..) = u64::try_from(self.undelivered) {
            let messages = count_grouped(count, "message");
            let finding =
                format!("the trace is replayed exactly, and has no line for {messages} to `self`");
            let advice = phrase!(
                "add the lines, or remove {} and all lines for timers and from `self`",
                setting("timers", "trace")
            );
            self.raise(Doubt::new(Cause::Undelivered, None, finding).with_advice(advice));
        }
        if self.plan.reading.is_foreign()
            && !self.plan.keeps_timers
            && let Some(timers) = self.pending_timers()
        {
            let hint = phrase!(
                "do its work in `on end` and `cancel` it there, or let time pass with {}",
                setting("advance", "DURATION")
            );
            self.raise(Doubt::new(Cause::PendingTimer, None, timers).with_hints([hint]));
        }
        self.phase = Phase::Ended;
    }

    fn pending_timers(&self) -> Option<String> {
        let (name, deadline) = self.members.iter().find_map(|member| {
            let (setting, bytes) = member.timers.first()?;
            let (order, _) = Order::parse(bytes).ok()?;
            let timer = member.whose.program.timers.get(order.timer.0 as usize)?;
            Some((&timer.name, setting.deadline))
        })?;
        Some(format!(
            "the run ended with {} still set; `{name}` was due in {}",
            count_grouped(self.waiting_timers() as u64, "timer"),
            times::length(deadline.saturating_sub(self.timeline.now))
        ))
    }

    /// What is worth knowing, but no reason for doubt.
    pub(crate) fn notes(&self) -> Vec<Phrase> {
        let mut notes = Vec::new();
        if self.timeline.late > 0 && !self.is_late_doubtful {
            notes.push(phrase!("note: {}", self.timeline.all_late().text()));
        }
        let plan = self.plan;
        let timers = self.waiting_timers() as u64;
        let is_exact = self.seen.timers || self.recorded.is_some_and(|recorded| recorded.timers);
        let could_advance = !is_exact && plan.advance_us == 0 && !plan.reading.is_foreign();
        if self.phase == Phase::Ended
            && could_advance
            && plan.delivery != Delivery::Withhold
            && !plan.keeps_timers
            && timers > 0
        {
            let timers = count_grouped(timers, "timer");
            notes.push(phrase!("note: the run ended with {timers} still set; {} lets time pass after the last input", setting("advance", "DURATION")));
        }
        notes
    }
}
