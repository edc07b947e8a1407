//! What all levels of `pasc inject` print in the same way: progress, tables, outcomes, errors and JSON.

use crate::cli::inject::InjectArgs;
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Shared;
use pasc_console::report::{quoted, say};
use pasc_console::target::whole_file;
use pasc_inject::{CampaignError, Outcome, Progress, Settings};
use serde::Serialize;
use std::path::{Path, PathBuf};

/// How many silent corruptions are printed for each report.
pub(super) const LISTED: usize = 3;

/// Runs a campaign in each mode, and shows its progress and the time left.
pub(super) fn in_each_mode<R>(
    args: &InjectArgs,
    settings: &Settings,
    run: impl Fn(&Settings, Progress) -> Result<R, CampaignError>,
) -> Result<Vec<R>, Failed> {
    let mut settings = settings.clone();
    let mut reports = Vec::new();
    for &mode in &args.mode {
        settings.mode = mode;
        let (line, mode) = (Shared::new(), mode.label());
        let progress = |done: u64, all: u64| {
            line.show(|seconds| {
                let share = done as f64 / all.max(1) as f64;
                let left = seconds * (1.0 / share.max(1e-6) - 1.0);
                format!("{mode}: {:.0} % done, {left:.0} s left", 100.0 * share)
            });
        };
        reports.push(run(&settings, &progress).map_err(failed)?);
    }
    Ok(reports)
}

/// Prints the outcome of a replayed fault, and returns whether it was a silent corruption.
pub(super) fn say_outcome(prefix: &str, outcome: Outcome) -> bool {
    say(format!("{prefix}: {}: {}", outcome.name(), outcome.text()));
    outcome == Outcome::Sdc
}

pub(super) fn exit_code(is_silent: bool) -> Code {
    if is_silent { Code::Found } else { Code::Done }
}

pub(super) fn failed(error: CampaignError) -> Failed {
    let code = match error {
        CampaignError::NoInputs | CampaignError::Resume(_) => Code::Io,
        CampaignError::Start(_) | CampaignError::NoFaults(_) => Code::Usage,
        CampaignError::NotRight(..) => Code::Trap,
        CampaignError::TooLong(..) => Code::Undecided,
    };
    Failed::new(code, error.to_string())
}

/// The part of the command that names the program and the trace. Commands that repeat a fault begin with it.
pub(super) fn command(args: &InjectArgs) -> String {
    let path = |path: &Option<PathBuf>| {
        let path = path.as_deref().unwrap_or(Path::new(""));
        quoted(&path.display().to_string())
    };
    let mut command = "pasc inject".to_owned();
    for word in args.studied().arguments() {
        let word = word.to_string_lossy();
        command += &match word.split_once('=') {
            Some((option, value)) if option.starts_with("--") && !value.starts_with('-') => {
                format!(" {option} {}", quoted(value))
            }
            _ => format!(" {}", quoted(&word)),
        };
    }
    if args.batches {
        command += " --batches";
    }
    if args.two_cores {
        command += " --two-cores";
    }
    if let Some(seed) = args.repair {
        command += &format!(" --repair={seed}");
    }
    if args.upgrade.is_some() {
        command += &format!(" --upgrade {}", path(&args.upgrade));
    }
    command
}

/// Writes the file of `--report`, if there is one.
pub(super) fn write_json(args: &InjectArgs, report: &impl Serialize) -> Result<(), Failed> {
    let Some(path) = &args.json else {
        return Ok(());
    };
    let text = serde_json::to_string_pretty(report);
    let text = text.map_err(|error| Failed::file(path.display(), error))?;
    whole_file(path, text.as_bytes())
}

/// Writes a single report as an object, and several as an array.
pub(super) fn write_reports(args: &InjectArgs, reports: &[impl Serialize]) -> Result<(), Failed> {
    match reports {
        [report] => write_json(args, report),
        reports => write_json(args, &reports),
    }
}
