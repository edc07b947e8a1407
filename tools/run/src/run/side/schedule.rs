//! Decides which input comes next: a start, a message between processes, a timer, or a record of a file.
//!
//! Messages are delivered in the order in which they were sent, before anything else. With one process whose timers the trace fires, records
//! are handed over exactly as they are, damage included. Otherwise the run numbers the inputs of each process itself.

use super::{Action, Input, Side};
use crate::process::{MAX_CONSEQUENCES, TimersBy};
use pasc_console::exit::{Code, Failed};
use pasc_host::guard::Damaged;
use pasc_host::timers::Timers;
use pasc_host::trace::start_before;
use pasc_traces::{MAX_TIME, Problem, Record, Step, jsonl};
use std::fmt;

/// A service can continue a long job in messages to `self`, so it gets a higher limit than [`MAX_CONSEQUENCES`].
const MAX_SERVICE_CONSEQUENCES: u64 = 1_000_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Reading,
    /// The processes from this one on run `on start`.
    Starting(usize),
    /// The timers up to this time fire before the held record.
    Before(u64),
    /// In a service, the timers up to this time fire after a record.
    After(u64),
    /// The same after the last record.
    Last(u64),
    Ended,
}

impl Side<'_> {
    pub(in crate::run) fn next_action(&mut self) -> Result<Action, Failed> {
        if self.is_waiting {
            return Err(Damaged("the order of the inputs").into());
        }
        while !self.has_ended() {
            if !matches!(self.phase, Phase::Starting(_))
                && let Some((process, frame)) = self.queue.pop_front()
            {
                return self.propose(process, Record::new(0, self.timeline.now, frame), None);
            }
            let phase = self.phase;
            match phase {
                Phase::Reading => match self.parser.step() {
                    Ok(Step::Record(process, record)) => self.hold(Some((process, record)))?,
                    Ok(Step::End) => self.hold(None)?,
                    Ok(Step::Skipped) => return Ok(Action::Nothing),
                    Err(problem) => return Ok(self.skip_or_stop(problem)),
                },
                Phase::Starting(process) if process == self.members.len() => self.admit()?,
                Phase::Starting(process) => {
                    self.phase = Phase::Starting(process + 1);
                    if let Some(start) = self.start_of(process) {
                        self.timeline.now = self.timeline.now.max(start.time);
                        return self.propose(process, start, None);
                    }
                }
                Phase::Before(until) | Phase::After(until) | Phase::Last(until)
                    if let Some((process, timer)) = self.fire(until) =>
                {
                    return self.propose(process, timer, Some(until));
                }
                Phase::Before(time) => return self.release(time),
                Phase::After(_) => self.phase = Phase::Reading,
                Phase::Last(_) | Phase::Ended => self.end(),
            }
        }
        Ok(Action::End)
    }

    pub(in crate::run) fn has_ended(&self) -> bool {
        self.phase == Phase::Ended
            || self
                .plan
                .settings
                .until
                .is_some_and(|until| self.counts.inputs >= until)
    }

    /// How the present moment relates to the last record that was read.
    pub(in crate::run) fn preposition(&self) -> &'static str {
        match self.phase {
            Phase::Before(_) | Phase::Starting(_) => "before",
            _ => "after",
        }
    }

    /// Where the last input comes from.
    pub(in crate::run) fn place(&self) -> String {
        let mut place = self.parser.place();
        if self.input.fired_until.is_some() {
            place += &format!(": {} it, at ", self.preposition());
            pasc_traces::spelling::times::write_for_people(
                self.input.record.time.cast_signed(),
                &mut place,
            );
        }
        if self.members.len() > 1 {
            place.extend([": ", self.members[self.input.process].whose.own]);
        }
        place
    }

    fn skip_or_stop(&mut self, problem: Problem) -> Action {
        match problem {
            Problem::Malformed(text) if self.plan.settings.skips_malformed => {
                self.counts.malformed += 1;
                Action::Warn(text)
            }
            problem => {
                self.has_failed = true;
                Action::Stop(problem)
            }
        }
    }

    /// Takes the next record, or the end. The processes start before the first intact one.
    #[inline]
    fn hold(&mut self, next: Option<(usize, Record)>) -> Result<(), Failed> {
        self.counts.consequences = 0;
        if next.is_some() {
            let (_, line) = self.parser.position();
            self.shares_line = std::mem::replace(&mut self.last_line, line) == line;
        }
        self.held = next;
        if self
            .held
            .as_ref()
            .is_some_and(|(_, record)| !self.parser.is_intact(record))
        {
            // Its time may be anything, so no time passes.
            self.phase = Phase::Before(0);
        } else if std::mem::replace(&mut self.has_started, true) {
            self.admit()?;
        } else {
            self.phase = Phase::Starting(0);
        }
        Ok(())
    }

    fn start_of(&self, process: usize) -> Option<Record> {
        if !jsonl::starts(self.members[process].whose.program)
            || process == 0 && self.plan.resumed_at.is_some()
        {
            return None;
        }
        match &self.held {
            Some((receiver, first)) if *receiver == process => start_before(Some(first)),
            Some((_, first)) => {
                start_before(None).map(|start| Record::new(start.ordinal, first.time, start.frame))
            }
            None => start_before(None),
        }
    }

    /// Gives the held record its time, or lets the last time pass.
    fn admit(&mut self) -> Result<(), Failed> {
        let job = &self.plan.job;
        let Some((process, record)) = &mut self.held else {
            if job.reading.is_foreign() && self.counts.records == 0 && self.counts.malformed > 0 {
                return Err(Failed::io(
                    "no record could be read; the first warning above says why",
                ));
            }
            self.phase = Phase::Last(
                self.timeline
                    .now
                    .saturating_add(job.advance_us)
                    .min(MAX_TIME),
            );
            return Ok(());
        };
        let place = fmt::from_fn(|f| f.write_str(&self.parser.place()));
        let time = self.timeline.time_of(
            record.time,
            self.parser.has_date(*process),
            job.is_service,
            &place,
        );
        if time != record.time {
            record.time = time;
            record.crc = record.matching_crc();
        }
        self.timeline.has_timer_lines |= Timers::is_order(&record.frame);
        self.phase = Phase::Before(time);
        Ok(())
    }

    fn release(&mut self, time: u64) -> Result<Action, Failed> {
        let (process, record) = self.held.take().ok_or(Damaged("an input"))?;
        self.timeline.now = self.timeline.now.max(time);
        self.note_due_timers();
        self.counts.records += 1;
        self.phase = Phase::After(self.timeline.now);
        let action = self.propose(process, self.members[process].timers.firing(record), None);
        self.input.is_record = true;
        action
    }

    fn end(&mut self) {
        // A trace that fires timers itself may fire them a little late, so only those that it never fires count.
        self.timeline.left_out.has_due_timers &= !self.timeline.has_timer_lines;
        self.note_due_timers();
        if self.plan.job.is_service && self.plan.job.advance_us == 0 {
            self.timeline.pending_timers = self.waiting_timers() as u64;
        }
        self.phase = Phase::Ended;
    }

    #[inline]
    fn propose(
        &mut self,
        process: usize,
        mut record: Record,
        fired_until: Option<u64>,
    ) -> Result<Action, Failed> {
        let job = &self.plan.job;
        self.counts.inputs += 1;
        self.counts.consequences += 1;
        if self.members.len() > 1
            || job.files.len() > 1
            || job.is_service
            || self.plan.settings.timers == TimersBy::Auto
        {
            self.members[process].ordinal += 1;
            record = record.renumbered(self.members[process].ordinal);
        }
        self.input = Input {
            process,
            record,
            fired_until,
            is_record: false,
        };
        let limit = if job.is_service {
            MAX_SERVICE_CONSEQUENCES
        } else {
            MAX_CONSEQUENCES
        };
        if self.counts.consequences > limit || self.queue.len() as u64 > MAX_SERVICE_CONSEQUENCES {
            return Err(self.endless(limit));
        }
        if self.members[process].has_stopped {
            self.counts.lost += 1;
            return Ok(Action::Nothing);
        }
        self.flips
            .damage_input(self.counts.inputs, &mut self.input.record);
        self.is_waiting = true;
        Ok(Action::Run {
            process,
            crc: self.input.record.crc,
        })
    }

    #[cold]
    fn endless(&self, limit: u64) -> Failed {
        let place = if self.input.fired_until.is_some() {
            self.place()
        } else {
            self.parser.place()
        };
        Failed::new(
            Code::Undecided,
            format!(
                "{place}: stopped after {limit} messages and timers that this input led to; there may be no end"
            ),
        )
    }

    /// Takes the earliest timer that is due by a time, if the run fires timers in this phase.
    fn fire(&mut self, until: u64) -> Option<(usize, Record)> {
        let is_service = self.plan.job.is_service;
        if self.plan.settings.timers == TimersBy::Trace
            || !is_service && !matches!(self.phase, Phase::Before(_))
        {
            return None;
        }
        let older = self.older_timers.take();
        let running = self
            .members
            .iter()
            .enumerate()
            .filter(|(_, member)| !member.has_stopped);
        let due = running.filter_map(|(process, member)| {
            member
                .timers
                .due(until)
                .map(|(deadline, order)| (deadline, process, order))
        });
        let (deadline, process, order) = due.min().filter(|_| {
            self.held
                .iter()
                .all(|(_, record)| self.parser.is_intact(record))
        })?;
        let order = order.to_vec();
        // In a service, only the timers that were set at the present instant can form an endless loop. The others fire first.
        let older = older
            .filter(|_| deadline <= self.timeline.now)
            .unwrap_or_else(|| self.waiting_timers());
        if is_service && older > 0 {
            self.counts.consequences = 0;
        }
        self.older_timers = Some(older.saturating_sub(1));
        self.timeline.now = self.timeline.now.max(deadline);
        self.members[process].timers.fired(&order);
        Some((process, Record::new(0, self.timeline.now, order)))
    }

    fn note_due_timers(&mut self) {
        if self.plan.settings.timers == TimersBy::Trace && !self.plan.job.is_service {
            self.timeline.left_out.has_due_timers |= self
                .members
                .iter()
                .any(|member| member.timers.due(self.timeline.now).is_some());
        }
    }

    fn waiting_timers(&self) -> usize {
        self.members
            .iter()
            .map(|member| member.timers.count())
            .sum()
    }
}
