//! `pasc inject` on the virtual machine: faults in its memory and its control flow.

use super::print::{LISTED, command, exit_code, failed, in_each_mode, say_outcome, write_reports};
use crate::cli::inject::InjectArgs;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::{aligned, count_grouped, say};
use pasc_console::target::whole_file;
use pasc_inject::{Check, Outcome, PRESETS, Report, Settings, Workload, grouped};
use pasc_traces::near::did_you_mean;
use std::time::Instant;

pub(super) fn inject(
    args: &InjectArgs,
    workload: &Workload,
    without: &[Check],
) -> Result<Code, Failed> {
    if let Some(fault) = &args.replay {
        return replay(args, workload, without, fault);
    }
    let settings = settings(args, without.first().copied())?;
    campaign(args, workload, &settings)
}

/// The settings that the options ask for, except for the mode.
fn settings(args: &InjectArgs, without: Option<Check>) -> Result<Settings, Failed> {
    let mut only: Vec<String> = args.only.iter().cloned().collect();
    if let Some(name) = &args.campaign {
        let names = || PRESETS.iter().map(|(name, ..)| *name).collect();
        let parts = pasc_inject::preset(name).ok_or_else(|| unknown("campaign", name, names()))?;
        only.extend(parts.iter().map(|part| (*part).to_owned()));
    }
    let default = Settings::default();
    Ok(Settings {
        samples: args.samples,
        seed: args.seed.unwrap_or(0),
        without,
        resume: args.resume.clone(),
        only,
        growing: args.campaign.as_deref() == Some(pasc_inject::GROWTH),
        happening: args.happening(),
        threads: args.threads.map_or(default.threads, usize::from),
        ..default
    })
}

pub(super) fn check_named(name: &str) -> Result<Check, Failed> {
    let names = || Check::ALL.iter().map(|check| check.label()).collect();
    let found = Check::ALL.iter().find(|check| check.label() == name);
    found
        .copied()
        .ok_or_else(|| unknown("check", name, names()))
}

fn unknown(noun: &str, name: &str, names: Vec<&str>) -> Failed {
    Failed::usage(format!(
        "there is no {noun} `{name}`{}; the {noun}s are {}",
        did_you_mean(name, names.iter().copied()),
        names.join(", ")
    ))
}

/// Injects faults into the machine's memory and control flow.
fn campaign(args: &InjectArgs, workload: &Workload, settings: &Settings) -> Result<Code, Failed> {
    let reports = in_each_mode(args, settings, |settings, progress| {
        let started = Instant::now();
        let report = pasc_inject::run(workload, settings, progress)?;
        say(format!(
            "{}: injected {} in {:.1} s",
            report.mode,
            count_grouped(report.injected, "fault"),
            started.elapsed().as_secs_f64()
        ));
        Ok(report)
    })?;
    let command = command(args);
    say(format!("\n{}\n", table(&reports)));
    for report in &reports {
        say_silent(workload, report, &command);
    }
    reports.iter().for_each(say_verdict);
    write_reports(args, &reports)?;
    if let Some(path) = &args.html {
        let page = pasc_inject::page(workload, &reports, &command);
        whole_file(path, page.as_bytes())?;
    }
    Ok(ended(&reports))
}

/// Injects the fault called `name`.
fn replay(
    args: &InjectArgs,
    workload: &Workload,
    without: &[Check],
    name: &str,
) -> Result<Code, Failed> {
    let mut is_silent = false;
    let fault = pasc_inject::parse_fault(name).map_err(Failed::usage)?;
    if fault.input >= workload.inputs() {
        return Err(Failed::usage(format!(
            "there is no such input; the trace has inputs 1 to {}",
            workload.inputs()
        )));
    }
    for &mode in &args.mode {
        let outcome = pasc_inject::replay(workload, mode, without, &fault, args.happening());
        is_silent |= say_outcome(mode.label(), outcome.map_err(failed)?);
    }
    Ok(exit_code(is_silent))
}

/// How often each report has each outcome, and what the outcomes mean.
fn table(reports: &[Report]) -> String {
    let row = |name: &str, cell: &dyn Fn(&Report) -> String, meaning: &str| {
        let cells = reports.iter().map(cell);
        let names = std::iter::once(name.to_owned());
        names.chain(cells).chain([meaning.to_owned()]).collect()
    };
    let mut rows: Vec<Vec<String>> = vec![row("", &|report| report.mode.clone(), "")];
    for outcome in Outcome::ALL.iter().filter(|outcome| !outcome.is_part()) {
        let number = |report: &Report| grouped(report.counts.of(*outcome));
        rows.push(row(outcome.name(), &number, outcome.text()));
    }
    rows.push(row("total", &|report| grouped(report.injected), ""));
    aligned(&rows, 1..=reports.len())
}

/// Prints the first silent corruptions, each with the command that repeats it.
fn say_silent(workload: &Workload, report: &Report, command: &str) {
    for shown in report.sdc_list.iter().take(LISTED) {
        let line = match (shown.line, workload.module_line(shown.line)) {
            (0, _) => String::new(),
            (_, Some(place)) => format!(", {place}"),
            (line, None) => format!(", line {line}"),
        };
        say(format!(
            "silent corruption in mode {}: input {}{line}\n  {}",
            report.mode,
            shown.input,
            report.replay_command(command, &shown.fault)
        ));
    }
    if let more @ 1.. = report.sdc_list.len().saturating_sub(LISTED) {
        say(format!("{more} more are listed by `--html` and `--report`"));
    }
}

fn say_verdict(report: &Report) {
    let mode = &report.mode;
    say(format!("{} ({mode})", report.verdict()));
    if report.stratified {
        say(
            "note: this run is too large to list all faults, so they were spread evenly over inputs and kinds of places",
        );
    }
    for gap in report.gaps() {
        say(format!(
            "warning: the campaign in mode {mode} is incomplete: {gap}"
        ));
    }
}

/// The exit code of campaigns. An incomplete one is undecided, whatever it found.
fn ended(reports: &[Report]) -> Code {
    let of_one = |report: &Report| match report.gaps().is_empty() {
        false => Code::Undecided,
        true => exit_code(report.counts.sdc > 0),
    };
    reports.iter().map(of_one).max().unwrap_or(Code::Done)
}

#[cfg(test)]
mod tests {
    use super::*;
    use pasc_inject::Counts;

    fn report(missed: u64, stranger: Option<&str>, sdc: u64) -> Report {
        Report {
            missed,
            counts: Counts {
                sdc,
                ..Counts::default()
            },
            strangers: stranger.into_iter().map(str::to_owned).collect(),
            ..Report::default()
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
