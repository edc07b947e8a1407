//! Judges what clients asked and were told: whether it is linearizable, and whether anything acknowledged was lost.

pub mod explain;
pub mod history;
pub mod linear;

use crate::config::Meaning;
use history::Done;
use linear::Verdict;
use pasc_vm::{Program, Value};
use std::collections::BTreeMap;

/// Operations by key.
pub(crate) fn by_key(history: &[Done]) -> BTreeMap<u32, Vec<&Done>> {
    let mut keys: BTreeMap<u32, Vec<&Done>> = BTreeMap::new();
    for done in history.iter().filter(|done| done.kind != Meaning::Other) {
        keys.entry(done.key).or_default().push(done);
    }
    keys
}

/// Why the histories of all keys cannot be, if one cannot; and why there is no verdict on one.
pub(crate) fn judge_histories(history: &[Done], steps: u64) -> (Option<String>, Option<String>) {
    let mut undecided = None;
    for (key, history) in by_key(history) {
        match linear::judge(&history, steps) {
            Verdict::Linearizable => {}
            Verdict::Undecided => {
                undecided = Some(format!(
                    "checking the history of key {key} takes more than `checks.steps`, {steps}"
                ));
            }
            Verdict::Not => {
                let picture = match explain::reduce(&history, steps) {
                    Some(small) => explain::picture(&small),
                    None => "  Finding the answer that is wrong takes more than `checks.steps`.\n"
                        .to_owned(),
                };
                let text = format!("the history of key {key} is not linearizable\n{picture}");
                return (Some(text), undecided);
            }
        }
    }
    (None, undecided)
}

/// [`lost`] for all keys.
pub(crate) fn lost_of_all(history: &[Done]) -> (u64, Option<String>) {
    let (mut count, mut found) = (0, None);
    for (key, history) in by_key(history) {
        let lost = lost(&history);
        count += lost.0;
        found = found.or_else(|| lost.1.map(|text| format!("key {key}: {text}")));
    }
    (count, found)
}

/// How many acknowledged appends or additions the last read of a key does not show, or shows twice; and a
/// sentence about the first.
pub fn lost(history: &[&Done]) -> (u64, Option<String>) {
    let reads = history
        .iter()
        .filter(|done| done.kind == Meaning::Read && done.answered.is_some());
    let Some(last) = reads.max_by_key(|done| (done.asked, done.answered)) else {
        return (0, None);
    };
    let before = |done: &&&Done| done.answered.is_some_and(|at| at < last.asked);
    let shown = last.result.as_deref().unwrap_or("");
    if history.iter().any(|done| done.kind == Meaning::Append) {
        let mut count = 0;
        let mut first = None;
        let values: Vec<&str> = shown.split(',').collect();
        for done in history.iter().filter(|done| done.kind == Meaning::Append) {
            let value = done.value.trim_end_matches(',');
            let times = values.iter().filter(|shown| **shown == value).count();
            let is_answered = before(&done);
            let client = done.client + 1;
            let wrong = match times {
                0 if is_answered => {
                    format!("client {client} was told that {value} is appended, but it is lost")
                }
                0 | 1 => continue,
                _ => {
                    format!("client {client} appended {value} once, but it is there {times} times")
                }
            };
            count += 1;
            first.get_or_insert(wrong);
        }
        return (count, first);
    }
    let adds = || history.iter().filter(|done| done.kind == Meaning::Add);
    if adds().next().is_some()
        && !history
            .iter()
            .any(|done| done.kind == Meaning::Write || done.kind == Meaning::Cas)
    {
        let number = |text: &str| text.parse::<i64>().unwrap_or(0);
        let least: i64 = adds().filter(before).map(|done| number(&done.value)).sum();
        let asked = adds().filter(|done| done.asked <= last.answered.unwrap_or(u64::MAX));
        let most: i64 = asked.map(|done| number(&done.value)).sum();
        let shown = number(shown);
        if shown < least || shown > most {
            let lost = least.saturating_sub(shown).max(1).unsigned_abs();
            return (
                lost,
                Some(format!(
                    "the sum is {shown}, but clients were told that {least} is added, and asked for {most}"
                )),
            );
        }
    }
    (0, None)
}

/// The variables of a state, one a line.
pub(crate) fn state_lines(program: &Program, state: &Value) -> String {
    let Value::Record(values) = state else {
        return String::new();
    };
    let fields = program.types.fields(program.state_record);
    let lines = fields.iter().zip(values).map(|(field, value)| {
        let shown = pasc_traces::literal::literal(&program.types, field.ty, value);
        format!("   | {} = {shown}\n", field.name)
    });
    lines.collect()
}
