//! Several processes, or one: inputs go in, one after the other, and messages between the processes
//! are delivered in the order in which they were sent, before the trace goes on.
//!
//! A trap stops its process: what comes for it from then on is lost, and the others go on. The run ends
//! when none is left.
//!
//! With one process and timers fired by the trace, records are handed over exactly as they are, damage
//! included. Else the run numbers the inputs of each process itself.

use super::flip::Flips;
use super::settings::{Settings, StateForm, StatsForm};
use super::sink::Sink;
use super::stats;
use crate::process::{MAX_CONSEQUENCES, Process, TimersBy, ended};
use crate::trace::skippable;
use pasc_compare::{Comparison, Step, Tally};
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Progress;
use pasc_console::report::{clear_progress, say};
use pasc_host::trace::{Outcome, start_before};
use pasc_testing::expected::Failure;
use pasc_traces::{Problem, Reader, Record, jsonl};
use pasc_vm::Value;
use pasc_vm::extension::observer;
use pasc_vm::frame::Frame;
use std::collections::VecDeque;
use std::fmt::{self, Display};
use std::time::Instant;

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
    members: Vec<Box<dyn Process<'a> + 'a>>,
    /// The comparison of each process with its unoptimised build; none unless that was asked for.
    comparisons: Vec<Comparison<'a>>,
    tally: Tally,
    /// Which processes a trap has stopped.
    stopped: Vec<bool>,
    /// The state of each process that was printed last.
    shown: Vec<Option<Value>>,
    has_started: bool,
    /// The time of the saved state that the first process continues from. Earlier times of the trace count from there.
    pub(super) resumed_at: Option<u64>,
    flips: Flips,
    sink: Sink<'a>,
    queue: VecDeque<Sent>,
    /// Inputs so far.
    inputs: u64,
    /// Inputs that were lines of the trace.
    from_trace: u64,
    /// Inputs since the last line of the trace.
    consequences: u64,
    /// Microseconds since the epoch.
    time: u64,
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
        members: Vec<Box<dyn Process<'a> + 'a>>,
        comparisons: Vec<Comparison<'a>>,
        flips: Flips,
        sink: Sink<'a>,
    ) -> World<'a> {
        World {
            settings,
            shown: vec![None; members.len()],
            has_started: false,
            resumed_at: None,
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
            time: 0,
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
            if trace.may_wait() {
                self.sink.flush()?;
            }
            let next = match trace.read_for() {
                Ok(next) => next,
                Err(Problem::Malformed(text)) if self.settings.skips_malformed => {
                    self.tell(format!("warning: {text}"))?;
                    self.malformed += 1;
                    continue;
                }
                Err(problem) => return Err(skippable(problem)),
            };
            self.consequences = 0;
            let place = fmt::from_fn(|f| f.write_str(&trace.place()));
            let intact = next.as_ref().is_none_or(|(_, record)| record.is_intact());
            if intact && !std::mem::replace(&mut self.has_started, true) {
                self.start(next.as_ref(), &place)?;
            }
            let Some((index, mut record)) = next else {
                return Ok(());
            };
            if intact {
                if let Some(start) = self.resumed_at.filter(|start| record.time < *start) {
                    record = Record::new(record.ordinal, start + record.time, record.frame);
                }
                self.fire_until(record.time, &place)?;
                self.time = self.time.max(record.time);
            }
            let record = self.members[index].fired(record);
            self.handle(index, record, &place)?;
            self.from_trace += 1;
            self.deliver()?;
        }
        Ok(())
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
        let (mut ended, mut sent, mut written) = (0, 0, self.sink.taken);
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
        self.members.len() > 1 || self.settings.timers == TimersBy::Auto
    }

    /// Runs `on start` in all processes, before the first intact input.
    fn start(&mut self, first: Option<&(usize, Record)>, place: Place) -> Result<(), Failed> {
        for index in 0..self.members.len() {
            let own = first.filter(|(of, _)| *of == index);
            let time = first.map_or(0, |(_, record)| record.time);
            if !jsonl::starts(self.members[index].whose().program)
                || index == 0 && self.resumed_at.is_some()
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
                self.time = self.time.max(start.time);
                self.handle(index, start, place)?;
            }
        }
        self.deliver()
    }

    /// Fires the timers that are due by a time, the earliest first, if that is for the run to do.
    fn fire_until(&mut self, until: u64, place: Place) -> Result<(), Failed> {
        while self.settings.timers == TimersBy::Auto && !self.is_over() {
            let running = self.members.iter_mut().enumerate();
            let running = running.filter(|(index, _)| !self.stopped[*index]);
            let due = running.filter_map(|(index, member)| {
                let (deadline, order) = member.timers().due(until)?;
                Some((deadline, index, order.to_vec()))
            });
            let Some((deadline, index, order)) = due.min() else {
                break;
            };
            self.members[index].timers().fired(&order);
            self.time = self.time.max(deadline);
            let place = format!("{place}: before it, at {}", self.time);
            self.handle(index, Record::new(0, self.time, order), &place)?;
            self.deliver()?;
        }
        Ok(())
    }

    /// Delivers messages until none is on its way.
    fn deliver(&mut self) -> Result<(), Failed> {
        while !self.is_over() {
            let Some(sent) = self.queue.pop_front() else {
                break;
            };
            let record = Record::new(0, self.time, sent.frame);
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
        if self.consequences > MAX_CONSEQUENCES {
            return Err(Failed::new(
                Code::Undecided,
                format!(
                    "{place}: stopped after {MAX_CONSEQUENCES} messages and timers that this input led \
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
            record = self.members[index].numbered(&record);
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
                if !self.sink.failure(|| Failure::of_refusal(refusal))? {
                    let code = refusal.code();
                    self.tell(format!("warning: {place}: refused {code}: {refusal}"))?;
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

    /// Writes messages; those to other processes are on their way.
    fn send(&mut self, index: usize, sent: Vec<Vec<u8>>, place: Place) -> Result<(), Failed> {
        for frame in sent {
            match self.sink.output(self.members[index].whose(), &frame) {
                Err(failed) if failed.code == Code::Trap => {
                    let text = format!("{place}: {}", failed.text);
                    return self.stop(index, Failed::new(Code::Trap, text));
                }
                written => written?,
            }
            if self.members.len() == 1 {
                continue;
            }
            let destination = Frame::parse(&frame).map(|frame| frame.destination);
            let mut addresses = self.members.iter().map(|member| member.whose().own);
            if let Some(to) = addresses.position(|own| destination == Ok(own)) {
                let place = place.to_string();
                let place = place.split(": ").next().unwrap_or(&place).to_owned();
                self.queue.push_back(Sent { to, frame, place });
            }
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

    /// Writes what changed in the states since the last time, if that was asked for.
    fn show_changes(&mut self) -> Result<(), Failed> {
        if self.settings.state != Some(StateForm::Changes) {
            return Ok(());
        }
        let several = self.members.len() > 1;
        for (index, member) in self.members.iter_mut().enumerate() {
            if self.stopped[index] {
                continue;
            }
            let state = member.state();
            let state = state.map_err(|failure| ended("reading the state", &failure))?;
            let before = self.shown[index].as_ref();
            if before != Some(&state) {
                let line = stats::changes(member.whose(), self.inputs, before, &state, several);
                self.sink.note(&line)?;
                self.shown[index] = Some(state);
            }
        }
        Ok(())
    }

    /// Prints the final states, failures and counts. Returns the highest exit code.
    pub(super) fn finish(mut self, ended: Result<(), Failed>, shows_counts: bool) -> Code {
        clear_progress();
        let broken = ended.is_err();
        let mut failures = Vec::from_iter(ended.err());
        if self.settings.state == Some(StateForm::Final) {
            failures.extend(self.show_states(broken).err());
        }
        if let Some(form) = self.settings.stats
            && !self.sink.is_closed()
        {
            failures.extend(self.show_stats(form).err());
        }
        // What was sent before a failure has been sent.
        match self
            .sink
            .finish(broken || self.stopped.contains(&true) && self.sink.may_accept())
        {
            // The runtime errors are now expected.
            Ok(true) => self.code = Code::Done,
            finished => failures.extend(finished.err()),
        }
        // If a file or pipe cut the run short, a flip that it never reached is not the user's mistake.
        if !self.sink.is_closed() && failures.iter().all(|failed| failed.code != Code::Io) {
            failures.extend(self.flips.unused(self.inputs).err());
        }
        // Each write to a full disk fails in the same way.
        failures.dedup();
        let code = failures
            .iter()
            .map(Failed::report)
            .fold(self.code, Code::max);
        if shows_counts && !self.sink.is_closed() {
            self.tally.notes().for_each(|it| say(format!("note: {it}")));
            say(self.summary());
        }
        code
    }

    fn show_states(&mut self, broken: bool) -> Result<(), Failed> {
        let several = self.members.len() > 1;
        let members = self.members.iter_mut().zip(&self.stopped);
        for (member, stopped) in members {
            match member.state() {
                Ok(state) => self
                    .sink
                    .note(&stats::state(member.whose(), &state, several)),
                // A process that has stopped says so already.
                Err(_) if broken || *stopped => Ok(()),
                Err(failure) => Err(ended(member.whose().own, &failure)),
            }?;
        }
        Ok(())
    }

    fn show_stats(&mut self, form: StatsForm) -> Result<(), Failed> {
        if form == StatsForm::Json {
            let line = stats::object(&mut self.members, self.inputs);
            return self.sink.note(&line);
        }
        let seconds = self.since.elapsed().as_secs_f64();
        say(stats::table(&mut self.members, self.inputs, seconds));
        Ok(())
    }

    /// The closing line of counts.
    fn summary(&mut self) -> String {
        let members = self.members.iter_mut();
        let did: Vec<_> = members.map(|member| member.counts().inputs).collect();
        let sum = |of: fn(&pasc_vm::process::Statistics) -> u64| did.iter().map(of).sum::<u64>();
        let malformed = match self.malformed {
            0 => String::new(),
            number => format!(", malformed {number}"),
        };
        let lost = match self.lost {
            0 => String::new(),
            number => format!(", lost {number}"),
        };
        let compared = match self.comparisons.is_empty() {
            true => String::new(),
            false => format!(", compared {}", self.tally.compared()),
        };
        format!(
            "handled {}, sent {}, unhandled {}, refused {}, failed {}{malformed}{lost}{compared}",
            sum(|did| did.handled),
            sum(|did| did.sent),
            sum(|did| did.unhandled),
            sum(|did| did.refused),
            sum(|did| did.failed)
        )
    }
}
