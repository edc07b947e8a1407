//! The data of the tables that have a row for each source line, site or bit, and a cell for each report.

use super::labels::STEPS;
use crate::framework::outcome::{Counts, Outcome};
use crate::report::Report;
use crate::setup::workload::Workload;
use minijinja::value::Serde;
use minijinja::{Value, context};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// So many consecutive lines without faults, or more, are folded into one row.
const FOLDED: usize = 5;

/// Picks one table of a report.
type Table<K> = fn(&Report) -> &BTreeMap<K, Counts>;

/// The totals of some faults, and a part for each outcome that occurred.
pub(super) fn mix(counts: &Counts) -> Value {
    let occurred = Outcome::ALL.iter().filter(|o| counts.of(**o) > 0);
    let parts = occurred.map(|outcome| {
        context! { label => outcome.label(), name => outcome.name(), count => counts.of(*outcome) }
    });
    context! {
        total => counts.total(),
        effective => counts.with_effect().total(),
        sdc => counts.sdc,
        parts => Value::from_iter(parts),
    }
}

/// A row for each key that the table has in any report.
pub(super) fn rows<K: Ord + Serialize>(reports: &[Report], table: Table<K>) -> Value {
    let keys = reports.iter().flat_map(|report| table(report).keys());
    let keys = BTreeSet::from_iter(keys).into_iter();
    keys.map(|key| row(reports, table, key)).collect()
}

/// A row for each step, in the order in which the machine takes them.
pub(super) fn steps(reports: &[Report]) -> Value {
    let table: Table<String> = |report| &report.by_site;
    let keys = reports.iter().flat_map(|report| table(report).keys());
    let position = |key: &str| STEPS.iter().position(|(step, _)| *step == key);
    let keys = BTreeSet::from_iter(keys.map(|key| (position(key), key))).into_iter();
    keys.map(|(_, key)| row(reports, table, key)).collect()
}

fn row<K: Ord + Serialize>(reports: &[Report], table: Table<K>, key: &K) -> Value {
    let cell = |report| mix(table(report).get(key).unwrap_or(&Counts::default()));
    context! { key => Serde(key), cells => Value::from_iter(reports.iter().map(cell)) }
}

/// The rows of the source listing, from line 0 on. A folded row has only `first` and `last`.
pub(super) fn lines(workload: &Workload, reports: &[Report]) -> Vec<Value> {
    let table: Table<u32> = |report| &report.by_line;
    let has_faults = |line: u32| {
        let mut counts = reports.iter().filter_map(|report| table(report).get(&line));
        counts.any(|counts| counts.total() > 0)
    };
    let lines: Vec<(u32, &str)> = (1..).zip(workload.source().1.lines()).collect();
    let label = |line: u32| {
        workload
            .module_line(line)
            .unwrap_or_else(|| line.to_string())
    };
    let mut rows = vec![row(reports, table, &0)];
    for run in lines.chunk_by(|a, b| !has_faults(a.0) && !has_faults(b.0)) {
        if run.len() >= FOLDED {
            rows.push(context! { first => label(run[0].0), last => label(run[run.len() - 1].0) });
            continue;
        }
        for (line, text) in run {
            rows.push(
                context! { text => *text, label => label(*line), ..row(reports, table, line) },
            );
        }
    }
    rows
}

/// How dark the background of a number is, from 0 to 6: one less for each power of ten below `most`.
pub(super) fn heat(number: u64, most: u64) -> u32 {
    if number == 0 {
        return 0;
    }
    let decades_below = most.max(1).ilog10().saturating_sub(number.ilog10());
    6_u32.saturating_sub(decades_below).max(1)
}

#[cfg(test)]
mod tests {
    use super::heat;

    #[test]
    fn heat_falls_by_one_with_each_power_of_ten() {
        let numbers = [0, 1, 9_999, 10_000, 1_000_000, 100_000_000, 999_999_999];
        assert_eq!(numbers.map(|n| heat(n, 999_999_999)), [0, 1, 1, 2, 4, 6, 6]);
        assert_eq!(heat(1, 1), 6);
    }
}
