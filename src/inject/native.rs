//! `pasc inject --level native`: flips bits in registers and memory of this same executable while it runs.

use super::print::{self, LISTED, command, exit_code, say_outcome, write_reports};
use crate::cli::inject::InjectArgs;
use crate::load;
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Shared;
use pasc_console::report::{aligned, count_grouped, say};
use pasc_console::target::whole_file;
use pasc_inject::native::{NativeError, Only, Part, Preset, Progress, Report, Settings, Target};
use pasc_inject::{ModeName, Outcome, Workload, WorkloadInput, grouped};
use pasc_traces::near::did_you_mean;
use pasc_vm::Program;
use pasc_vm::process::Options;
use std::path::{Path, PathBuf};

/// The defaults of `--samples` and `--threads`.
const SAMPLES: u64 = 1_000;
const THREADS: usize = 2;

/// Runs a campaign for each mode that was asked for, or one fault in each.
pub(super) fn inject(
    args: &InjectArgs,
    program: Program,
    options: Options,
    inputs: Vec<WorkloadInput>,
    repair: Option<&Workload>,
) -> Result<Code, Failed> {
    let executable = executable(args)?;
    let upgrade = args.upgrade.as_deref().map(load::program).transpose()?;
    let target = Target {
        program,
        upgrade,
        options,
        inputs,
        repair,
    };
    let (mut reports, mut is_silent) = (Vec::new(), false);
    for &mode in &args.mode {
        let settings = Settings {
            executable: executable.clone(),
            mode,
            two_cores: args.two_cores,
            batches: args.batches,
            parts: parts(args, mode)?,
            recovery: args.is_recovery(),
            resume: args.resume.as_ref().map(|path| resumed(path, args, mode)),
            threads: args.threads.map_or(THREADS, usize::from),
        };
        match &args.replay {
            Some(fault) => is_silent |= replay(&target, &settings, fault)?,
            None => reports.extend(campaign(&target, &settings)?),
        }
    }
    if args.replay.is_some() {
        return Ok(exit_code(is_silent));
    }
    say(table(&reports));
    reports.iter().for_each(|report| say_silent(report, args));
    reports.iter().map(verdict).for_each(say);
    write_reports(args, &reports)?;
    if let Some(path) = &args.html {
        let workload = Workload::new(&target.program, &target.options, target.inputs);
        let workload = workload.map_err(print::failed)?;
        let pages: Vec<_> = reports.iter().map(Report::for_page).collect();
        let command = format!("{} --level native", command(args));
        let page = pasc_inject::page(&workload, &pages, &command);
        whole_file(path, page.as_bytes())?;
    }
    let is_silent = reports.iter().any(|report| report.counts.sdc > 0);
    Ok(exit_code(is_silent))
}

/// The executable under test. The path is absolute, because it runs in another directory.
pub(super) fn executable(args: &InjectArgs) -> Result<PathBuf, Failed> {
    match &args.binary {
        // A missing file is reported when it is started.
        Some(binary) => Ok(std::path::absolute(binary).unwrap_or_else(|_| binary.clone())),
        None => std::env::current_exe().map_err(|error| Failed::read("this executable", &error)),
    }
}

/// Runs the campaign in one mode, and prints how long each part took.
fn campaign(target: &Target, settings: &Settings) -> Result<Vec<Report>, Failed> {
    let (line, mode) = (Shared::new(), settings.mode.label());
    let progress = |progress| {
        line.show(|_| match progress {
            Progress::Stepped(steps) => {
                let steps = count_grouped(steps, "instruction");
                format!("{mode}: recorded {steps} of the reference run")
            }
            Progress::Injected(done) => {
                format!("{mode}: injected {}", count_grouped(done, "fault"))
            }
        });
    };
    let reports = pasc_inject::native::run(target, settings, &progress).map_err(failed)?;
    for report in &reports {
        let rate = match report.faults_per_second {
            Some(rate) => format!("{rate:.0} a second"),
            None => "all done before".to_owned(),
        };
        say(format!(
            "{}: injected {} in {:.1} s, {rate}",
            name(report),
            count_grouped(report.injected, "fault"),
            report.seconds
        ));
    }
    if let Some(report) = reports
        .first()
        .filter(|report| !report.skipped_inputs.is_empty())
    {
        say(format!(
            "note: {} of {} got no faults, to save time; more samples cover more inputs, and `--report` lists them",
            report.skipped_inputs.len(),
            count_grouped(report.inputs, "input")
        ));
    }
    Ok(reports)
}

/// Mode and part of a report.
fn name(report: &Report) -> String {
    format!("{} {}", report.mode, report.options())
        .trim_end()
        .to_owned()
}

/// The file of the campaign in one mode.
fn resumed(path: &Path, args: &InjectArgs, mode: ModeName) -> PathBuf {
    match args.mode.len() {
        1 => path.to_owned(),
        _ => PathBuf::from(format!("{}.{}", path.display(), mode.label())),
    }
}

