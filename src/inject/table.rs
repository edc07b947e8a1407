//! Reports of campaigns as a table for a terminal.

use super::replay_command;
use crate::cli::inject::InjectArgs;
use pasc_console::exit::Code;
use pasc_inject::{Outcome, Report, grouped};
use std::ops::RangeInclusive;

/// How many silent corruptions are listed on a terminal.
const LISTED: usize = 3;

/// How often each report has each outcome, and what the outcomes mean.
pub(crate) fn table(reports: &[Report]) -> String {
    let row = |name: &str, cell: &dyn Fn(&Report) -> String, meaning: &str| {
        let cells = reports.iter().map(cell);
        let names = std::iter::once(name.to_owned());
        names.chain(cells).chain([meaning.to_owned()]).collect()
    };
    let mut rows = vec![row("", &|report| report.mode.clone(), "")];
    for outcome in Outcome::ALL.iter().filter(|outcome| !outcome.is_part()) {
        let number = |report: &Report| grouped(report.counts.of(*outcome));
        rows.push(row(outcome.name(), &number, outcome.text()));
    }
    rows.push(row("total", &|report| grouped(report.injected), ""));
    aligned(&rows, 1..=reports.len())
}

/// Rows of equal length with their columns aligned: numbers to the right, others to the left.
pub(crate) fn aligned(rows: &[Vec<String>], numbers: RangeInclusive<usize>) -> String {
    let columns = rows.first().map_or(0, Vec::len);
    let width = |column: usize| rows.iter().map(|row| row[column].len()).max().unwrap_or(0);
    let widths: Vec<usize> = (0..columns).map(width).collect();
    let line = |row: &Vec<String>| {
        let cells = row.iter().zip(&widths).enumerate();
        let cells = cells.map(|(column, (cell, width))| match numbers.contains(&column) {
            true => format!("{cell:>width$}"),
            false => format!("{cell:width$}"),
        });
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned()
    };
    rows.iter().map(line).collect::<Vec<_>>().join("\n")
}

/// Some silent corruptions of a report, with the command that repeats each.
pub(crate) fn silent(report: &Report, args: &InjectArgs) -> Vec<String> {
    let mut lines = Vec::new();
    for shown in report.sdc_list.iter().take(LISTED) {
        let line = match shown.line {
            0 => String::new(),
            line => format!(", line {line}"),
        };
        lines.push(format!(
            "silent corruption in mode {}: input {}{line}\n  {}",
            report.mode,
            shown.input,
            replay_command(args, report, &shown.fault)
        ));
    }
    let more = report.sdc_list.len().saturating_sub(LISTED);
    if more > 0 {
        lines.push(format!("{more} more are listed by `--html` and `--json`"));
    }
    lines
}

/// The last lines for people: what the campaign showed.
pub(crate) fn verdict(report: &Report) -> Vec<String> {
    let mut lines = vec![format!("{} ({})", report.verdict(), report.mode)];
    for gap in report.gaps() {
        let mode = &report.mode;
        lines.push(format!(
            "warning: the campaign in mode {mode} is incomplete: {gap}"
        ));
    }
    lines
}

/// The exit code of campaigns. An incomplete one is undecided, whatever it found.
pub(crate) fn ended(reports: &[Report]) -> Code {
    let of_one = |report: &Report| match report.gaps().is_empty() {
        false => Code::Undecided,
        true if report.counts.sdc > 0 => Code::Found,
        true => Code::Done,
    };
    reports.iter().map(of_one).max().unwrap_or(Code::Done)
}

#[cfg(test)]
mod tests {
    use super::*;
    use pasc_inject::Counts;
    use std::collections::BTreeMap;

    fn report(missed: u64, stranger: Option<&str>, sdc: u64) -> Report {
        Report {
            format: pasc_inject::FORMAT,
            level: "machine".to_owned(),
            mode: "hardened".to_owned(),
            program: "a.pasc".to_owned(),
            inputs: 1,
            exhaustive: true,
            without: None,
            samples: None,
            only: Vec::new(),
            growing: false,
            happening: pasc_inject::Happening::Once,
            part: String::new(),
            weighted: None,
            seed: 0,
            steps: 1,
            locations: 1,
            injected: 9,
            performed: 9,
            unreachable: 0,
            unreachable_by_place: BTreeMap::new(),
            missed,
            counts: Counts {
                sdc,
                ..Counts::default()
            },
            by_line: BTreeMap::new(),
            by_place: BTreeMap::new(),
            by_site: BTreeMap::new(),
            by_bit: BTreeMap::new(),
            by_place_bit: BTreeMap::new(),
            sdc_list: Vec::new(),
            strangers: stranger.into_iter().map(str::to_owned).collect(),
        }
    }

    #[test]
    fn an_incomplete_campaign_is_undecided() {
        let stranger = Some("[u64] after read");
        for (reports, code) in [
            (vec![report(0, None, 0)], Code::Done),
            (vec![report(0, None, 1)], Code::Found),
            (vec![report(1, None, 0)], Code::Undecided),
            (vec![report(0, stranger, 0)], Code::Undecided),
            (
                vec![report(0, stranger, 1), report(0, None, 0)],
                Code::Undecided,
            ),
        ] {
            assert_eq!(ended(&reports), code, "{reports:?}");
        }
    }
}
