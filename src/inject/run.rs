//! `pasc inject --level run`: flips bits anywhere in a real `pasc run`. Exits 1 if a run printed or saved a wrong line, or left one out unnoticed.

use super::native::{executable, failed};
use super::print::{LISTED, exit_code, write_reports};
use crate::cli::inject::InjectArgs;
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Shared;
use pasc_console::report::{aligned, count_grouped, say};
use pasc_inject::ModeName;
use pasc_inject::native::NativeError;
use pasc_inject::native::command::{self, Outcome, Part, Settings, Target, Trial};
use serde_json::{Value, json};
use std::ffi::OsString;
use std::io::Read;
use std::time::Instant;

/// The default of `--samples`, and its limit.
const SAMPLES: u64 = 1_000;
const MAX_SAMPLES: u64 = 1_000_000;
const MAX_PIPED_BYTES: u64 = 256 << 20;

pub(super) fn inject(args: &InjectArgs) -> Result<Code, Failed> {
    let job = args.studied().job()?;
    let samples = args.samples.unwrap_or(SAMPLES);
    if samples > MAX_SAMPLES {
        return Err(Failed::usage(format!(
            "`--level run` takes at most {MAX_SAMPLES} samples"
        )));
    }
    for trace in job.files().filter(|trace| trace.as_os_str() != "-") {
        let found = trace
            .metadata()
            .map_err(|error| Failed::read(trace.display(), &error))?;
        if !found.is_file() {
            return Err(Failed::usage(
                "each run reads the trace again, so it must be a regular file; to test a pipe, use `--trace -`",
            ));
        }
    }
    let is_piped = job.files().any(|trace| trace.as_os_str() == "-");
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    let mut settings = Settings {
        executable: executable(args)?,
        arguments: Vec::new(),
        only: only(args)?,
        piped_input: is_piped.then(read_stdin).transpose()?,
        writes_files: !is_about_history(args) && (!job.outputs.is_empty() || job.state.is_some()),
        seed: args.seed.unwrap_or(0),
        threads: args.threads.map_or(processors, usize::from),
    };
    let mut reports = Vec::new();
    let mut has_failed = false;
    for &mode in &args.mode {
        settings.arguments = arguments(args, mode, settings.writes_files);
        if job.state.as_ref().is_some_and(|state| !state.exists()) {
            settings.arguments.push("--new-state".into());
        }
        let trials = campaign(&settings, samples, mode.label())?;
        say(table(&trials));
        has_failed |= say_failures(&trials);
        reports.push(to_json(&trials, mode, settings.seed));
    }
    write_reports(args, &reports)?;
    Ok(exit_code(has_failed))
}

fn only(args: &InjectArgs) -> Result<Option<Target>, Failed> {
    let Some(name) = &args.only else {
        return Ok(args.code.then_some(Target::Code));
    };
    let found = Target::ALL.iter().find(|(_, known)| known == name);
    found.map(|(target, _)| Some(*target)).ok_or_else(|| {
        let names = Target::ALL.map(|(_, name)| name).join(", ");
        Failed::usage(format!("with `--level run`, `--only` is one of {names}"))
    })
}

fn read_stdin() -> Result<Vec<u8>, Failed> {
    let mut bytes = Vec::new();
    let read = std::io::stdin()
        .take(MAX_PIPED_BYTES + 1)
        .read_to_end(&mut bytes);
    if read.map_err(|error| Failed::read("stdin", &error))? as u64 > MAX_PIPED_BYTES {
        return Err(Failed::file(
            "stdin",
            format!("too large; a campaign takes at most {MAX_PIPED_BYTES} bytes"),
        ));
    }
    Ok(bytes)
}

/// Whether the words after `--` are a command such as `history verify`.
fn is_about_history(args: &InjectArgs) -> bool {
    args.run_options()
        .next()
        .is_some_and(|word| word == "history")
}

fn arguments(args: &InjectArgs, mode: ModeName, writes_files: bool) -> Vec<OsString> {
    if is_about_history(args) {
        return args
            .run_options()
            .chain(args.studied().arguments())
            .collect();
    }
    let mut words = vec!["run".into()];
    words.extend(args.studied().arguments());
    words.push(format!("--mode={}", mode.label()).into());
    if writes_files {
        words.extend(["--scratch".into(), command::scratch_folder().into()]);
    }
    words.extend(args.run_options());
    words
}

