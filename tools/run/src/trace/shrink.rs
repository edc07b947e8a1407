//! `pasc trace shrink`: the smallest part of a trace that fails as the whole does.
//!
//! The failure is the first runtime error, trap or violated invariant. Records are left out, large
//! parts first and then smaller ones, as long as the same failure still comes; in the end none can be
//! left out alone (delta debugging, Zeller and Hildebrandt, 2002). Then the values in the messages that
//! are left become smaller in the same way, until no single one can.

use super::smaller::{self, Body};
use super::writer::Writer;
use crate::process::{Process, Subject, TimersBy};
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Progress;
use pasc_console::report::{count, say};
use pasc_host::config::ModeName;
use pasc_host::trace::{Outcome, start_before};
use pasc_traces::{Reader, Record, jsonl, shown};
use pasc_vm::Value;
use pasc_vm::frame::Frame;
use pasc_vm::process::Failure;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::Path;

/// The most timers that fire in one run.
const MAX_FIRINGS: usize = 1_000_000;

/// Describes a failure, as far as it has to stay the same.
type Signature = String;

/// Shrinks the traces of one program.
pub struct Shrinker<'a> {
    /// The program and its options.
    pub subject: &'a Subject,
    /// The mode of the process.
    pub mode: ModeName,
    /// When timers fire.
    pub timers: TimersBy,
    /// The most runs.
    pub attempts: u64,
}

impl Shrinker<'_> {
    /// Writes the smallest trace that it finds.
    pub fn shrink(&self, trace: &Path, output: &Path) -> Result<Code, Failed> {
        let whose = self.subject.whose();
        let mut reader = Reader::open(trace, whose)?.kept_in_memory();
        let mut records = Vec::new();
        while let Some(record) = reader.read()? {
            records.push(record);
        }
        let whole = records.len();
        let Some((signature, end)) = self.run(&records, None)? else {
            let text = "the trace runs without failure, so there is nothing to shrink";
            return Err(Failed::usage(text));
        };
        records.truncate(end);
        let mut search = Search {
            shrinker: self,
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
        let mut process = self.subject.start(self.mode)?;
        let is_wanted = |found: &Signature| wanted.is_none_or(|wanted| wanted == found);
        let first = records.iter().find(|record| record.is_intact());
        let start = start_before(first).filter(|_| jsonl::starts(&self.subject.program));
        let start = start.iter().map(|start| (0, start));
        let mut firings = 0;
        for (end, record) in start.chain((1..).zip(records)) {
            while self.timers == TimersBy::Auto
                && record.is_intact()
                && let Some((deadline, order)) = process.timers().due(record.time)
            {
                firings += 1;
                let firing = Record::new(0, deadline, order.to_vec());
                if let Some(found) = self.step(process.as_mut(), firing).filter(is_wanted) {
                    return Ok(Some((found, end)));
                }
                if firings > MAX_FIRINGS {
                    return Ok(None);
                }
            }
            let record = process.fired(record.clone());
            if let Some(found) = self.step(process.as_mut(), record).filter(is_wanted) {
                return Ok(Some((found, end)));
            }
        }
        Ok(None)
    }

    /// Handles one record, and returns the failure, if any.
    fn step<'p>(
        &self,
        process: &mut (dyn Process<'p> + 'p),
        mut record: Record,
    ) -> Option<Signature> {
        if self.timers == TimersBy::Auto {
            // A timer whose handler fails does not fire again.
            process.timers().fired(&record.frame);
            record = process.numbered(record);
        }
        let violated = process.handle(&record).and_then(|outcome| match outcome {
            Outcome::Failed(error) => Err(Failure::Error(error)),
            _ => process.violated_invariant(),
        });
        Some(match violated {
            Ok(name) => format!("the invariant \"{}\" is violated", name?),
            Err(Failure::Error(error)) => {
                format!("runtime error {} at {}", error.code.code(), error.place)
            }
            Err(failure) => failure.to_string(),
        })
    }
}

/// The search for one failure. Its stages return false if the attempts ran out.
struct Search<'a> {
    shrinker: &'a Shrinker<'a>,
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
        self.runs < self.shrinker.attempts
    }

    /// Keeps a candidate, up to its failure, if it fails in the same way. Returns whether it does.
    fn attempt(&mut self, mut candidate: Vec<Record>) -> Result<bool, Failed> {
        self.runs += 1;
        self.progress.step();
        let Some((_, end)) = self.shrinker.run(&candidate, Some(self.signature))? else {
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
        let program = &self.shrinker.subject.program;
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
            let found = match Body::of(&self.shrinker.subject.program, &record) {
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
