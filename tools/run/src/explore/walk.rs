//! One long trace, made with what a search has learnt.
//!
//! It begins with the best sequence of the search. After that, each message is the one among several candidates whose path the
//! trace has taken least often. Paths that build up the state count less than those that leave it alone or tear it down.

use super::memory::Memory;
use super::search::Explorer;
use super::trial::{Input, Message};
use crate::trace::smaller::leaves;
use crate::trace::writer::Writer;
use pasc_console::exit::{Code, Failed};
use pasc_job::read::Form;
use pasc_traces::{MAX_TIME, Record, jsonl};
use pasc_vm::Value;
use pasc_vm::timer::start_input;
use std::collections::{BTreeMap, VecDeque};
use std::path::Path;

/// The candidates for each of the first `CAREFUL_RECORDS` records, and for the later ones.
const CANDIDATES: [usize; 2] = [48, 3];
const CAREFUL_RECORDS: u64 = 1000;
/// A pause ends early after so many timers.
const MAX_FIRINGS: u32 = 8;

/// An endless series of records.
pub struct Walk<'p> {
    explorer: Explorer<'p>,
    every_us: u64,
    planned: VecDeque<Input>,
    memory: Memory<'p>,
    /// How often each path was taken, with weights.
    taken: BTreeMap<u64, u64>,
    /// The last path, if it was chosen, and whether it changes the state.
    chosen: Option<(u64, bool)>,
    /// The last number of each sender.
    numbers: BTreeMap<String, u64>,
    ordinal: u64,
    /// The time of the next message, and how many timers may fire before it.
    pause: (u64, u32),
}

impl<'p> Walk<'p> {
    /// `every_us` is the average time between two messages.
    pub fn new(mut explorer: Explorer<'p>, every_us: u64) -> Self {
        let program = &explorer.trial.subject.program;
        explorer.trial.restore(&explorer.initial);
        Walk {
            planned: explorer
                .best_inputs(|it| !matches!(it, Input::Send(it) if is_extreme(&it.value)))
                .unwrap_or_else(|| Vec::from_iter(jsonl::starts(program).then_some(Input::Start)))
                .into(),
            ordinal: jsonl::first_ordinal(program) - u64::from(jsonl::starts(program)),
            explorer,
            every_us,
            memory: Memory::default(),
            taken: BTreeMap::new(),
            chosen: None,
            numbers: BTreeMap::new(),
            pause: (0, 0),
        }
    }

    /// Writes a trace of so many records.
    pub fn write(self, count: u64, output: &Path) -> Result<Code, Failed> {
        let mut writer = Writer::create(output, self.explorer.trial.subject.whose(), Form::Jsonl)?;
        for record in self.take(count as usize) {
            writer.write(&record)?;
            if writer.is_closed() {
                return Ok(Code::Done);
            }
        }
        writer.finish_and_report(output)
    }

    fn best_message(&mut self) -> Option<Message> {
        let [most, least] = CANDIDATES;
        let wanted = if self.ordinal < CAREFUL_RECORDS {
            most
        } else {
            least
        };
        let mut candidates = Vec::new();
        while candidates.len() < wanted
            || candidates.len() < most && candidates.iter().all(|(is_poor, _, _)| *is_poor)
        {
            let message = self.explorer.inputs.message(&self.memory);
            let effect = self.explorer.trial.preview(&message);
            candidates.push((
                effect.stop.is_some() || is_extreme(&message.value),
                effect,
                message,
            ));
        }
        let (_, effect, message) = candidates
            .into_iter()
            .min_by_key(|it| (it.0, self.taken.get(&it.1.path).copied()))?;
        self.chosen = Some((effect.path, effect.would_change));
        Some(message)
    }

    fn plan(&mut self) -> Option<Input> {
        let message = self.best_message()?;
        let Explorer {
            inputs,
            trial,
            pauses,
            ..
        } = &mut self.explorer;
        let micros = match *pauses && inputs.chance(5) {
            true => inputs.pause(trial),
            false => inputs
                .random
                .below(self.every_us.saturating_mul(2).saturating_add(1)),
        };
        self.pause = (trial.time.saturating_add(micros).min(MAX_TIME), MAX_FIRINGS);
        Some(Input::Send(message))
    }

    fn deliver(&mut self, input: &Input, frame: &[u8]) {
        let trial = &mut self.explorer.trial;
        let effect = trial.deliver(frame);
        let (chosen, size) = (self.chosen.take(), self.memory.state_size());
        let changes = chosen.is_none_or(|it| it.1);
        if changes || self.explorer.inputs.chance(15) {
            self.memory
                .note_step(&trial.subject.program.types, input, &effect);
        }
        self.memory.note_state(trial);
        if let Some((path, _)) = chosen {
            *self.taken.entry(path).or_default() += match changes {
                true if self.memory.state_size() < size => 16,
                true => 1,
                false => 4,
            };
        }
    }
}

/// Whether it has a number that would make most later sums overflow.
fn is_extreme(message: &Value) -> bool {
    let mut found = BTreeMap::new();
    leaves(message, &mut found);
    found
        .keys()
        .any(|it| matches!(it, Value::Int(it) if it.unsigned_abs() > i64::MAX as u64 - (1 << 32)))
}

impl Iterator for Walk<'_> {
    type Item = Record;

    fn next(&mut self) -> Option<Record> {
        // A run fires the timers itself, so they get no lines.
        let (end, firings) = std::mem::take(&mut self.pause);
        for _ in 0..firings {
            let Some(order) = self.explorer.trial.next_timer(end) else {
                self.explorer.trial.time = end;
                break;
            };
            let chosen = self.chosen.take();
            self.deliver(&Input::Advance(0), &order);
            self.chosen = chosen;
        }
        let input = self.planned.pop_front().or_else(|| self.plan())?;
        let frame = match &input {
            Input::Start => start_input().to_vec(),
            Input::Send(message) => {
                let number = self.numbers.entry(message.from.clone()).or_default();
                *number += 1;
                self.explorer.trial.frame(message, *number).ok()?
            }
            Input::Advance(micros) => {
                self.pause = (self.explorer.trial.time + micros, u32::MAX);
                return self.next();
            }
        };
        self.deliver(&input, &frame);
        self.ordinal += 1;
        Some(Record::new(
            self.ordinal - 1,
            self.explorer.trial.time,
            frame,
        ))
    }
}
