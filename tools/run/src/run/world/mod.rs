//! Several processes, or one: inputs go in, one after the other, and messages between the processes
//! are delivered in the order in which they were sent, before the trace goes on.
//!
//! A trap stops its process: what comes for it from then on is lost, and the others go on. The run ends
//! when none is left.
//!
//! With one process and timers fired by the trace, records are handed over exactly as they are, damage
//! included. Else the run numbers the inputs of each process itself.

mod report;
mod timers;

use super::flip::Flips;
use super::settings::{Job, Settings};
use super::sink::Sink;
use super::timeline::Timeline;
use crate::process::{MAX_CONSEQUENCES, Process, TimersBy, ended};
use crate::trace::skippable;
use pasc_compare::{Comparison, Step, Tally};
use pasc_console::exit::{Code, Failed};
use pasc_console::interrupt;
use pasc_console::progress::Progress;
use pasc_console::report::{count_grouped, say};
use pasc_host::trace::{Outcome, start_before};
use pasc_testing::expected::Failure;
use pasc_traces::{Problem, Reader, Record, jsonl};
use pasc_vm::Value;
use pasc_vm::error::Refusal;
use pasc_vm::extension::observer;
use pasc_vm::frame::Frame;
use std::collections::VecDeque;
use std::fmt::{self, Display};
use std::time::Instant;

/// A service can continue a long job in messages to `self`, so it gets a higher limit than [`MAX_CONSEQUENCES`].
const MAX_SERVICE_CONSEQUENCES: u64 = 1_000_000;

/// Where in the trace an input comes from. Only a report formats it.
type Place<'a> = &'a dyn Display;

/// A message between two processes on its way.
struct Sent {
    to: usize,
    frame: Vec<u8>,
    /// Where in the trace it comes from.
    place: String,
}

/// A run.
pub(super) struct World<'a> {
    settings: &'a Settings<'a>,
    job: &'a Job,
    members: Vec<Box<dyn Process<'a> + 'a>>,
    /// The comparison of each process with its unoptimised build; none unless that was asked for.
    comparisons: Vec<Comparison<'a>>,
    tally: Tally,
    /// Which processes a trap has stopped.
    stopped: Vec<bool>,
    /// The state of each process that was printed last.
    shown: Vec<Option<Value>>,
    has_started: bool,
    pub(super) timeline: Timeline,
    /// Whether the trace has had a line that fires a timer.
    has_timer_lines: bool,
    /// The messages to `self` that a service keeps to itself.
    kept: u64,
    flips: Flips,
    sink: Sink<'a>,
    queue: VecDeque<Sent>,
    /// Inputs so far.
    inputs: u64,
    /// Inputs that were lines of the trace.
    from_trace: u64,
    /// Inputs since the last line of the trace.
    consequences: u64,
    /// Malformed lines that were passed over.
    malformed: u64,
    /// Inputs of processes that have stopped.
    lost: u64,
    code: Code,
    progress: Progress,
    since: Instant,
}