/// The parts of the campaign that was asked for.
fn parts(args: &InjectArgs, mode: ModeName) -> Result<Vec<Part>, Failed> {
    let seed = args.seed.unwrap_or(0);
    let preset = args.campaign.as_deref().map(preset).transpose()?;
    // Of the named campaigns, only that on recoveries accepts these options.
    let is_narrowed = args.only.is_some() || args.within.is_some();
    if let Some(preset) = preset.filter(|_| !is_narrowed) {
        return Ok(preset.parts(mode, args.samples, seed));
    }
    let only = args.only.as_deref().map(only).transpose()?;
    Ok(vec![Part {
        only: only.or((args.code && preset.is_none()).then_some(Only::Code)),
        within: args.within.clone(),
        samples: args.samples.unwrap_or(SAMPLES),
        seed,
    }])
}

fn preset(name: &str) -> Result<Preset, Failed> {
    let labels = Preset::ALL.map(Preset::label);
    let found = Preset::ALL
        .into_iter()
        .find(|preset| preset.label() == name);
    found.ok_or_else(|| {
        Failed::usage(format!(
            "with `--level native` there is no campaign `{name}`{}; the campaigns are {}",
            did_you_mean(name, labels.into_iter()),
            labels.join(", ")
        ))
    })
}

fn only(name: &str) -> Result<Only, Failed> {
    let labels = || Only::ALL.iter().map(|only| only.label());
    let found = Only::ALL.iter().find(|only| only.label() == name);
    found.copied().ok_or_else(|| {
        Failed::usage(format!(
            "with `--level native`, `--only` takes one of {}{}",
            labels().collect::<Vec<_>>().join(", "),
            did_you_mean(name, labels())
        ))
    })
}

pub(super) fn failed(error: NativeError) -> Failed {
    let code = match error {
        NativeError::NoFault(_)
        | NativeError::Start(_)
        | NativeError::Unsupported
        | NativeError::TooManyInputs(_) => Code::Usage,
        NativeError::NotRight(_) | NativeError::NotTheSame(_) => Code::Trap,
        NativeError::NoInputs
        | NativeError::Executable(..)
        | NativeError::Forbidden(_)
        | NativeError::Unsettled
        | NativeError::Stripped(_)
        | NativeError::Resume(_)
        | NativeError::System(..)
        | NativeError::Lost(_) => Code::Io,
    };
    Failed::new(code, error.to_string())
}

/// Injects one fault; whether it was silent.
fn replay(target: &Target, settings: &Settings, fault: &str) -> Result<bool, Failed> {
    let replayed = pasc_inject::native::replay(target, settings, fault).map_err(failed)?;
    let is_silent = say_outcome(settings.mode.label(), replayed.outcome);
    replayed.story.iter().for_each(say);
    Ok(is_silent)
}

/// A row for each kind of place and for all, a block for each mode; then what the outcomes mean.
fn table(reports: &[Report]) -> String {
    let outcomes = || Outcome::ALL.iter().filter(|outcome| !outcome.is_part());
    let mut head = vec!["mode".to_owned(), "place".to_owned(), "faults".to_owned()];
    head.extend(outcomes().map(|outcome| outcome.name().to_owned()));
    let mut rows = vec![head];
    for report in reports {
        let all = ("total", &report.counts);
        let kinds = report.by_kind.iter();
        let kinds = kinds.map(|(kind, counts)| (kind.as_str(), counts));
        for (kind, counts) in kinds.chain([all]) {
            let total = outcomes().map(|outcome| counts.of(*outcome)).sum();
            let mut row = vec![name(report), kind.to_owned(), grouped(total)];
            row.extend(outcomes().map(|outcome| grouped(counts.of(*outcome))));
            rows.push(row);
        }
    }
    let meanings = outcomes().map(|outcome| [outcome.name(), outcome.text()].map(str::to_owned));
    let meanings = Vec::from_iter(meanings);
    let numbers = 2..=rows[0].len();
    format!(
        "\n{}\n\n{}\n",
        aligned(&rows, numbers),
        aligned(&meanings, ..0)
    )
}

/// What a campaign showed.
fn verdict(report: &Report) -> String {
    let (low, high) = report.sdc_share;
    // There is no share of nothing.
    let share = match report.effective {
        0 => String::new(),
        _ => format!(
            ": {:.3} % to {:.3} % with 95 % confidence",
            100.0 * low,
            100.0 * high
        ),
    };
    format!(
        "{}: {} had an effect, {} silent{share}; {} silent beyond the fault model",
        name(report),
        count_grouped(report.effective, "fault"),
        grouped(report.counts.sdc),
        grouped(report.sdc_beyond)
    )
}

/// Prints the first silent corruptions, each with the command that repeats it.
fn say_silent(report: &Report, args: &InjectArgs) {
    let recovery = if report.recovery {
        " --campaign recovery"
    } else {
        ""
    };
    for silent in report.sdc_list.iter().take(LISTED) {
        let beyond = if silent.beyond {
            ", beyond the fault model"
        } else {
            ""
        };
        say(format!(
            "silent corruption in mode {}: input {}, instruction {}, bit {} of {}{beyond}, before {}: {} {}\n  \
             {} --level native{recovery} --mode {} --replay '{}'",
            report.mode,
            silent.input,
            silent.step,
            silent.bit,
            silent.place,
            silent.symbol,
            silent.instruction,
            silent.line,
            command(args),
            report.mode,
            silent.fault
        ));
    }
    let more = report.sdc_list.len().saturating_sub(LISTED);
    if more > 0 {
        say(format!("{more} more are listed by `--report`"));
    }
}
