//! `pasc trace shrink`: the smallest part of a trace that fails as the whole does.
//!
//! The failure is the first runtime error, trap or violated invariant. Records are left out, large
//! parts first and then smaller ones, as long as the same failure still comes; in the end none can be
//! left out alone (delta debugging, Zeller and Hildebrandt, 2002). Then the values in the messages that
//! are left become smaller in the same way, until no single one can.

use super::smaller::{self, Body};
use super::writer::Writer;
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Progress;
use pasc_console::report::{count, say};
use pasc_job::describe::plan::Plan;
use pasc_job::read::feed::{Feed, Records};
use pasc_job::run::machine::Outcome;
use pasc_job::run::machine::Process;
use pasc_job::run::replay::{Halt, Kept, Replay};
use pasc_job::run::start_machines;
use pasc_job::schedule::limits;
use pasc_traces::{Record, jsonl, shown};
use pasc_vm::Value;
use pasc_vm::frame::Frame;
use pasc_vm::process::Failure;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::Path;

/// The most timers and messages in a row. A timer that sets itself again can fill any gap between two records.
const MAX_INPUTS_PER_RECORD: u64 = 1_000_000;

/// Describes a failure, as far as it has to stay the same.
type Signature = String;

/// Like [`Shrinker`], for any run whose records all go to its first process.
pub struct Reduction<'a> {
    pub plan: &'a Plan,
    pub attempts: u64,
    /// Whether invariants are checked after every input, and not only at the end.
    pub checks_each_input: bool,
}

impl Reduction<'_> {
    pub fn shrink(&self, output: &Path) -> Result<Code, Failed> {
        let whose = self.plan.subjects[0].whose();
        let mut reader = Records::open(&self.plan.reading, whose)?;
        let mut kept = Kept::default();
        while let Some([record, _]) = reader.read_judged(&self.plan.policy)? {
            kept.push(record, reader.feed())?;
        }
        let mut records = kept.records;
        let whole = records.len();
        let Some((signature, end)) = self.run(&records, None)? else {
            let text = "the trace runs without failure, so there is nothing to shrink";
            return Err(Failed::usage(text));
        };
        records.truncate(end);
        let mut search = Search {
            reduction: self,
            signature: &signature,
            records,
            runs: 1,
            progress: Progress::of("run"),
        };
        let is_minimal = search.remove_records()? && search.shrink_values()?;
        let (mut records, runs) = (search.records, count(search.runs as usize, "run"));
        drop(search.progress);
        let renumbered = renumbered(&records, jsonl::first_ordinal(whose.program));
        if self.run(&renumbered, Some(&signature))?.is_some() {
            records = renumbered;
        }

        let mut writer = Writer::create(output, whose, reader.form())?;
        records.iter().try_for_each(|record| writer.write(record))?;
        writer.finish()?;
        let (name, left) = (shown(output, "stdout"), count(records.len(), "record"));
        say(format!(
            "{name}: {left} of {whole}, after {runs}: {signature}"
        ));
        if self.plan.reading.is_foreign() {
            let program = &self.plan.subjects[0].name;
            say(format!(
                "note: this is a trace in pasc's own format; run it with `pasc run {program} --trace {name}`"
            ));
        }
        if is_minimal {
            return Ok(Code::Done);
        }
        let text = format!(
            "stopped after {runs}; a trace with fewer records or smaller values may exist, so try a larger \
             `--attempts`"
        );
        Err(Failed::new(Code::Undecided, text))
    }

    /// Runs records up to the wanted failure, or any if none is wanted. Returns it with the number of records that
    /// led to it.
    fn run(
        &self,
        records: &[Record],
        wanted: Option<&Signature>,
    ) -> Result<Option<(Signature, usize)>, Failed> {
        let mut machines = start_machines(self.plan, None)?;
        let mut replay = Replay::new(self.plan, Feed::of_records(&self.plan.reading, records)?);
        let is_wanted = |found: &Signature| wanted.is_none_or(|wanted| wanted == found);
        let mut last_record = 0;
        loop {
            let machine = match replay.advance() {
                Ok(Some(process)) => &mut machines[process],
                Ok(None) => break,
                Err(halt) if wanted.is_none() => return Err(halt.into()),
                Err(_) => return Ok(None),
            };
            let found = match replay.run(machine) {
                Ok(Outcome::Failed(error)) => Some(signature(Failure::Error(error))),
                Ok(_) if self.checks_each_input => violation(machine),
                Ok(_) => None,
                Err(Halt::Stopped(_, failure)) => Some(signature(failure)),
                Err(halt) => return Err(halt.into()),
            };
            let schedule = &replay.schedule;
            if let Some(found) = found.filter(is_wanted) {
                return Ok(Some((found, schedule.records_needed() as usize)));
            } else if schedule.input.is_record {
                last_record = schedule.counts.inputs;
            } else if schedule.counts.inputs - last_record > MAX_INPUTS_PER_RECORD {
                return Ok(None);
            }
        }
        let mut at_end = machines
            .iter_mut()
            .enumerate()
            .filter_map(|(process, machine)| {
                let limits = limits::grown(self.plan, process, machine);
                machine.vm.set_limits(&limits);
                violation(machine)
            });
        Ok(at_end.find(is_wanted).map(|found| (found, records.len())))
    }
}

fn violation<'p>(machine: &mut Process<'p>) -> Option<Signature> {
    match machine.violated_invariant() {
        Ok(name) => Some(format!("the invariant \"{}\" is violated", name?)),
        Err(failure) => Some(signature(failure)),
    }
}

