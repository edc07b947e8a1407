//! The data of the map that has a row for each place, and a cell for each of its bits.

use super::labels::PLACES;
use super::tables::mix;
use crate::framework::numbers::share;
use crate::framework::outcome::{Counts, Sparse};
use crate::report::Report;
use minijinja::{Value, context};
use std::collections::{BTreeMap, BTreeSet};

/// The heading of the places that [`PLACES`] does not list, which are those of the processor level.
const PROCESSOR: &str = "Processor and memory";

/// The shares of faults with an effect, and of silent faults, at which a cell gets darker.
const EFFECT_SHADES: [f64; 5] = [0.0, 0.01, 0.1, 0.5, 0.9];
const SILENT_SHADES: [f64; 4] = [0.0, 0.01, 0.1, 0.5];

/// A heading, and the places under it.
type Group<'n> = (&'n str, Vec<&'n str>);

/// Sorts described places under their headings.
pub(super) fn groups<'n>(places: impl Iterator<Item = &'n String>) -> Vec<Group<'n>> {
    let mut rest = BTreeSet::from_iter(places.map(String::as_str));
    let mut groups: Vec<Group> = Vec::new();
    for (heading, labels) in PLACES {
        let present = labels.iter().filter_map(|(place, _)| rest.take(place));
        groups.push((heading, present.collect()));
    }
    groups.push((PROCESSOR, Vec::from_iter(rest)));
    groups.retain(|(_, places)| !places.is_empty());
    groups
}

/// The map of one report. It is as wide as the widest place, in whole bytes.
pub(super) fn map(report: &Report, groups: &[Group]) -> Value {
    let highest_bit = report.by_bit.keys().next_back().copied().unwrap_or(63);
    let width = (u32::from(highest_bit) + 1).next_multiple_of(8);
    let mut total = Counts::default();
    for counts in report.by_place.values() {
        total.merge(counts);
    }
    let all_bits = report.by_bit.iter().map(|(bit, n)| (*bit, Sparse(*n)));
    let place = |name: &&str| {
        let counts = report.by_place.get(*name).copied().unwrap_or_default();
        let bits = report.by_place_bit.get(*name).map(cells);
        context! { name => *name, mix => mix(&counts), bits }
    };
    let groups = groups.iter().map(|(heading, names)| {
        context! { heading => *heading, places => Value::from_iter(names.iter().map(place)) }
    });
    context! {
        width,
        ticks => Value::from_iter((0..width).step_by(16)),
        all => context! { name => "all places", mix => mix(&total), bits => cells(&all_bits.collect()) },
        groups => Value::from_iter(groups),
    }
}

/// The cells of a place. Neighbouring bits with equal counts share a cell.
fn cells(bits: &BTreeMap<u8, Sparse>) -> Value {
    let bits = Vec::from_iter(bits);
    let runs = bits.chunk_by(|a, b| a.0 + 1 == *b.0 && a.1 == b.1);
    let cells = runs.map(|run| {
        let ((first, Sparse(counts)), (last, _)) = (run[0], run[run.len() - 1]);
        context! { first, last, shade => shade(counts), mix => mix(counts) }
    });
    cells.collect()
}

/// The CSS class of a cell: `s1` to `s4` if any fault was silent, otherwise `e0` to `e5`.
fn shade(counts: &Counts) -> String {
    let level = |part: u64, shades: &[f64]| {
        let share = share(part, counts.total());
        shades.partition_point(|from| share > 0.0 && share >= *from)
    };
    match counts.sdc {
        0 => format!("e{}", level(counts.with_effect().total(), &EFFECT_SHADES)),
        silent => format!("s{}", level(silent, &SILENT_SHADES)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_sorted_under_their_headings() {
        let names = ["bytecode", "call stack", "rax", "registers"].map(String::from);
        let expected = [
            ("Running handler", vec!["registers", "call stack"]),
            ("Program", vec!["bytecode"]),
            (PROCESSOR, vec!["rax"]),
        ];
        assert_eq!(groups(names.iter()), expected);
    }

    #[test]
    fn silent_corruption_shows_before_any_other_effect() {
        let counts = |masked, trapped, sdc| Counts {
            masked,
            trapped,
            sdc,
            ..Counts::default()
        };
        let shades = [
            (1, 0, 0),
            (999, 1, 0),
            (90, 10, 0),
            (0, 9, 0),
            (0, 999, 1),
            (0, 1, 1),
        ];
        let shades = shades.map(|(masked, trapped, sdc)| shade(&counts(masked, trapped, sdc)));
        assert_eq!(shades, ["e0", "e1", "e3", "e5", "s1", "s4"]);
    }
}
