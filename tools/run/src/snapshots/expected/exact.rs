//! Compares a run with a file that `--accept` has written.
//!
//! Both are a series of steps: each input with its effects, which are outputs, an error or a refusal, and then the final state. A run
//! passes if the same inputs have the same effects. How an input is written does not count, because the program's types decide that.
//!
//! While the lines are equal, only the present step is in memory. From the first difference on, both sides are kept.

use super::failure::Failure;
use super::format::readable_line;
use super::report::{self, Difference};
use super::source::Source;
use crate::snapshots::difference::Style;
use pasc_traces::{Problem, Whose, json, jsonl};
use serde_json::Value as Json;
use std::collections::HashMap;

/// How much longer than the file a run can get before its further lines are dropped.
const MAX_EXTRA_BYTES: usize = 64 << 20;

/// What a step starts with.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Kind {
    /// A record of the trace.
    Input,
    /// An input that the run has made: the start, a timer, or a message from one of its processes. It is left out if it has no effects.
    #[default]
    Event,
    State,
}

impl Kind {
    /// The key by which its lines are known.
    pub fn key(self) -> &'static str {
        match self {
            Kind::Input => "input",
            Kind::Event => "event",
            Kind::State => "state",
        }
    }

    pub(super) fn of(line: &Json) -> Option<Kind> {
        let mut inputs = [Kind::Input, Kind::Event].into_iter();
        let input = inputs.find(|kind| line[kind.key()].is_object());
        input.or(line[Kind::State.key()].is_string().then_some(Kind::State))
    }
}

/// Where an input comes from.
#[derive(Clone, Default)]
pub struct Cause {
    /// For people, such as `trace.jsonl:517`.
    pub place: String,
    /// For `--explain`, such as `517`.
    pub(crate) selector: String,
}

#[derive(Clone, Default)]
pub(super) struct Step {
    pub(super) kind: Kind,
    /// The line of the input; the state has none.
    pub(super) input: String,
    pub(super) effects: Vec<String>,
    /// Known only for the steps of the file.
    pub(super) first_line: u64,
    /// Known only for the steps of the run.
    pub(super) cause: Cause,
}

pub enum Verdict {
    Same,
    /// The trace has changed, but not what the program does.
    OtherInputs,
    Differs(Difference),
}

pub struct Exact<'p> {
    source: Source,
    processes: Vec<Whose<'p>>,
    /// Both sides, from the last step in which they have agreed.
    expected: Vec<Step>,
    got: Vec<Step>,
    has_diverged: bool,
    /// How often the rest of the file expects each failure.
    failures: HashMap<String, usize>,
    /// How many more bytes of the run are kept; `None` once some were dropped.
    room_bytes: Option<usize>,
}

