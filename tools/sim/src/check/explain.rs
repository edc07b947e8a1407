//! Why a history is not linearizable: the few operations that show it, and a picture of them.

use super::history::Done;
use super::linear::{Verdict, judge_within};
use crate::config::Meaning;
use std::fmt::Write;

/// The operations that are enough to see that a history is not linearizable: up to the first answer that no
/// order explains, without the reads that do not matter. Nothing if that takes more steps than these.
pub fn reduce(history: &[&Done], steps: u64) -> Option<Vec<Done>> {
    let mut left = steps;
    let mut fails =
        |of: &[Done]| judge_within(&of.iter().collect::<Vec<_>>(), &mut left) == Verdict::Not;
    let mut ends: Vec<u64> = history.iter().filter_map(|done| done.answered).collect();
    ends.sort_unstable();
    let first = ends.partition_point(|end| !fails(&until(history, *end)));
    let end = *ends.get(first)?;
    let mut kept = until(history, end);
    let mut index = 0;
    while index < kept.len() {
        if kept[index].kind == Meaning::Read && kept[index].answered != Some(end) {
            let read = kept.remove(index);
            if fails(&kept) {
                continue;
            }
            kept.insert(index, read);
        }
        index += 1;
    }
    Some(kept)
}

/// A history as it was known at a time.
fn until(history: &[&Done], end: u64) -> Vec<Done> {
    let asked = history.iter().filter(|done| done.asked <= end);
    let known = asked.map(|done| match done.answered {
        Some(at) if at > end => Done {
            answered: None,
            result: None,
            ..(*done).clone()
        },
        _ => (*done).clone(),
    });
    known.collect()
}

/// Columns of a picture, and the most operations in it.
const COLUMNS: usize = 60;
const MOST_ROWS: usize = 16;

/// A picture: a line for each operation, from its request to its answer.
pub fn picture(history: &[Done]) -> String {
    let mut all: Vec<&Done> = history.iter().collect();
    all.sort_by_key(|done| done.answered.unwrap_or(u64::MAX));
    let left_out = all.len().saturating_sub(MOST_ROWS);
    let mut shown = all.split_off(left_out);
    shown.sort_by_key(|done| done.asked);
    let from = shown.iter().map(|done| done.asked).min().unwrap_or(0);
    let to = shown.iter().filter_map(|done| done.answered).max();
    let to = to.unwrap_or(from + 1);
    let column = |time: u64| {
        ((time - from) as u128 * (COLUMNS as u128 - 1) / (to - from).max(1) as u128) as usize
    };
    let mut out = String::new();
    if left_out > 0 {
        let s = if left_out == 1 { "" } else { "s" };
        // Writing to a String cannot fail.
        let _ = writeln!(out, "  ({left_out} earlier operation{s} not shown)");
    }
    for done in &shown {
        let start = column(done.asked.min(to));
        let stop = done.answered.map_or(COLUMNS - 1, |at| column(at.min(to)));
        let bar: String = (0..COLUMNS)
            .map(|at| match at {
                _ if at == start => '[',
                _ if at == stop && done.answered.is_some() => ']',
                _ if at > start && at <= stop => '-',
                _ => ' ',
            })
            .collect();
        let (client, text, told) = (done.client + 1, done.text(), done.told());
        let _ = writeln!(out, "  client {client:<3} |{bar}| {text} -> {told}");
    }
    let (from, to) = (from as f64 / 1e6, to as f64 / 1e6);
    let _ = writeln!(out, "  from {from:.6} s to {to:.6} s");
    let last = shown.iter().filter(|done| done.answered.is_some());
    if let Some(last) = last.max_by_key(|done| done.answered) {
        let (client, text, told) = (last.client + 1, last.text(), last.told());
        let _ = writeln!(
            out,
            "  No order of these operations explains the last answer: client {client}, {text} -> {told}"
        );
    }
    out
}
