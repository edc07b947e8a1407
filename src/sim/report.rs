//! The results of `pasc sim`: for people, and as JSON.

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

/// What was counted in runs, in the order in which it is shown. The first ones are injected faults.
const COUNTS: &[(&str, &str)] = &[
    ("crashes", "node crashes"),
    ("partitions", "network partitions"),
    ("lost", "messages lost by the network"),
    ("duplicated", "messages delivered twice"),
    ("disk", "disk failures"),
    ("pauses", "paused nodes"),
    ("slow_disks", "slow disks"),
    ("hung_disks", "hung disks"),
    ("one_way", "lasting one-way partitions"),
    ("lost_disks", "lost disks"),
    ("power_cuts", "power cuts"),
    ("damaged_disks", "damaged disks"),
    ("restarts", "nodes stopped or killed"),
    ("interruptions", "crashes aimed between calls of a disk"),
    ("stale_files", "starts with a stale cluster file"),
    ("twins", "second processes with a member's id"),
    ("disk_errors", "disks with errors"),
    ("failed_calls", "- calls that failed"),
    ("full_disks", "full disks"),
    ("memory_shortages", "shortages of memory"),
    ("flips", "flipped bits"),
    ("commands", "commands of the operator"),
    ("switches", "- switches to another version"),
    ("refused_switches", "- versions that could not take over"),
    ("member_changes", "- members added or removed"),
    ("time_resets", "- resets of the time"),
    ("backups", "- backups"),
    ("dumps", "- dumps"),
    ("failed_commands", "- commands that refused or failed"),
    ("interrupted_commands", "- commands that were interrupted"),
    ("stale_disks", "stale disks"),
    ("restores", "restores from a backup"),
    ("clock_steps", "clock steps"),
    ("split", "splits of client bytes"),
    ("corrupt", "corrupted words of state"),
    ("asc", "faults inside processes"),
    ("asc_masked", "- masked: no effect"),
    ("asc_trapped", "- trapped: the process noticed and stopped"),
    ("asc_latent", "- latent: a difference that is found later"),
    ("asc_omitted", "- omitted: a message was not sent"),
    ("asc_crashed", "- crashed: the process crashed or hung"),
    ("asc_silent", "- silent: a wrong message was sent"),
    ("stopped", "nodes stopped by faults"),
    (
        "crashes_with_unsynced_records",
        "crashes before a record was synced",
    ),
    ("records_lost", "records lost in these crashes"),
    ("healed", "starts that replaced damaged files"),
    ("compactions", "compactions of a log"),
    ("refused", "damaged messages refused"),
    ("nowhere", "messages to unknown addresses"),
    ("letters", "letters read from reliable mailboxes"),
    ("full_mailboxes", "calls refused for a full mailbox"),
    ("errors", "runtime errors in handlers"),
    ("alarms", "alarms raised by processes"),
    ("diverged", "divergences reported by processes"),
    ("copies", "states copied from another process"),
    ("failed_copies", "attempts to copy a state that failed"),
    ("leader_changes", "leader changes"),
    (
        "lost_operations",
        "acknowledged operations lost or repeated",
    ),
    ("compared", "steps compared with the unoptimised build"),
    ("not_compared_fault", "- not compared: a fault was injected"),
    (
        "not_compared_layout",
        "- not compared: memory layout or extension",
    ),
    (
        "not_compared_limit",
        "- not compared: that build reached a limit",
    ),
];
/// The first count that is a consequence, and not an injected fault.
const FIRST_CONSEQUENCE: &str = "stopped";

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
    for &(key, label) in COUNTS {
        let number = match key {
            "leader_changes" => report.leader_changes,
            "lost_operations" => report.lost,
            _ => report.faults.get(key).copied().unwrap_or(0),
        };
        if number > 0 {
            let _ = writeln!(out, "  {label:<44} {number:>9}");
        }
    }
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
    let line = |of: &Violation| violation(seed, of.title(), of.at, &of.text);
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
    let injected = COUNTS
        .iter()
        .take_while(|(key, _)| *key != FIRST_CONSEQUENCE);
    // A row that begins with a dash is a part of the one above. TCP splits bytes without any fault.
    let injected = injected.filter(|(key, label)| !label.starts_with('-') && *key != "split");
    let injected = injected.map(|(key, _)| report.faults.get(key).copied().unwrap_or(0));
    Verdict::Pass.line(&format!(
        "{seeds}, {}, {}: no violations",
        count_grouped(report.operations, "operation"),
        count_grouped(injected.sum(), "injected fault")
    ))
}

/// The result of a run that is expected to end in a certain way.
pub(super) fn expected(expected: &str, found: Option<&Violation>) -> String {
    match found {
        None => "no violations, as expected".to_owned(),
        Some(found) => format!("{}, as expected (`{expected}`)", found.title()),
    }
}