fn campaign(settings: &Settings, samples: u64, mode: &str) -> Result<Vec<Trial>, Failed> {
    let line = Shared::new();
    let started = Instant::now();
    let progress = |done| line.show(|_| format!("{mode}: {done} of {samples} faults"));
    let trials =
        command::run(settings, samples as usize, &progress).map_err(|error| match error {
            NativeError::NotRight(_) | NativeError::NotTheSame(_) => {
                Failed::usage(error.to_string())
            }
            error => failed(error),
        })?;
    let seconds = started.elapsed().as_secs_f64();
    say(format!(
        "{mode}: injected {} in {seconds:.1} s",
        count_grouped(samples, "fault")
    ));
    Ok(trials)
}

/// The name of a group of trials, with its count of each outcome.
type Column = (&'static str, [usize; Outcome::ALL.len()]);

/// A column for each group that has a trial.
fn columns<G: Copy + PartialEq>(
    trials: &[Trial],
    groups: &[(G, &'static str)],
    group_of: fn(&Trial) -> Option<G>,
) -> Vec<Column> {
    let mut columns = Vec::new();
    for &(group, name) in groups {
        let mut counts = Outcome::ALL.map(|_| 0);
        for trial in trials.iter().filter(|trial| group_of(trial) == Some(group)) {
            counts[trial.outcome as usize] += 1;
        }
        if counts.iter().any(|count| *count > 0) {
            columns.push((name, counts));
        }
    }
    columns
}

fn by_target(trials: &[Trial]) -> Vec<Column> {
    columns(trials, &Target::ALL, |trial| Some(trial.target))
}

fn by_part(trials: &[Trial]) -> Vec<Column> {
    columns(trials, &Part::ALL, |trial| trial.part)
}

/// A row for each outcome. The columns count the same faults by target, in total, and by the part of the run.
fn table(trials: &[Trial]) -> String {
    let all = columns(trials, &[((), "all")], |_| Some(()));
    let columns = [by_target(trials), all, by_part(trials)].concat();
    let mut header = vec![String::new()];
    header.extend(columns.iter().map(|(name, _)| (*name).to_owned()));
    header.push(String::new());
    let mut rows = vec![header];
    for (outcome, name, meaning) in Outcome::ALL {
        let mut row = vec![name.to_owned()];
        row.extend(
            columns
                .iter()
                .map(|(_, counts)| counts[outcome as usize].to_string()),
        );
        row.push(meaning.to_owned());
        rows.push(row);
    }
    aligned(&rows, 1..=columns.len())
}

/// Returns whether there were any.
fn say_failures(trials: &[Trial]) -> bool {
    let mut failures = Vec::from_iter(trials.iter().filter(|trial| trial.outcome.is_failure()));
    failures.sort_by_key(|trial| std::cmp::Reverse(trial.outcome));
    for trial in failures.iter().take(LISTED) {
        let details = trial.details.as_deref().unwrap_or_default();
        say(format!(
            "{}: {}",
            trial.outcome.name(),
            details.replace('\n', "\n    ")
        ));
    }
    match failures.len() as u64 {
        0 => say("no line was wrong, and none was missing without an error"),
        count => say(format!(
            "{} led to wrong or missing output; `--report FILE` describes each",
            count_grouped(count, "fault")
        )),
    }
    !failures.is_empty()
}

fn to_json(trials: &[Trial], mode: ModeName, seed: u64) -> Value {
    let names = Outcome::ALL.map(|(_, name, _)| name);
    let object = |columns: Vec<Column>| {
        let counted = |counts| Value::from_iter(names.into_iter().zip(counts));
        Value::from_iter(
            columns
                .into_iter()
                .map(|(name, counts)| (name, counted(counts))),
        )
    };
    let described = trials.iter().filter_map(|trial| {
        Some(json!({"outcome": trial.outcome.name(), "details": trial.details.as_ref()?}))
    });
    json!({
        "mode": mode.label(),
        "seed": seed,
        "injected": trials.len(),
        "failures": trials.iter().filter(|trial| trial.outcome.is_failure()).count(),
        "targets": object(by_target(trials)),
        "parts": object(by_part(trials)),
        "described": Value::from_iter(described),
    })
}
