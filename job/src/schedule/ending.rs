//! What a schedule has left undone at its end.

use super::next::Phase;
use super::{LeftOut, Schedule};
use pasc_console::report::count_grouped;
use pasc_traces::doubt::Cause;
use pasc_traces::spelling::times;
use pasc_vm::timer::Order;

impl Schedule<'_> {
    pub(super) fn end(&mut self) {
        // A trace that fires timers itself may fire them a little late, so only those that it never fires count.
        self.left_out.has_due_timers &= !self.has_timer_lines;
        self.note_due_timers();
        if self.is_late_doubtful == Some(true) {
            self.doubt(Cause::Late, self.timeline.all_late());
        }
        if self.left_out.own_messages > 0 {
            self.doubt_own_messages();
        }
        if self.plan.reading.is_foreign()
            && !self.plan.keeps_timers
            && let Some(timers) = self.pending_timers()
        {
            let text = format!(
                "{timers}\n   = do its work in `on end` and `cancel` it there, or let time pass with `--advance DURATION`"
            );
            self.doubt(Cause::PendingTimer, text);
        }
        self.phase = Phase::Ended;
    }

    pub(super) fn doubt_own_messages(&mut self) {
        let messages = count_grouped(self.left_out.own_messages, "message");
        let text = format!(
            "this run left out {messages} to `self`; add `--as-service` to run as a service would"
        );
        self.doubt(Cause::Undelivered, text);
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
    pub(crate) fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if self.timeline.late > 0 && self.is_late_doubtful != Some(true) {
            notes.push(format!("warning: {}", self.timeline.all_late()));
        }
        notes.extend(self.left_out.note());
        let plan = self.plan;
        let timers = self.waiting_timers() as u64;
        let could_advance = plan.is_service && plan.advance_us == 0 && !plan.reading.is_foreign();
        if self.phase == Phase::Ended && could_advance && !plan.keeps_timers && timers > 0 {
            notes.push(format!(
                "note: the run ended with {} still set; `--advance DURATION` lets time pass after the last input",
                count_grouped(timers, "timer")
            ));
        }
        notes
    }
}

impl LeftOut {
    fn note(&self) -> Option<String> {
        let mut parts = Vec::new();
        let mut alternative = "";
        if self.has_due_timers {
            parts.push("timers that were due".to_owned());
            alternative = ", or `--timers auto` for timers alone";
        }
        if self.late_inputs > 0 {
            parts.push(count_grouped(self.late_inputs, "late input"));
        }
        if parts.is_empty() {
            return None;
        }
        Some(format!(
            "note: this run left out {}; add `--as-service` to run as a service would{alternative}",
            parts.join(" and ")
        ))
    }
}
