//! Decides which input comes next: a start, a message between processes, a timer, a record of a file, or the end.
//!
//! Messages are delivered in the order in which they were sent, before anything else. With one process and one trace, records keep their
//! ordinals, shifted to make room for added inputs, so the machine still refuses a repeated record. Otherwise the run numbers all inputs.

use super::{Action, Input, Schedule, clock};
use crate::read::Step;
use crate::run::machine::{MAX_CONSEQUENCES, start_before};
use pasc_console::exit::{Code, Failed};
use pasc_host::guard::Damaged;
use pasc_host::timers::Timers;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::{MAX_TIME, Problem, Record, jsonl};
use pasc_vm::end;
use pasc_vm::frame::Frame;

/// A report can send a message to `self` for each key, and each of those can lead to a few more.
const CONSEQUENCES_PER_REPORTED: u64 = 8;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Reading,
    /// The processes from this one on run `on start`.
    Starting(usize),
    /// The timers up to this time fire before the held record.
    Before(u64),
    /// The timers up to this time fire after a record.
    After(u64),
    /// The same after the last record.
    Last(u64),
    /// The processes from this one on run `on end`.
    Ending(usize),
    Ended,
}

impl Schedule<'_> {
    pub(crate) fn next_action(&mut self) -> Result<Action, Failed> {
        match self.next_unsealed()? {
            Action::Run { .. } => Ok(self.proposal()),
            action => Ok(action),
        }
    }

    /// Like [`Schedule::next_action`], but an input may lack its CRCs until [`Schedule::proposal`] is called.
    #[inline(always)]
    pub(crate) fn next_unsealed(&mut self) -> Result<Action, Failed> {
        if !(self.is_between_records() && self.feed.read_steadily(&mut self.next)) {
            return self.next_of_any_kind();
        }
        // Such a record has no time, so no timer fires before it.
        self.note_line();
        self.counts.consequences = 0;
        self.counts.records += 1;
        (self.input.record).take_closed(&mut self.next, self.timeline.now);
        self.propose_input()
    }

    /// Whether the last input was a record, and nothing has to happen before the next one.
    #[inline(always)]
    fn is_between_records(&self) -> bool {
        let now = self.timeline.now;
        self.input.is_record
            && self.phase == Phase::After(now)
            && !self.is_waiting
            && self.feed.doubts.is_empty()
            && self.queue.is_empty()
            && self.plan.until.is_none()
            && matches!(&self.members[..], [only] if only.timers.due(now).is_none())
    }

    #[inline(never)]
    fn next_of_any_kind(&mut self) -> Result<Action, Failed> {
        if self.is_waiting {
            return Err(Damaged("the order of the inputs").into());
        }
        loop {
            if !self.feed.doubts.is_empty()
                && let Some(doubt) = self.feed.doubts.pop_front()
            {
                return Ok(Action::Doubt(doubt.into()));
            }
            if self.has_ended() {
                return Ok(Action::End);
            }
            if !self.queue.is_empty()
                && !matches!(self.phase, Phase::Starting(_))
                && let Some((process, frame)) = self.queue.pop_front()
            {
                return self.propose(process, Record::new(0, self.timeline.now, frame), None);
            }
            let phase = self.phase;
            match phase {
                Phase::After(until) | Phase::Last(until)
                    if let Some((process, timer)) = self.fire(until) =>
                {
                    return self.propose(process, timer, Some(until));
                }
                Phase::Reading | Phase::After(_) => {
                    self.phase = Phase::Reading;
                    match self.feed.step_into(&mut self.next) {
                        Ok(Step::Record(process, ())) if self.is_end(process, &self.next) => {
                            return Ok(self.refuse_end());
                        }
                        Ok(Step::Record(process, ())) if self.feed.last.repeated.is_some() => {
                            self.must_try = true;
                            return Ok(Action::Try(process as u32));
                        }
                        Ok(Step::Record(process, ())) => self.hold(Some(process))?,
                        Ok(Step::End) => self.hold(None)?,
                        Ok(Step::Skipped) => return Ok(Action::Nothing),
                        Err(problem) => return Ok(self.skip_or_stop(problem)),
                    }
                    // Most records need no further round.
                    if let Phase::Before(time) = self.phase
                        && self.feed.doubts.is_empty()
                    {
                        return self.fire_or_release(time);
                    }
                }
                Phase::Starting(process) if process == self.members.len() => self.admit()?,
                Phase::Starting(process) => {
                    self.phase = Phase::Starting(process + 1);
                    if let Some(start) = self.start_of(process) {
                        self.timeline.now = self.timeline.now.max(start.time);
                        return self.propose(process, start, None);
                    }
                }
                Phase::Before(time) => return self.fire_or_release(time),
                Phase::Last(until) => {
                    self.timeline.now = self.timeline.now.max(until);
                    self.phase = Phase::Ending(0);
                }
                Phase::Ending(process) if let Some(member) = self.members.get(process) => {
                    self.phase = Phase::Ending(process + 1);
                    self.counts.consequences = 0;
                    if let Some(frame) = end::frame(member.whose.program, member.whose.own) {
                        return self.propose(
                            process,
                            Record::new(0, self.timeline.now, frame),
                            None,
                        );
                    }
                }
                Phase::Ending(_) | Phase::Ended => self.end(),
            }
        }
    }

    #[cold]
    fn refuse_end(&mut self) -> Action {
        let place = self.feed.place();
        let finding = format!("{place}: a file cannot send the end of the input");
        self.skip_or_stop(Doubt::new(Cause::Malformed, self.feed.record_place(), finding).into())
    }

    #[inline]
    fn is_end(&self, process: usize, record: &Record) -> bool {
        let member = &self.members[process];
        member.has_end
            && !self.feed.source().options.is_foreign()
            && end::is_end(member.whose.program, &record.frame)
    }

    /// Whether every input has run, and every doubt has been raised.
    pub(crate) fn is_complete(&self) -> bool {
        self.phase == Phase::Ended && self.feed.doubts.is_empty()
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.phase == Phase::Ended
            || self
                .plan
                .until
                .is_some_and(|until| self.counts.inputs >= until)
    }

    /// How the present moment relates to the last record that was read.
    pub fn preposition(&self) -> &'static str {
        match self.phase {
            Phase::Before(_) | Phase::Starting(_) => "before",
            _ => "after",
        }
    }

    /// Where the last input comes from.
    pub fn place(&self) -> String {
        let mut place = if self.is_ending() {
            "the end of the input".to_owned()
        } else {
            self.feed.place()
        };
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

    #[cold]
    fn skip_or_stop(&mut self, problem: Problem) -> Action {
        match problem {
            Problem::Malformed(doubt) if self.plan.policy.allows(&doubt) => {
                self.counts.malformed += 1;
                Action::Doubt(doubt)
            }
            problem => {
                self.has_failed = true;
                Action::Stop(problem.into())
            }
        }
    }

    /// Takes the next record, or the end. The processes start before the first intact one.
    #[inline]
    fn hold(&mut self, next: Option<usize>) -> Result<(), Failed> {
        self.counts.consequences = 0;
        if next.is_some() {
            self.note_line();
        }
        self.held = next;
        if self.holds_damage() {
            // Its time may be anything, so no time passes.
            self.phase = Phase::Before(0);
        } else if std::mem::replace(&mut self.has_started, true) {
            self.admit()?;
        } else {
            self.phase = Phase::Starting(0);
        }
        Ok(())
    }

    #[inline(always)]
    fn note_line(&mut self) {
        let line = self.feed.last.line;
        self.shares_line = std::mem::replace(&mut self.last_line, line) == line;
    }

    fn holds_damage(&self) -> bool {
        self.held.is_some() && !self.feed.last.is_intact
    }

    #[cold]
    fn start_of(&self, process: usize) -> Option<Record> {
        if !jsonl::starts(self.members[process].whose.program)
            || process == 0 && self.plan.resumed_at.is_some()
        {
            return None;
        }
        let first = &self.next;
        match self.held {
            Some(receiver) if receiver == process => start_before(Some(first)),
            Some(_) => {
                start_before(None).map(|start| Record::new(start.ordinal, first.time, start.frame))
            }
            None => start_before(None),
        }
    }

    /// Gives the held record its time, or lets the last time pass.
    #[inline(always)]
    fn admit(&mut self) -> Result<(), Failed> {
        let plan = self.plan;
        if self.held.is_none() {
            let records = self.counts.records + self.feed.ledger().skipped_records();
            if plan.reading.is_foreign() && records == 0 && self.counts.malformed > 0 {
                return Err(Failed::io(
                    "no record could be read; the first warning above says why",
                ));
            }
            self.phase = Phase::Last(
                self.timeline
                    .now
                    .saturating_add(plan.advance_us)
                    .min(MAX_TIME),
            );
            return Ok(());
        }
        let is_trace = !self.feed.source().options.is_foreign();
        if let Some(process) = self.held.filter(|_| is_trace) {
            self.note_record(process)?;
        }
        // The machine refuses a record of a recording that goes back in time.
        let takes_late =
            !is_trace || self.next.time >= self.timeline.now || !self.recorded().timers;
        let record = &mut self.next;
        let late = self.timeline.late;
        let time = self.timeline.time_of(record.time, &self.feed, takes_late);
        record.set_time(time);
        self.phase = Phase::Before(time);
        if self.timeline.late > late {
            self.judge_lateness();
        }
        Ok(())
    }

    /// If all late records are allowed, one doubt at the end sums them up.
    #[cold]
    fn judge_lateness(&mut self) {
        let mut programs = self.members.iter().map(|member| member.whose.program);
        let depends_on_time = *self
            .depends_on_time
            .get_or_insert_with(|| programs.any(clock::depends_on_time));
        // Even a program that ignores the time may keep the latest value, or rely on the merging of its inputs.
        let reading = &self.plan.reading;
        let breaks_order = self.feed.source().options.is_foreign()
            && (self.timeline.has_gone_back || reading.merges_inputs());
        let is_doubtful = depends_on_time || breaks_order;
        self.is_late_doubtful |= is_doubtful;
        if is_doubtful && !self.plan.policy.allows_everywhere(Cause::Late) {
            self.raise(self.timeline.last_late(&self.feed));
        }
    }

    #[inline(always)]
    fn fire_or_release(&mut self, time: u64) -> Result<Action, Failed> {
        if let Some((process, timer)) = self.fire(time) {
            return self.propose(process, timer, Some(time));
        }
        let process = self.held.take().ok_or(Damaged("an input"))?;
        self.timeline.now = self.timeline.now.max(time);
        self.counts.records += 1;
        self.phase = Phase::After(self.timeline.now);
        let record = &mut self.input.record;
        std::mem::swap(record, &mut self.next);
        if Timers::is_order(&record.frame) {
            *record = self.members[process].timers.firing(std::mem::take(record));
        }
        self.input.process = process;
        self.input.fired_until = None;
        self.input.is_record = true;
        self.propose_input()
    }

    /// Proposes an input that the run has made.
    #[inline(never)]
    fn propose(
        &mut self,
        process: usize,
        record: Record,
        fired_until: Option<u64>,
    ) -> Result<Action, Failed> {
        self.input = Input {
            process,
            record,
            fired_until,
            is_record: false,
        };
        self.propose_input()
    }

    #[inline(always)]
    fn propose_input(&mut self) -> Result<Action, Failed> {
        let process = self.input.process;
        self.counts.inputs += 1;
        self.counts.consequences += 1;
        let (member, record) = (&mut self.members[process], &mut self.input.record);
        if self.renumbers {
            member.ordinal += 1;
            record.renumber(member.ordinal);
        } else if !self.input.is_record && !matches!(self.phase, Phase::Starting(_)) {
            self.added += 1;
            record.renumber(member.committed.saturating_add(1));
        } else if self.added > 0 {
            record.renumber(record.ordinal.saturating_add(self.added));
        }
        let limit = MAX_CONSEQUENCES + CONSEQUENCES_PER_REPORTED * self.reported;
        if self.counts.consequences > limit || self.queue.len() as u64 > limit {
            return Err(self.endless(limit));
        }
        if self.members[process].has_stopped {
            self.counts.lost += 1;
            return Ok(Action::Nothing);
        }
        self.is_waiting = true;
        let process = process as u32;
        Ok(Action::Run { process, crc: 0 })
    }

    /// Seals the proposed input.
    pub(crate) fn proposal(&mut self) -> Action {
        self.input.record.seal();
        Action::Run {
            process: self.input.process as u32,
            crc: self.input.record.crc,
        }
    }

    /// Whether the proposed input can join a batch, which trusts its CRCs and has only the usual limits.
    #[inline]
    pub(crate) fn can_stage(&self) -> bool {
        if !self.input.is_record {
            return !self.is_ending() || self.counts.consequences > 1;
        }
        let Record {
            frame, is_unsealed, ..
        } = &self.input.record;
        *is_unsealed
            || self.feed.last.is_intact && (Timers::is_order(frame) || Frame::parse(frame).is_ok())
    }

    #[cold]
    fn endless(&self, limit: u64) -> Failed {
        let place = if self.input.fired_until.is_some() || self.is_ending() {
            self.place()
        } else {
            self.feed.place()
        };
        Failed::new(
            Code::Undecided,
            format!(
                "{place}: stopped after {limit} messages and timers that this input led to; there may be no end"
            ),
        )
    }

    /// Takes the earliest timer that is due by a time, unless the trace fires timers itself.
    #[inline(always)]
    fn fire(&mut self, until: u64) -> Option<(usize, Record)> {
        if self.recorded.is_some_and(|recorded| recorded.timers) {
            return None;
        }
        let older = self.older_timers.take();
        if let [only] = &self.members[..] {
            only.timers.due(until)?;
        }
        self.fire_earliest(until, older)
    }

    #[inline(never)]
    fn fire_earliest(&mut self, until: u64, older: Option<usize>) -> Option<(usize, Record)> {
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
        let (deadline, process, order) = due.min()?;
        let order = order.to_vec();
        if self.holds_damage() || self.recorded().timers {
            return None;
        }
        // Only the timers that were set at the present instant can form an endless loop. The others fire first.
        let older = older
            .filter(|_| deadline <= self.timeline.now)
            .unwrap_or_else(|| self.waiting_timers());
        if older > 0 {
            self.counts.consequences = 0;
        }
        self.older_timers = Some(older.saturating_sub(1));
        self.timeline.now = self.timeline.now.max(deadline);
        self.members[process].timers.fired(&order);
        Some((process, Record::new(0, self.timeline.now, order)))
    }

    pub(super) fn waiting_timers(&self) -> usize {
        self.members
            .iter()
            .map(|member| member.timers.count())
            .sum()
    }
}
