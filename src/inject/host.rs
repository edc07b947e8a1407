//! `pasc inject --level host`: flips bits in real nodes, outside the two lanes. Exits 1 if a node lost a write, gave a
//! wrong answer, hung, or could not start again.

use super::native::{executable, failed};
use super::print::{exit_code, write_json};
use crate::cli::inject::InjectArgs;
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Shared;
use pasc_console::report::{aligned, count_grouped, quoted, say};
use pasc_inject::ModeName;
use pasc_inject::native::host::{self, Fault, Outcome, Report, Run, Settings, Target};
use serde_json::{Map, Value, json};
use std::time::Instant;

/// The default of `--samples`, and its limit: the report keeps every run.
const SAMPLES: u64 = 1_000;
const MAX_SAMPLES: u64 = 1_000_000;
/// How many failures of each kind are printed, and how many of the nodes' messages for each.
const LISTED: usize = 3;

pub(super) fn inject(args: &InjectArgs) -> Result<Code, Failed> {
    let settings = settings(args)?;
    if args.samples > Some(MAX_SAMPLES) {
        return Err(Failed::usage(format!(
            "`--level host` takes at most {MAX_SAMPLES} samples"
        )));
    }
    if let Some(fault) = &args.replay {
        let fault: Fault = fault.parse().map_err(Failed::usage)?;
        let times = args.samples.unwrap_or(1) as usize;
        let runs = host::replay(&settings, &fault, times).map_err(failed)?;
        runs.iter().for_each(|run| say(describe(run, usize::MAX)));
        return Ok(exit_code(runs.iter().any(|run| run.outcome.is_failure())));
    }
    let (samples, line, since) = (
        args.samples.unwrap_or(SAMPLES),
        Shared::new(),
        Instant::now(),
    );
    let progress = |done| line.show(|_| format!("{done} of {samples} faults"));
    let report = host::run(&settings, samples as usize, &progress).map_err(failed);
    drop(line);
    let (report, seconds) = (report?, since.elapsed().as_secs_f64());
    say(format!(
        "injected {} in {seconds:.1} s",
        count_grouped(samples, "fault")
    ));
    say(table(&report));
    say_failures(args, &settings, &report);
    write_json(args, &to_json(&settings, &report))?;
    Ok(exit_code(report.failures().next().is_some()))
}

fn settings(args: &InjectArgs) -> Result<Settings, Failed> {
    let [mode] = args.mode[..] else {
        return Err(Failed::usage("`--level host` tests one mode at a time"));
    };
    let is_member = match args.campaign.as_deref() {
        None | Some("single") => false,
        Some("member" | "service") => true,
        Some(_) => {
            return Err(Failed::usage(
                "with `--level host`, `--campaign` is `single`, `member` or `service`",
            ));
        }
    };
    let mut only = None;
    if let Some(name) = &args.only {
        let found = Target::ALL.iter().find(|(_, known, _)| known == name);
        let names = Target::ALL.map(|(_, name, _)| name).join(", ");
        let why = format!("with `--level host`, `--only` is one of {names}");
        only = Some(found.ok_or(Failed::usage(why))?.0);
    }
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    Ok(Settings {
        executable: executable(args)?,
        mode,
        is_member,
        is_service: args.campaign.as_deref() == Some("service"),
        only,
        seed: args.seed.unwrap_or(0),
        threads: args.threads.map_or(processors, usize::from),
    })
}

/// A row for each outcome, and a column for each target.
fn table(report: &Report) -> String {
    let row = |name: &str, cells: &[String], total: String, meaning: &str| {
        [&[name.to_owned()], cells, &[total, meaning.to_owned()]].concat()
    };
    let names = Target::ALL.map(|(_, name, _)| name.to_owned());
    let mut rows = vec![row("", &names, "all".to_owned(), "")];
    for (outcome, name, meaning) in Outcome::ALL {
        let counts = Target::ALL.map(|(target, ..)| report.count(target, outcome));
        let total = counts.iter().sum::<usize>().to_string();
        rows.push(row(
            name,
            &counts.map(|count| count.to_string()),
            total,
            meaning,
        ));
    }
    aligned(&rows, 1..=Target::ALL.len() + 1)
}

/// A fault, its outcome, and the last of the nodes' messages.
fn describe(run: &Run, messages: usize) -> String {
    let mut text = format!(
        "{} (the word was {:#x}): {}",
        run.fault,
        run.word,
        run.outcome.name()
    );
    if !run.detail.is_empty() {
        text += &format!(": {}", run.detail);
    }
    for line in &run.messages[run.messages.len().saturating_sub(messages)..] {
        text += &format!("\n    {line}");
    }
    text
}

fn say_failures(args: &InjectArgs, settings: &Settings, report: &Report) {
    for (outcome, ..) in Outcome::ALL.into_iter().rev() {
        let runs = report.failures().filter(|(_, run)| run.outcome == outcome);
        runs.take(LISTED)
            .for_each(|(_, run)| say(describe(run, LISTED)));
    }
    let Some((_, worst)) = report.failures().max_by_key(|(_, run)| run.outcome) else {
        return say("no write was lost, no answer was wrong, and every node came back");
    };
    let mut command = "pasc inject --level host".to_owned();
    if settings.is_member {
        command += if settings.is_service {
            " --campaign service"
        } else {
            " --campaign member"
        };
    }
    if settings.mode == ModeName::Plain {
        command += " --mode plain";
    }
    if let Some(binary) = &args.binary {
        command += &format!(" --binary {}", quoted(&binary.display().to_string()));
    }
    let failures = count_grouped(report.failures().count() as u64, "fault");
    say(format!(
        "{failures} did harm; to repeat one:  {command} --replay {}",
        worst.fault
    ));
}

fn to_json(settings: &Settings, report: &Report) -> Value {
    let targets = Map::from_iter(Target::ALL.map(|(target, name, _)| {
        let counts = Outcome::ALL.map(|(outcome, name, _)| (name, report.count(target, outcome)));
        (name.to_owned(), Value::from_iter(counts))
    }));
    let with_effect = report
        .runs
        .iter()
        .filter(|(_, run)| run.outcome != Outcome::NoEffect);
    let with_effect = with_effect.map(|(target, run)| {
        json!({
            "fault": run.fault.to_string(),
            "target": target.name(),
            "word": format!("{:#x}", run.word),
            "outcome": run.outcome.name(),
            "detail": run.detail,
            "messages": run.messages,
        })
    });
    json!({
        "nodes": settings.nodes(),
        "mode": settings.mode.label(),
        "seed": settings.seed,
        "injected": report.runs.len(),
        "missed": report.missed,
        "failures": report.failures().count(),
        "targets": targets,
        "threads": report.threads(),
        "activities": report.activities(),
        "with_effect": Value::from_iter(with_effect),
    })
}
