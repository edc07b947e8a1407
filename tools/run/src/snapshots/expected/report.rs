//! Shows how a run differs from an exact file: input by input, and then the final state.
//!
//! The inputs are aligned first, and effects are compared only under one input. So equal outputs of different inputs never get mixed up.

use super::exact::{Kind, Step};
use crate::snapshots::align::{Hunk, align};
use crate::snapshots::difference::{MAX_SHOWN, Style, between_in};
use pasc_traces::json;
use std::fmt::Write;

#[derive(Default)]
pub struct Difference {
    /// Each ends with a newline.
    pub lines: String,
    /// How `--explain` names the first input whose effects differ.
    pub(crate) first_input: Option<String>,
    /// How `--changes` names the first part of the state that differs.
    pub(crate) first_path: Option<String>,
}

/// The same input in the file and in the run, if both have it.
type Pair<'s> = (Option<&'s Step>, Option<&'s Step>);

/// `has_ended` tells whether the run is complete.
pub(super) fn of(expected: &[Step], got: &[Step], has_ended: bool, style: Style) -> Difference {
    let (expected_states, expected): (Vec<_>, Vec<_>) =
        expected.iter().partition(|step| step.kind == Kind::State);
    let (got_states, got): (Vec<_>, Vec<_>) = got.iter().partition(|step| step.kind == Kind::State);
    let mut pairs = pairs(&expected, &got);
    while !has_ended && pairs.pop_if(|(_, got)| got.is_none()).is_some() {}
    let mut difference = Difference::default();
    let next_line = difference.add_inputs(&pairs, style);
    if has_ended {
        difference.add_state(&expected_states, &got_states, next_line, style);
    }
    difference
}

fn pairs<'s>(expected: &[&'s Step], got: &[&'s Step]) -> Vec<Pair<'s>> {
    let [old, new] =
        [expected, got].map(|steps| Vec::from_iter(steps.iter().map(|step| step.input.as_str())));
    let end = Hunk {
        old: old.len()..old.len(),
        new: new.len()..new.len(),
    };
    let mut pairs = Vec::new();
    let mut next = (0, 0);
    // Within a hunk, inputs are taken to have been edited in place.
    for hunk in align(&old, &new).into_iter().chain([end]) {
        let old = &expected[next.0..hunk.old.end];
        let new = &got[next.1..hunk.new.end];
        pairs.extend(
            (0..old.len().max(new.len()))
                .map(|index| (old.get(index).copied(), new.get(index).copied())),
        );
        next = (hunk.old.end, hunk.new.end);
    }
    pairs
}

fn effects(step: Option<&Step>) -> &[String] {
    step.map_or(&[], |step| &step.effects)
}

impl Difference {
    /// Returns the number of the line after them.
    fn add_inputs(&mut self, pairs: &[Pair], style: Style) -> usize {
        let mut shown = 0;
        let mut left_out = 0;
        // The line of the file where the next input stands, or would stand.
        let mut number = 2;
        for &(expected, got) in pairs {
            let first = expected.map_or(number, |step| step.first_line.max(1) as usize);
            number = first + expected.or(got).map_or(0, |step| 1 + step.effects.len());
            let has_same_input = expected.map(|step| &step.input) == got.map(|step| &step.input);
            if effects(expected) != effects(got) {
                self.first_input = self
                    .first_input
                    .take()
                    .or_else(|| Some(got?.cause.selector.clone()));
            } else if has_same_input {
                continue;
            }
            if shown >= MAX_SHOWN && style.is_full != Some(true) {
                left_out += 1;
                continue;
            }
            let [old, new] = [expected, got].map(|step| {
                let input = step.filter(|_| !has_same_input).map(|step| &step.input);
                Vec::from_iter(input.into_iter().chain(effects(step)).map(String::as_str))
            });
            let lines = between_in(style, &old, &new, first + usize::from(has_same_input))
                .unwrap_or_default();
            shown += 1 + lines.lines().count();
            // Writing to a String cannot fail.
            let _ = match got {
                Some(got) if has_same_input => {
                    writeln!(self.lines, "{}: {}", got.cause.place, style.fit(&got.input))
                }
                Some(got) if expected.is_some() => {
                    writeln!(self.lines, "{}: a changed input", got.cause.place)
                }
                Some(got) if got.kind == Kind::Input => {
                    writeln!(self.lines, "{}: a new input", got.cause.place)
                }
                Some(got) => writeln!(
                    self.lines,
                    "{}: only the run has this event",
                    got.cause.place
                ),
                None => writeln!(self.lines, "only the file has this:"),
            };
            self.lines += &lines;
        }
        if left_out > 0 {
            let noun = if left_out == 1 { "input" } else { "inputs" };
            let _ = writeln!(self.lines, "… and {left_out} more {noun}{}", style.advice());
        }
        number
    }

    fn add_state(&mut self, expected: &[&Step], got: &[&Step], next_line: usize, style: Style) {
        let [old, new] = [expected, got].map(|steps| {
            Vec::from_iter(
                steps
                    .iter()
                    .flat_map(|step| &step.effects)
                    .map(String::as_str),
            )
        });
        let first = expected
            .first()
            .map_or(next_line, |step| step.first_line as usize);
        let Some(lines) = between_in(style.without_context(), &old, &new, first) else {
            return;
        };
        let [sorted_old, sorted_new] = [&old, &new].map(|lines| {
            let mut sorted = lines.clone();
            sorted.sort_unstable();
            sorted
        });
        self.lines += if sorted_old == sorted_new {
            "the final state has its entries in another order, which a loop over them would see:\n"
        } else {
            "the final state:\n"
        };
        self.lines += &lines;
        let hunks = align(&old, &new);
        let mut changed = hunks
            .iter()
            .flat_map(|hunk| new[hunk.new.clone()].iter().chain(&old[hunk.old.clone()]));
        self.first_path = changed.find_map(|line| path_of(line));
    }
}

/// The path in a line of the state.
fn path_of(line: &str) -> Option<String> {
    let line = json::parse(line).ok()?;
    let path = line[Kind::State.key()].as_str()?;
    Some(match line["process"].as_str() {
        Some(process) => format!("{process}/{path}"),
        None => path.to_owned(),
    })
}
