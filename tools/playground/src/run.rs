//! Runs a program on a trace as `pasc run` does, and flips a bit of its state on the way.

use crate::inputs;
use crate::state::{Variable, variables};
use crate::testing::debug_lines;
use pasc_host::config::ModeName;
use pasc_job::run::machine::{Outcome, Process};
use pasc_job::run::replay::{Halt, Replay};
use pasc_traces::{Whose, jsonl};
use pasc_vm::Program;
use pasc_vm::extension::observer::{self, Values};
use pasc_vm::process::{Failure, Location};
use serde::{Deserialize, Serialize};

/// More output than this would make the page slow.
const MAX_LINES: usize = 5_000;
const MAX_BYTES: usize = 1 << 20;

#[derive(Deserialize)]
pub(crate) struct Settings {
    trace: String,
    /// If this is set, `trace` is CSV.
    csv: Option<inputs::Csv>,
    mode: Protection,
    /// After how many inputs the bit flips. A run without a flip reports its state there.
    after: usize,
    flip: Option<Flip>,
}

#[derive(Deserialize, PartialEq)]
#[serde(rename_all = "lowercase")]
enum Protection {
    Plain,
    Trap,
    Repair,
}

#[derive(Deserialize, Clone, Copy)]
struct Flip {
    copy: usize,
    word: usize,
    bit: u32,
}

#[derive(Serialize, Default)]
pub(crate) struct Report {
    inputs: usize,
    /// The inputs, as lines of a trace.
    trace: Vec<String>,
    notes: Vec<String>,
    lines: Vec<Line>,
    state: Vec<Variable>,
    #[serde(skip)]
    bytes: usize,
    #[serde(skip)]
    checks_invariants: bool,
    /// As in `pasc run`, the first error ends the run.
    #[serde(skip)]
    has_failed: bool,
    #[serde(skip)]
    is_ending: bool,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Line {
    /// The input that caused it. The start is 0, and the final scrub follows the last input.
    input: usize,
    /// Whether it follows from `on end`.
    is_report: bool,
    kind: Kind,
    text: String,
}

#[derive(Serialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    Output,
    Unhandled,
    Error,
    Debug,
    Invariant,
    Repair,
    Trap,
}

impl Settings {
    /// The error is a sentence.
    pub(crate) fn run(&self, program: &Program, own: &str) -> Result<Report, String> {
        let whose = Whose { program, own };
        let mode = match self.mode {
            Protection::Plain => ModeName::Plain,
            Protection::Trap | Protection::Repair => ModeName::Hardened,
        };
        let plan = inputs::plan(whose, self.csv.as_ref(), &self.trace)?;
        let lines = inputs::lines(&plan, &self.trace).map_err(|problem| problem.to_string())?;
        let feed = inputs::feed(&plan).map_err(|problem| problem.to_string())?;
        let options = &plan.subjects[0].options;
        let mut host = Process::start(mode, whose, options).map_err(|it| it.to_string())?;
        if self.mode == Protection::Repair {
            host.vm.enable_repair();
        }
        let mut report = Report {
            inputs: lines.len(),
            trace: lines,
            // A check reads the state, so it would find a flipped bit earlier than a server does.
            checks_invariants: self.flip.is_none(),
            ..Report::default()
        };
        let mut replay = Replay::new(&plan, feed);
        let mut input = 0;
        match self.replay(&mut replay, &mut host, &mut report, &mut input) {
            Ok(()) if report.is_full() => {
                return Err(format!(
                    "input {input}: too much output for this page; use `pasc run`"
                ));
            }
            Ok(()) => report.scrub(&mut host),
            Err(Halt::Stopped(_, failure)) => report.add(input, Kind::Trap, failure.to_string()),
            Err(Halt::Trace(problem)) => return Err(problem.to_string()),
            Err(Halt::Other(failed)) => return Err(failed.text.to_string()),
        }
        report.notes = replay
            .schedule
            .feed
            .remarks()
            .lines
            .iter()
            .map(ToString::to_string)
            .collect();
        Ok(report)
    }