impl<'p> Exact<'p> {
    pub(crate) fn new(source: Source, processes: Vec<Whose<'p>>) -> Exact<'p> {
        Exact {
            source,
            processes,
            expected: Vec::new(),
            got: vec![Step::default()],
            has_diverged: false,
            failures: HashMap::new(),
            room_bytes: Some(MAX_EXTRA_BYTES),
        }
    }

    /// Takes the line of the next input.
    pub(crate) fn input(&mut self, kind: Kind, line: &str, cause: Cause) -> Result<(), Problem> {
        if let Some(input) = self.compare(line)? {
            self.begin(Step {
                kind,
                input,
                cause,
                ..Step::default()
            });
        }
        Ok(())
    }

    pub fn output(&mut self, line: &str) -> Result<(), Problem> {
        let line = self.compare(line)?;
        self.got
            .last_mut()
            .into_iter()
            .zip(line)
            .for_each(|(step, line)| step.effects.push(line));
        Ok(())
    }

    /// Returns whether the file has this failure anywhere.
    pub(crate) fn failure(&mut self, failure: &Failure) -> Result<bool, Problem> {
        let line = failure.line();
        self.output(&line)?;
        let left = self.failures.get_mut(&line).filter(|left| **left > 0);
        Ok(left.map(|left| *left -= 1).is_some() || !self.has_diverged)
    }

    /// Takes a line of the final state.
    pub fn state(&mut self, line: &str) -> Result<(), Problem> {
        if let Some(line) = self.compare(line)? {
            if self.got.last().is_none_or(|step| step.kind != Kind::State) {
                self.begin(Step {
                    kind: Kind::State,
                    ..Step::default()
                });
            }
            self.got
                .last_mut()
                .into_iter()
                .for_each(|step| step.effects.push(line.clone()));
        }
        Ok(())
    }

    /// Of a run that was cut off, nothing further is expected.
    pub fn finish(mut self, is_cut_off: bool, style: Style) -> Result<Verdict, Problem> {
        if !self.has_diverged {
            if is_cut_off || self.source.peek()?.is_none() {
                return Ok(Verdict::Same);
            }
            self.diverge()?;
        }
        let is_whole = self.room_bytes.is_some();
        if is_whole && have_same_effects(&self.expected, &self.got) {
            return Ok(Verdict::OtherInputs);
        }
        let mut difference = report::of(&self.expected, &self.got, is_whole && !is_cut_off, style);
        if !is_whole {
            difference.lines +=
                "the run is much longer than the file, so only its start was compared\n";
        }
        Ok(Verdict::Differs(difference))
    }

    fn begin(&mut self, mut step: Step) {
        if !self.has_diverged {
            step.first_line = self.source.line();
            self.got.clear();
        }
        self.got.push(step);
    }

    /// Compares a line of the run with the next one of the file. Returns the text to keep, if there is room.
    fn compare(&mut self, line: &str) -> Result<Option<String>, Problem> {
        if !self.has_diverged && self.source.skip(line)? {
            return Ok(Some(line.to_owned()));
        }
        if self.room_bytes.is_none() {
            return Ok(None);
        }
        // Without any expected line, the spelling does not matter.
        let has_no_rival = matches!(&self.expected[..], [only] if only.input.is_empty() && only.effects.is_empty());
        let parsed = (!has_no_rival).then(|| json::parse(line).ok()).flatten();
        let line = parsed.map_or_else(|| line.to_owned(), |line| text_of(&line));
        if !self.has_diverged {
            let next = self.source.peek()?.cloned();
            if next.is_some_and(|next| self.completed(next) == line) {
                self.source.next()?;
                return Ok(Some(line));
            }
            self.diverge()?;
        }
        self.room_bytes = self
            .room_bytes
            .and_then(|room| room.checked_sub(line.len()));
        Ok(self.room_bytes.map(|_| line))
    }

    /// Reads the rest of the file.
    fn diverge(&mut self) -> Result<(), Problem> {
        self.has_diverged = true;
        self.expected = self.got.clone();
        while let Some(object) = self.source.next()? {
            let kind = Kind::of(&object);
            let is_failure = Failure::is_in(&object);
            let line = self.completed(object);
            self.room_bytes = self.room_bytes.map(|room| room + line.len());
            if is_failure {
                *self.failures.entry(line.clone()).or_default() += 1;
            }
            let is_in_state = self
                .expected
                .last()
                .is_some_and(|step| step.kind == Kind::State);
            if let Some(kind) = kind.filter(|kind| *kind != Kind::State || !is_in_state) {
                self.expected.push(Step {
                    kind,
                    first_line: self.source.line(),
                    ..Step::default()
                });
            }
            match (self.expected.last_mut(), kind) {
                (Some(step), Some(Kind::Input | Kind::Event)) => step.input = line,
                (Some(step), _) => step.effects.push(line),
                (None, _) => {}
            }
        }
        Ok(())
    }

    /// The text of a line of the file. An input gets the defaults of the fields that its message has gained since.
    fn completed(&self, mut line: Json) -> String {
        if let Some(input) = line
            .get_mut(Kind::Input.key())
            .filter(|input| input["body"].is_object())
        {
            let receiver = self.processes.iter().find(|whose| input["to"] == whose.own);
            if let Some(whose) = receiver.or(self.processes.first())
                && let Some(body) = jsonl::complete_body(whose.program, input)
                && let Ok(body) = json::parse(&body)
            {
                input["body"] = body;
                let text = readable_line(whose.program, &text_of(&line));
                return json::parse(&text).map_or(text, |line| text_of(&line));
            }
        }
        text_of(&line)
    }
}

/// While the trace keeps its length, its records are known by their position, and otherwise by their text.
fn have_same_effects(expected: &[Step], got: &[Step]) -> bool {
    let records = |steps: &[Step]| steps.iter().filter(|step| step.kind == Kind::Input).count();
    let is_by_position = records(expected) == records(got);
    let effects = |steps| {
        let mut position = 0;
        <[Step]>::iter(steps).filter_map(move |step| {
            position += usize::from(is_by_position && step.kind == Kind::Input);
            let text = (!is_by_position || step.kind != Kind::Input).then_some(&step.input);
            (!step.effects.is_empty()).then_some((position, text, &step.effects))
        })
    };
    effects(expected).eq(effects(got))
}

/// A value in one line, with the spaces that a run writes.
fn text_of(value: &Json) -> String {
    let mut text = String::new();
    push(value, &mut text);
    text
}

fn push(value: &Json, out: &mut String) {
    match value {
        Json::Array(elements) => {
            out.push('[');
            for (index, element) in elements.iter().enumerate() {
                *out += if index > 0 { ", " } else { "" };
                push(element, out);
            }
            out.push(']');
        }
        Json::Object(members) => {
            out.push('{');
            for (index, (key, member)) in members.iter().enumerate() {
                *out += if index > 0 { ", " } else { "" };
                json::quote(key, out);
                *out += ": ";
                push(member, out);
            }
            out.push('}');
        }
        Json::String(text) => json::quote(text, out),
        _ => *out += &value.to_string(),
    }
}
