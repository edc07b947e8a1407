//! The results of `pasc sim`: for people, and as JSON.

use super::counts::Counts;
use pasc_console::report::{count_grouped, painted};
use pasc_sim::{Report, Violation};
use std::fmt::Write;
use std::time::Duration;

/// The last line of a run begins with one of these.
#[derive(Clone, Copy)]
pub(super) enum Verdict {
    Pass,
    Fail,
    Undecided,
}

impl Verdict {
    /// The verdict with a sentence after it.
    pub(super) fn line(self, text: &str) -> String {
        let (word, colour) = match self {
            Verdict::Pass => ("PASS", 32),
            Verdict::Fail => ("FAIL", 31),
            Verdict::Undecided => ("UNDECIDED", 33),
        };
        format!("{}  {text}", painted(word, colour))
    }
}

fn counts(report: &Report) -> Counts<'_> {
    Counts {
        faults: &report.faults,
        leader_changes: report.leader_changes,
        lost: report.lost,
    }
}

/// The report as JSON.
pub(super) fn json(report: &Report) -> String {
    // It holds numbers, texts and maps with texts as keys.
    serde_json::to_string_pretty(report).unwrap_or_default() + "\n"
}

/// What was found and counted, for people.
pub(super) fn text(report: &Report, took: Duration) -> String {
    let mut out = String::new();
    for found in &report.violations {
        out += &violation(found.seed, found.title, found.at, &found.text);
    }
    for (seed, why) in &report.undecided {
        // Writing to a String cannot fail.
        let _ = writeln!(out, "seed {seed}: undecided: {why}");
    }
    out += &counts(report).table();
    for (who, number) in &report.suspects {
        let label = format!("answers of {who} that the majority outvoted");
        let _ = writeln!(out, "  {label:<44} {number:>9}");
    }
    let seconds = took.as_secs_f64();
    let _ = write!(
        out,
        "  {} and {:.1} s of virtual time in {seconds:.1} s",
        count_grouped(report.messages, "message"),
        report.time as f64 / 1e6,
    );
    out
}

/// A failed check, with the lines that show it.
fn violation(seed: u64, title: &str, at: u64, text: &str) -> String {
    let at = at as f64 / 1e6;
    format!("seed {seed}: {title}, at {at:.6} s: {}\n", text.trim_end())
}

/// The failed checks of one run.
pub(super) fn violations(seed: u64, of: &[Violation]) -> String {
    let line = |of: &Violation| violation(seed, of.wrong.title(), of.at, &of.text);
    of.iter().map(line).collect()
}

/// The last line. After a failure `next` tells what to do about the seed.
pub(super) fn verdict(report: &Report, next: impl FnOnce(u64) -> String) -> String {
    let seeds = count_grouped(report.seeds, "seed");
    if let Some(first) = report.violations.first() {
        let (seed, title) = (first.seed, first.title);
        let which = match (report.seeds, report.violated) {
            (1, _) => format!("seed {seed}: {title}"),
            (_, 1) => format!("seed {seed}: {title}; {seeds} tried"),
            (_, failed) => format!("{failed} of {seeds}, first seed {seed}: {title}"),
        };
        return Verdict::Fail.line(&(which + &next(seed)));
    }
    if let Some((seed, why)) = report.undecided.first() {
        let undecided = report.undecided.len();
        let which = format!("{undecided} of {seeds}, first seed {seed}: {why}");
        return Verdict::Undecided.line(&which);
    }
    Verdict::Pass.line(&format!(
        "{seeds}, {}, {}: no violations",
        count_grouped(report.operations, "operation"),
        count_grouped(counts(report).injected_faults(), "injected fault")
    ))
}

/// The result of a run that is expected to end in a certain way.
pub(super) fn expected(expected: &str, found: Option<&Violation>) -> String {
    match found {
        None => "no violations, as expected".to_owned(),
        Some(found) => format!("{}, as expected (`{expected}`)", found.wrong.title()),
    }
}