    /// `input` counts the records. Timers, messages to `self` and `on end` belong to the record before them.
    fn replay(
        &self,
        replay: &mut Replay,
        host: &mut Process,
        report: &mut Report,
        input: &mut usize,
    ) -> Result<(), Halt> {
        let stopped = |failure| Halt::Stopped(String::new(), failure);
        let mut flips_after = Some(self.after.min(report.inputs));
        while !report.is_full() && !report.has_failed {
            let has_ended = replay.advance()?.is_none();
            if let Some(doubt) = replay.doubts.first() {
                report.add(*input, Kind::Error, doubt.text().to_string());
                break;
            }
            let schedule = &replay.schedule;
            if has_ended || schedule.input.is_record || schedule.is_ending() {
                report.check_invariants(*input, host).map_err(stopped)?;
                if flips_after.take_if(|after| after == input).is_some() {
                    self.intervene(host, report).map_err(stopped)?;
                }
            }
            if has_ended {
                break;
            }
            *input = schedule.counts.records as usize;
            report.is_ending = schedule.is_ending();
            report.handle(*input, host, replay)?;
            report.is_ending = false;
        }
        Ok(())
    }

    fn intervene(&self, host: &mut Process, report: &mut Report) -> Result<(), Failure> {
        match self.flip {
            Some(Flip { copy, word, bit }) => {
                // A plain process has only one copy.
                let copy = copy % host.vm.copies().len();
                host.vm.flip(Location::State { copy, word }, bit);
            }
            None => report.state = variables(host.whose.program, &mut *host.vm)?,
        }
        Ok(())
    }
}

impl Report {
    fn is_full(&self) -> bool {
        self.lines.len() > MAX_LINES || self.bytes > MAX_BYTES
    }

    fn add(&mut self, input: usize, kind: Kind, text: String) {
        self.bytes += text.len();
        self.has_failed |= matches!(kind, Kind::Error);
        self.lines.push(Line {
            input,
            is_report: self.is_ending,
            kind,
            text,
        });
    }

    fn handle(
        &mut self,
        input: usize,
        host: &mut Process,
        replay: &mut Replay,
    ) -> Result<(), Halt> {
        let (outcome, observed) = observer::collect(|| replay.run(host));
        self.add_repairs(input, host);
        self.add_debug(input, observed.values);
        match outcome? {
            Outcome::Done(frames) => {
                if let Some(code) = host.vm.caught_limit() {
                    self.add(
                        input,
                        Kind::Error,
                        format!("an `attempt` skipped its work, because {code}"),
                    );
                }
                for frame in frames {
                    let line = jsonl::output_line(host.whose, &frame, false);
                    self.add(input, Kind::Output, line.trim_end().to_owned());
                }
            }
            Outcome::Unhandled => self.add(input, Kind::Unhandled, "no handler matches".to_owned()),
            Outcome::Refused(why) => self.add(input, Kind::Error, format!("refused: {why}")),
            Outcome::Failed(error) => self.add(input, Kind::Error, error.to_string()),
        }
        Ok(())
    }

    fn add_debug(&mut self, input: usize, values: Values) {
        for line in debug_lines(values) {
            self.add(input, Kind::Debug, line);
        }
    }

    /// Reports only the first violation, because the state usually stays broken.
    fn check_invariants(&mut self, input: usize, host: &mut Process) -> Result<(), Failure> {
        if !self.checks_invariants {
            return Ok(());
        }
        let (violation, observed) = observer::collect(|| host.violation());
        self.add_debug(input, observed.values);
        let text = match violation {
            Ok(None) => return Ok(()),
            Ok(Some(text)) => text,
            Err(Failure::Error(error)) => format!("an invariant fails with {error}"),
            Err(failure) => return Err(failure),
        };
        self.add(input, Kind::Invariant, pasc_traces::brief(&text));
        self.checks_invariants = false;
        Ok(())
    }

    /// Finds damage that no handler has read, as a node does in the background.
    fn scrub(&mut self, host: &mut Process) {
        match host.vm.scrub(0..usize::MAX) {
            Ok(()) => self.add_repairs(self.inputs + 1, host),
            Err(failure) => self.add(self.inputs + 1, Kind::Trap, failure.to_string()),
        }
    }

    fn add_repairs(&mut self, input: usize, host: &mut Process) {
        for damage in host.vm.take_damage() {
            let Some(copy) = damage.copy else { continue };
            let place = match damage.in_checksum {
                true => "a checksum".to_owned(),
                false => format!("word {}, bit {}", damage.word, damage.bit),
            };
            let text = format!("repaired copy {}, {place}", ['A', 'B'][copy]);
            self.add(input, Kind::Repair, text);
        }
    }
}
