//! States and counts as they are written: JSON lines among the results, or a table for people.

use crate::describe::doubts::Tally;
use pasc_console::report::count;
use pasc_traces::{Whose, json, numbers};
use pasc_vm::Value;
use pasc_vm::process::Statistics;
use pasc_vm::program::HandlerKind;
use serde_json::{Map, json};
use std::collections::BTreeMap;
use std::fmt::Write;

/// What a process has done so far.
pub(super) struct Counts<'a> {
    pub(super) whose: Whose<'a>,
    pub(super) inputs: Statistics,
    /// How often each handler ran.
    pub(super) ran: &'a [u64],
    pub(super) commits: u64,
    pub(super) state_words: usize,
}

/// The line with the whole state of a process; `several` says whether it names the process.
pub(super) fn state(whose: Whose, state: &Value, several: bool, style: json::Style) -> String {
    let program = whose.program;
    let mut line = start(whose, several);
    line.push_str("\"state\": ");
    json::write_as(
        style,
        &program.types,
        program.state_record,
        state,
        &mut line,
    );
    line + "}\n"
}

/// The line with the variables that are not as before. Of a map or set, it has only the entries that were written or removed.
pub(super) fn changes(
    whose: Whose,
    input: u64,
    before: Option<&Value>,
    state: &Value,
    several: bool,
    style: json::Style,
) -> String {
    let types = &whose.program.types;
    let mut sections = ["changes", "written", "removed"].map(|name| (name, Vec::new()));
    for (index, field) in types.fields(whose.program.state_record).iter().enumerate() {
        let [old, new] = [before, Some(state)].map(|state| match state {
            Some(Value::Record(values)) => values.get(index),
            _ => None,
        });
        let parts = match (old, new) {
            _ if old == new => continue,
            (Some(Value::Map(old)), Some(Value::Map(new))) => {
                let [written, removed] = difference(old, new, |(key, _)| key);
                [None, written.map(Value::Map), removed.map(Value::Map)]
            }
            (Some(Value::Set(old)), Some(Value::Set(new))) => {
                let [written, removed] = difference(old, new, |element| element);
                [None, written.map(Value::Set), removed.map(Value::Set)]
            }
            _ => [new.cloned(), None, None],
        };
        for ((_, members), part) in sections.iter_mut().zip(parts) {
            let Some(value) = part else { continue };
            let mut member = String::new();
            json::quote(&field.name, &mut member);
            member.push_str(": ");
            json::write_as(style, types, field.ty, &value, &mut member);
            members.push(member);
        }
    }
    let mut line = start(whose, several);
    line.push_str("\"input\": ");
    numbers::append_int(input.cast_signed(), &mut line);
    for (name, members) in sections {
        if name == "changes" || !members.is_empty() {
            line.extend([", \"", name, "\": {", &members.join(", "), "}"]);
        }
    }
    line + "}\n"
}

/// The entries that are new or different, and those whose keys are gone; `None` where there are none.
fn difference<T: Clone + PartialEq>(
    old: &[T],
    new: &[T],
    key: impl Fn(&T) -> &Value,
) -> [Option<Vec<T>>; 2] {
    let same_start = old
        .iter()
        .zip(new)
        .take_while(|(old, new)| old == new)
        .count();
    let (old, new) = (&old[same_start..], &new[same_start..]);
    let ends = old.iter().rev().zip(new.iter().rev());
    let same_end = ends.take_while(|(old, new)| old == new).count();
    let (old, new) = (&old[..old.len() - same_end], &new[..new.len() - same_end]);
    let mut left = BTreeMap::from_iter(old.iter().map(|entry| (key(entry), entry)));
    let written = Vec::from_iter(
        new.iter()
            .filter(|entry| left.remove(key(entry)) != Some(entry))
            .cloned(),
    );
    let removed = left.into_values().cloned().collect();
    [written, removed].map(|entries| Some(entries).filter(|it| !it.is_empty()))
}

fn start(whose: Whose, several: bool) -> String {
    let mut line = "{".to_owned();
    if several {
        line.push_str("\"process\": ");
        json::quote(whose.own, &mut line);
        line.push_str(", ");
    }
    line
}

/// What each handler did and how large the states are, for people.
pub(super) fn table(processes: &[Counts], inputs: u64, seconds: f64) -> String {
    let rate = inputs as f64 / seconds.max(1e-9);
    let counted = count(inputs as usize, "input");
    let mut text = format!("{counted} in {seconds:.3} s, {rate:.0} per second");
    for counts in processes {
        let _ = write!(text, "\n{}", counts.whose.own);
        let totals = totals(counts).map(|(name, number)| (name.to_owned(), number));
        for (name, number) in handlers(counts).chain(totals) {
            let _ = write!(text, "\n  {name:<30} {number:>12}");
        }
    }
    text
}

/// The same as a line of JSON.
pub(super) fn object(processes: &[Counts], inputs: u64, doubts: &Tally) -> String {
    let mut objects = Vec::new();
    for counts in processes {
        let mut by_title = Map::new();
        for (title, ran) in handlers(counts) {
            // Several handlers of one message count together.
            let sum = by_title.entry(title).or_insert(0.into());
            *sum = (sum.as_u64().unwrap_or(0) + ran).into();
        }
        let mut object = json!({"process": counts.whose.own, "handlers": by_title});
        for (name, number) in totals(counts) {
            object[name.replace(' ', "_")] = number.into();
        }
        objects.push(object);
    }
    let mut stats = json!({"stats": {"inputs": inputs, "processes": objects}});
    for (cause, count) in doubts.counts() {
        stats["stats"]["doubts"][cause.name()] = count.into();
    }
    numbers::to_text(stats) + "\n"
}

/// The titles of the handlers that ran, and how often they did.
fn handlers(counts: &Counts) -> impl Iterator<Item = (String, u64)> {
    let all = counts.whose.program.handlers.iter().zip(counts.ran);
    all.filter(|(_, ran)| **ran > 0).map(|(handler, ran)| {
        let title = match handler.kind {
            HandlerKind::Timer(_) => format!("on timer {}", handler.name),
            HandlerKind::Start => "on start".to_owned(),
            HandlerKind::Upgrade => "on upgrade".to_owned(),
            _ => format!("on {}", handler.name),
        };
        (title, *ran)
    })
}

fn totals(counts: &Counts) -> [(&'static str, u64); 6] {
    [
        ("sent", counts.inputs.sent),
        ("unhandled", counts.inputs.unhandled),
        ("refused", counts.inputs.refused),
        ("failed", counts.inputs.failed),
        ("commits", counts.commits),
        ("words of state", counts.state_words as u64),
    ]
}
