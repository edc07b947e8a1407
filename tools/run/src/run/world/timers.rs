//! Lets time pass between the inputs of a run, and fires the timers that become due.

use super::{Place, World};
use crate::process::TimersBy;
use pasc_console::exit::Failed;
use pasc_host::timers::Timers;
use pasc_traces::{MAX_TIME, Record};
use std::fmt;

impl World<'_> {
    pub(super) fn pass_time_before(&mut self, record: &Record, place: Place) -> Result<(), Failed> {
        self.has_timer_lines |= Timers::is_order(&record.frame);
        self.fire_until(record.time, "before", place)?;
        self.timeline.now = self.timeline.now.max(record.time);
        self.note_due_timers();
        Ok(())
    }

    pub(super) fn pass_last_time(&mut self, place: Place) -> Result<(), Failed> {
        // A trace that fires timers itself may fire them a little late, so only those that it never fires count.
        self.timeline.left_out.has_due_timers &= !self.has_timer_lines;
        self.note_due_timers();
        if !self.job.is_service {
            return Ok(());
        }
        if self.job.advance_us == 0 {
            self.timeline.pending_timers = self.waiting_timers() as u64;
        }
        self.fire_until(
            self.timeline
                .now
                .saturating_add(self.job.advance_us)
                .min(MAX_TIME),
            "after",
            place,
        )
    }

    fn note_due_timers(&mut self) {
        if self.settings.timers == TimersBy::Trace && !self.job.is_service {
            self.timeline.left_out.has_due_timers |= self
                .members
                .iter_mut()
                .any(|member| member.timers().due(self.timeline.now).is_some());
        }
    }

    /// Fires the timers that are due by a time, the earliest first, unless the trace fires them. `side` says whether they come
    /// before or after the input at `place`.
    pub(super) fn fire_until(
        &mut self,
        until: u64,
        side: &str,
        place: Place,
    ) -> Result<(), Failed> {
        // In a service, only the timers that were set at the present instant can form an endless loop. The others fire first.
        let mut older = None;
        while self.settings.timers == TimersBy::Auto
            && let Some((deadline, index, order)) = self.next_due(until)
            && !self.is_over()
        {
            self.stop_if_interrupted(side, place)?;
            if deadline > self.timeline.now {
                self.timeline.now = deadline;
                older = None;
            }
            let older = older.get_or_insert_with(|| self.waiting_timers());
            if self.job.is_service && *older > 0 {
                *older -= 1;
                self.consequences = 0;
            }
            let now = self.timeline.now;
            let failed = self.members[index].counts().inputs.failed;
            self.members[index].timers().fired(&order);
            self.handle(
                index,
                Record::new(0, now, order.clone()),
                &fmt::from_fn(|f| write!(f, "{place}: {side} it, at {now}")),
            )?;
            if self.job.is_service && self.members[index].counts().inputs.failed > failed {
                // A service tries again. Waiting for the next input keeps a long gap from repeating the error endlessly.
                self.members[index].timers().failed(&order, until);
            } else {
                self.members[index].timers().succeeded(&order);
            }
            self.deliver()?;
        }
        Ok(())
    }

    fn waiting_timers(&mut self) -> usize {
        self.members
            .iter_mut()
            .map(|member| member.timers().count())
            .sum()
    }

    /// The deadline, process and order of the first timer that is due by a time.
    fn next_due(&mut self, until: u64) -> Option<(u64, usize, Vec<u8>)> {
        let running = self
            .members
            .iter_mut()
            .enumerate()
            .filter(|(index, _)| !self.stopped[*index]);
        let due = running.filter_map(|(index, member)| {
            let (deadline, order) = member.timers().due(until)?;
            Some((deadline, index, order.to_vec()))
        });
        due.min()
    }
}