impl<'a> World<'a> {
    pub(super) fn new(
        settings: &'a Settings<'a>,
        job: &'a Job,
        members: Vec<Box<dyn Process<'a> + 'a>>,
        comparisons: Vec<Comparison<'a>>,
        flips: Flips,
        sink: Sink<'a>,
    ) -> World<'a> {
        World {
            settings,
            job,
            shown: vec![None; members.len()],
            has_started: false,
            timeline: Timeline::default(),
            has_timer_lines: false,
            kept: 0,
            stopped: vec![false; members.len()],
            members,
            comparisons,
            tally: Tally::default(),
            flips,
            sink,
            queue: VecDeque::new(),
            inputs: 0,
            from_trace: 0,
            consequences: 0,
            malformed: 0,
            lost: 0,
            code: Code::Done,
            progress: Progress::of("input"),
            since: Instant::now(),
        }
    }

    /// Hands over one input after the other until the trace, or the interest in it, ends.
    pub(super) fn feed(&mut self, trace: &mut Reader) -> Result<(), Failed> {
        self.show_debugged()?;
        self.show_changes()?;
        while !self.is_over() {
            self.stop_if_interrupted("after", &fmt::from_fn(|f| f.write_str(&trace.place())))?;
            let next = match trace.read_for() {
                Ok(next) => next,
                Err(Problem::Malformed(text)) if self.settings.skips_malformed => {
                    self.tell(format!("warning: {text}"))?;
                    self.malformed += 1;
                    continue;
                }
                Err(problem) => {
                    // The reader also fails if the outputs cannot be written, and after Ctrl-C.
                    self.sink.flush()?;
                    self.stop_if_interrupted("after", &trace.place())?;
                    if self.sink.is_closed() && matches!(problem, Problem::Broken(_)) {
                        return Ok(());
                    }
                    return Err(skippable(problem, trace.advice()));
                }
            };
            self.consequences = 0;
            let place = fmt::from_fn(|f| f.write_str(&trace.place()));
            let intact = next.as_ref().is_none_or(|(_, record)| record.is_intact());
            if intact && !std::mem::replace(&mut self.has_started, true) {
                self.start(next.as_ref(), &place)?;
            }
            let Some((index, mut record)) = next else {
                if self.job.reading.is_foreign() && self.from_trace == 0 && self.malformed > 0 {
                    return Err(Failed::io(
                        "no record could be read; the first warning above says why",
                    ));
                }
                return self.pass_last_time(&place);
            };
            if intact {
                let time = self.timeline.time_of(
                    record.time,
                    trace.has_date(index),
                    self.job.is_service,
                    &place,
                );
                if time != record.time {
                    record = Record::new(record.ordinal, time, record.frame);
                }
                self.pass_time_before(&record, &place)?;
            }
            let record = self.members[index].fired(record);
            self.handle(index, record, &place)?;
            self.from_trace += 1;
            self.deliver()?;
            if self.job.is_service {
                self.fire_until(self.timeline.now, "after", &place)?;
            }
        }
        Ok(())
    }

    /// Ends the run after Ctrl-C, and says how far it got.
    fn stop_if_interrupted(&self, preposition: &str, place: Place) -> Result<(), Failed> {
        if !interrupt::is_requested() {
            return Ok(());
        }
        let records = count_grouped(self.from_trace, "record");
        Err(Failed::new(
            Code::Undecided,
            format!("interrupted {preposition} {place}; {records} ran"),
        ))
    }

    /// Checks that all that was read was handled, and all that was sent was written. Both sides of each
    /// comparison were counted apart, so that a flipped bit changes one of them.
    pub(super) fn check_counts(&mut self, trace: &Reader) -> Result<(), Failed> {
        if self.stopped.contains(&true) {
            // The trap was reported, and the counts end with it.
            return Ok(());
        }
        let mut read = self.from_trace;
        if !self.is_over() {
            trace.check_complete()?;
            read = trace.records();
        }
        let (mut ended, mut sent, mut written) = (0, 0, self.sink.taken + self.kept);
        for member in &mut self.members {
            let counts = member.counts();
            let did = counts.inputs;
            ended += did.handled + did.unhandled + did.refused + did.failed;
            sent += counts.outputs;
            written += counts.timer_orders;
        }
        if (read, self.inputs, sent) == (self.from_trace, ended, written) {
            return Ok(());
        }
        let text = format!(
            "the counts do not agree, so a bit flipped in memory; run it again\n  read {read}, taken {}; \
             inputs {}, handled {ended}; sent {sent}, written {written}",
            self.from_trace, self.inputs
        );
        Err(Failed::new(Code::Trap, text))
    }

    fn is_over(&self) -> bool {
        self.sink.is_closed()
            || self
                .settings
                .until
                .is_some_and(|until| self.inputs >= until)
    }

    /// Whether the run numbers inputs itself.
    fn assigns_ordinals(&self) -> bool {
        self.members.len() > 1
            || self.job.files.len() > 1
            || self.job.is_service
            || self.settings.timers == TimersBy::Auto
    }

    /// Runs `on start` in all processes, before the first intact input.
    fn start(&mut self, first: Option<&(usize, Record)>, place: Place) -> Result<(), Failed> {
        for index in 0..self.members.len() {
            let own = first.filter(|(of, _)| *of == index);
            let time = first.map_or(0, |(_, record)| record.time);
            if !jsonl::starts(self.members[index].whose().program)
                || index == 0 && self.timeline.resumed_at.is_some()
            {
                continue;
            }
            let start = match own {
                Some((_, record)) => start_before(Some(record)),
                None => {
                    start_before(None).map(|start| Record::new(start.ordinal, time, start.frame))
                }
            };
            if let Some(start) = start {
                self.timeline.now = self.timeline.now.max(start.time);
                self.handle(index, start, place)?;
            }
        }
        self.deliver()
    }

    /// Delivers messages until none is on its way.
    fn deliver(&mut self) -> Result<(), Failed> {
        while !self.is_over() {
            let Some(sent) = self.queue.pop_front() else {
                break;
            };
            self.stop_if_interrupted("at", &sent.place)?;
            let record = Record::new(0, self.timeline.now, sent.frame);
            self.handle(sent.to, record, &sent.place)?;
        }
        Ok(())
    }

    /// Hands one input over, writes what is sent, and looks at the state as far as that is asked for.
    fn handle(&mut self, index: usize, mut record: Record, place: Place) -> Result<(), Failed> {
        if self.is_over() {
            return Ok(());
        }
        self.inputs += 1;
        self.consequences += 1;
        let limit = if self.job.is_service {
            MAX_SERVICE_CONSEQUENCES
        } else {
            MAX_CONSEQUENCES
        };
        if self.consequences > limit || self.queue.len() as u64 > MAX_SERVICE_CONSEQUENCES {
            return Err(Failed::new(
                Code::Undecided,
                format!(
                    "{place}: stopped after {limit} messages and timers that this input led \
                     to; there may be no end"
                ),
            ));
        }
        self.progress.step();
        if self.stopped[index] {
            self.lost += 1;
            return Ok(());
        }
        let several = self.members.len() > 1;
        let member = &mut self.members[index];
        let (line, own) = (place, member.whose().own);
        let place = fmt::from_fn(|f| match several {
            true => write!(f, "{line}: {own}"),
            false => line.fmt(f),
        });
        if self.flips.is_due(self.inputs) {
            self.sink.flush()?;
        }
        self.flips
            .apply(self.inputs, index, member.as_mut(), &mut record)?;
        if self.assigns_ordinals() {
            record = self.members[index].numbered(record);
        }
        self.compare(index, &record, &place)?;
        let handled = self.members[index].handle(&record);
        self.show_debugged()?;
        for repair in self.members[index].take_repairs() {
            self.tell(format!("warning: {place}: {repair}"))?;
        }
        let handled = match handled {
            Ok(handled) => handled,
            Err(failure) => return self.stop(index, ended(&place.to_string(), &failure)),
        };
        match handled {
            Outcome::Done(sent) => self.send(index, sent, &place)?,
            Outcome::Unhandled => {}
            Outcome::Refused(refusal) => {
                self.timeline.left_out.late_inputs +=
                    u64::from(refusal == Refusal::Stale && record.time < self.timeline.now);
                if !self.sink.failure(|| Failure::of_refusal(refusal))? {
                    let code = refusal.code();
                    // In another system's file, a refusal cannot be intended: it means that a record is lost.
                    let mut severity = "warning";
                    if self.job.reading.is_foreign() {
                        severity = "error";
                        self.code = self.code.max(Code::Io);
                    }
                    self.tell(format!("{severity}: {place}: refused {code}: {refusal}"))?;
                }
            }
            Outcome::Failed(error) => {
                if !self.sink.failure(|| Failure::of_error(&error))? {
                    self.tell(format!("error: {place}: {error}"))?;
                    self.code = self.code.max(Code::Runtime);
                }
            }
        }
        self.show_changes()?;
        self.check_invariants(index, &place)
    }

    fn show_debugged(&mut self) -> Result<(), Failed> {
        if let Some(values) = observer::take_values().filter(|it| !it.shown.is_empty()) {
            self.sink.flush()?;
            crate::debug::print(&values, self.members.len() > 1);
        }
        Ok(())
    }

    /// Prints a line for people, after the outputs that came before it.
    fn tell(&mut self, text: String) -> Result<(), Failed> {
        let flushed = self.sink.flush();
        say(text);
        flushed
    }

    /// Compares the builds on the input that a process gets next, if that was asked for.
    fn compare(&mut self, index: usize, record: &Record, place: Place) -> Result<(), Failed> {
        let Some(comparison) = self.comparisons.get_mut(index) else {
            return Ok(());
        };
        let verdict = comparison.step(self.members[index].words(), Step::Input(record.input()));
        let same = self.tally.add(verdict);
        same.map_err(|report| Failed::new(Code::Found, format!("{place}: {report}")))
    }

    /// A process has failed for good. Others go on.
    fn stop(&mut self, index: usize, failed: Failed) -> Result<(), Failed> {
        self.stopped[index] = true;
        if self.stopped.iter().all(|stopped| *stopped) {
            return Err(failed);
        }
        self.sink.flush()?;
        let own = self.members[index].whose().own;
        self.code = self.code.max(failed.report());
        say(format!(
            "warning: `{own}` has stopped and loses its messages; the others continue"
        ));
        Ok(())
    }

    /// Writes messages, and queues those that a process of this run will handle.
    fn send(&mut self, index: usize, sent: Vec<Vec<u8>>, place: Place) -> Result<(), Failed> {
        for bytes in sent {
            match self.send_one(index, bytes, place) {
                Err(failed) if failed.code == Code::Trap => {
                    let text = format!("{place}: {}", failed.text);
                    return self.stop(index, Failed::new(Code::Trap, text));
                }
                written => written?,
            }
        }
        Ok(())
    }

    fn send_one(&mut self, index: usize, bytes: Vec<u8>, place: Place) -> Result<(), Failed> {
        let frame = Frame::parse(&bytes).map_err(|refusal| {
            Failed::new(
                Code::Trap,
                format!("a message was damaged before it was written: {refusal}"),
            )
        })?;
        let receiver = self
            .members
            .iter()
            .position(|member| member.whose().own == frame.destination);
        if self.job.is_service && receiver == Some(index) {
            self.kept += 1;
        } else {
            self.sink
                .output(self.members[index].whose(), &frame, &bytes)?;
        }
        match receiver {
            Some(to) if self.job.is_service || self.members.len() > 1 => {
                let place = place.to_string();
                let place = place.split(": ").next().unwrap_or(&place).to_owned();
                self.queue.push_back(Sent {
                    to,
                    frame: bytes,
                    place,
                });
            }
            Some(_) => self.timeline.left_out.own_messages += 1,
            None => {}
        }
        Ok(())
    }

    /// Looks at the invariants, if that was asked for.
    fn check_invariants(&mut self, index: usize, place: Place) -> Result<(), Failed> {
        if !self.settings.checks_invariants {
            return Ok(());
        }
        let violation = self.members[index].violation();
        self.show_debugged()?;
        match violation {
            Err(failure) => self.stop(index, ended(&place.to_string(), &failure)),
            Ok(None) => Ok(()),
            Ok(Some(text)) => {
                let text = format!("{place}: after this message {text}");
                Err(Failed::new(self.code.max(Code::Found), text))
            }
        }
    }
}