fn signature(failure: Failure) -> Signature {
    match failure {
        Failure::Error(error) => format!("runtime error {} at {}", error.code.code(), error.place),
        failure => failure.to_string(),
    }
}

/// The search for one failure. Its stages return false if the attempts ran out.
struct Search<'a> {
    reduction: &'a Reduction<'a>,
    signature: &'a Signature,
    /// The smallest failing trace so far.
    records: Vec<Record>,
    runs: u64,
    progress: Progress,
}

/// The result of trying all smaller values for one place.
enum Found {
    Smaller,
    Nothing,
    OutOfAttempts,
}

impl Search<'_> {
    fn has_attempts(&self) -> bool {
        self.runs < self.reduction.attempts
    }

    /// Keeps a candidate, up to its failure, if it fails in the same way. Returns whether it does.
    fn attempt(&mut self, mut candidate: Vec<Record>) -> Result<bool, Failed> {
        self.runs += 1;
        self.progress.step();
        let Some((_, end)) = self.reduction.run(&candidate, Some(self.signature))? else {
            return Ok(false);
        };
        candidate.truncate(end);
        self.records = candidate;
        Ok(true)
    }

    fn remove_records(&mut self) -> Result<bool, Failed> {
        let mut size = self.records.len().div_ceil(2);
        while !self.records.is_empty() && self.has_attempts() {
            let mut has_removed = false;
            // From the end, so that earlier positions stay valid.
            let mut to = self.records.len();
            while to > 0 && self.has_attempts() {
                let from = to.saturating_sub(size);
                has_removed |=
                    self.attempt([&self.records[..from], &self.records[to..]].concat())?;
                to = from.min(self.records.len());
            }
            size = match has_removed {
                true => size.min(self.records.len()).max(1),
                false if size == 1 => return Ok(self.has_attempts()),
                false => size.div_ceil(2),
            };
        }
        Ok(self.records.is_empty())
    }

    fn shrink_values(&mut self) -> Result<bool, Failed> {
        loop {
            let before = self.records.clone();
            let is_complete = self.shrink_shared_values()? && self.shrink_single_values()?;
            if !is_complete || self.records == before {
                return Ok(is_complete);
            }
        }
    }

    /// Shrinks values that occur in several places, such as the number that two messages agree on.
    fn shrink_shared_values(&mut self) -> Result<bool, Failed> {
        let program = &self.reduction.plan.subjects[0].program;
        let mut last = None;
        loop {
            let mut leaves = BTreeMap::new();
            let bodies = self.records.iter().filter_map(|it| Body::of(program, it));
            bodies.for_each(|body| smaller::leaves(&body.value, &mut leaves));
            let mut shared = leaves.into_iter().filter(|(_, count)| *count > 1);
            let Some((leaf, _)) = shared.find(|(leaf, _)| last.as_ref() < Some(leaf)) else {
                return Ok(true);
            };
            let found = self.try_smaller(&leaf, |records, to| {
                let replace = |record| match Body::of(program, record) {
                    Some(body) => body.with(&smaller::replaced(&body.value, &leaf, to)),
                    None => Some(record.clone()),
                };
                records.iter().map(replace).collect()
            })?;
            match found {
                Found::Smaller => {}
                Found::Nothing => last = Some(leaf),
                Found::OutOfAttempts => return Ok(false),
            }
        }
    }

    fn shrink_single_values(&mut self) -> Result<bool, Failed> {
        let mut index = 0;
        while let Some(record) = self.records.get(index).cloned() {
            let found = match Body::of(&self.reduction.plan.subjects[0].program, &record) {
                None => Found::Nothing,
                Some(body) => self.try_smaller(&body.value, |records, value| {
                    let mut changed = records.to_vec();
                    changed[index] = body.with(value)?;
                    Some(changed)
                })?,
            };
            match found {
                Found::Smaller => {}
                Found::Nothing => index += 1,
                Found::OutOfAttempts => return Ok(false),
            }
        }
        Ok(true)
    }

    /// Keeps the first smaller value that still fails. `substitute` puts a value into the records.
    fn try_smaller(
        &mut self,
        value: &Value,
        substitute: impl Fn(&[Record], &Value) -> Option<Vec<Record>>,
    ) -> Result<Found, Failed> {
        let mut found = Ok(Found::Nothing);
        let _ = smaller::smaller(value, &mut |value| {
            found = match substitute(&self.records, &value) {
                None => return ControlFlow::Continue(()),
                Some(_) if !self.has_attempts() => Ok(Found::OutOfAttempts),
                Some(candidate) => match self.attempt(candidate) {
                    Ok(false) => return ControlFlow::Continue(()),
                    result => result.map(|_| Found::Smaller),
                },
            };
            ControlFlow::Break(())
        });
        found
    }
}

/// The records with consecutive ordinals and numbers, where they are intact.
fn renumbered(records: &[Record], first: u64) -> Vec<Record> {
    let mut numbers: BTreeMap<String, u64> = BTreeMap::new();
    let renumber = |(ordinal, record): (u64, &Record)| {
        if !record.is_intact() {
            return record.clone();
        }
        let mut bytes = record.frame.clone();
        if let Ok(frame) = Frame::parse(&record.frame) {
            let number = numbers.entry(frame.sender.to_owned()).or_default();
            *number += 1;
            bytes = smaller::rebuilt(&frame, *number, frame.body).unwrap_or(bytes);
        }
        Record::new(ordinal, record.time, bytes)
    };
    (first..).zip(records).map(renumber).collect()
}
