//! One run: written as a log, as charts or as the trace of a process.

use super::SimArgs;
use super::report;
use pasc_console::exit::Failed;
use pasc_console::report::{quoted, say};
use pasc_console::target::whole_file;
use pasc_run::cli::process::run_command;
use pasc_sim::campaign::on_a_deep_stack;
use pasc_sim::log::Log;
use pasc_sim::recording::Recording;
use pasc_sim::{Chart, Cluster, Outcome, Scenario, Settings, Worker, chart};
use pasc_traces::Whose;
use pasc_traces::jsonl::{self, Codec};
use pasc_vm::extension::observer;
use pasc_vm::natives::Native;
use std::path::Path;

/// Whether the first run is to be shown.
pub(super) fn is_wanted(args: &SimArgs) -> bool {
    args.log.is_some() || args.record.is_some() || !args.chart.is_empty()
}

pub(super) fn has_debug(cluster: &Cluster) -> bool {
    let models = cluster
        .service
        .iter()
        .flat_map(|it| &it.versions)
        .map(|it| &it.ordinary);
    models
        .chain(cluster.kinds.iter().map(|it| &it.program))
        .any(|it| it.calls(Native::Show))
}

/// Also prints the values of `debug` statements.
pub(super) fn run(
    cluster: &Cluster,
    scenario: &Scenario,
    settings: Settings,
) -> Result<(Outcome, Log), Failed> {
    let settings = Settings {
        logs: true,
        ..settings
    };
    let ran = on_a_deep_stack(|| {
        let (ran, observed) = observer::collect(|| Worker::new(cluster).run(scenario, settings));
        pasc_run::debug::print(&observed.values, cluster.service.is_none());
        ran
    });
    let (outcome, log) = ran.and_then(|ran| ran).map_err(Failed::usage)?;
    Ok((outcome, log.unwrap_or_default()))
}

/// Makes a run and writes what was asked for.
pub(super) fn show(
    cluster: &Cluster,
    args: &SimArgs,
    scenario: &Scenario,
    settings: Settings,
) -> Result<Outcome, Failed> {
    let records = match &args.record {
        Some((address, _)) => Some(member(cluster, address)?),
        None => None,
    };
    let settings = Settings {
        records,
        ..settings
    };
    let (outcome, log) = run(cluster, scenario, settings)?;
    if let Some(path) = &args.log {
        let name = |endpoint: u16| cluster.address(endpoint as usize).to_owned();
        whole_file(path, log.text(&name).as_bytes())?;
    }
    for path in &args.chart {
        draw(cluster, args, &outcome, &log, path)?;
    }
    if let (Some(index), Some(recording)) = (records, &log.recording) {
        record(cluster, args, index, recording)?;
    }
    Ok(outcome)
}

/// Writes what a process was given and sent, and says how to repeat it.
fn record(
    cluster: &Cluster,
    args: &SimArgs,
    index: usize,
    recording: &Recording,
) -> Result<(), Failed> {
    let Some((address, path)) = &args.record else {
        return Ok(());
    };
    let kind = cluster.members[index].kind;
    let whose = Whose {
        program: &cluster.kinds[kind].program,
        own: address,
    };
    let mut codec = Codec::new(whose);
    let inputs = recording.inputs.iter().map(|input| codec.write(input));
    whole_file(Path::new(path), inputs.collect::<String>().as_bytes())?;
    let file = &cluster.config.process[kind].program;
    let mut command = run_command(file, whose.program, &recording.options)
        + &format!(" --trace {}", quoted(path));
    if let Some(path) = &args.record_outputs {
        let outputs = recording.outputs.iter();
        let lines = outputs.map(|(_, bytes)| jsonl::output_line(whose, bytes, false));
        whole_file(path, lines.collect::<String>().as_bytes())?;
        command += &format!(" --expect {}", quoted(&path.display().to_string()));
    }
    say(format!("to run {address} alone:  {command}"));
    Ok(())
}

fn member(cluster: &Cluster, address: &str) -> Result<usize, Failed> {
    let found = cluster
        .members
        .iter()
        .position(|member| member.address == address);
    found.ok_or_else(|| Failed::usage(format!("no process has the address `{address}`")))
}

/// Draws a run.
pub(super) fn draw(
    cluster: &Cluster,
    args: &SimArgs,
    outcome: &Outcome,
    log: &Log,
    path: &Path,
) -> Result<(), Failed> {
    let title = format!("{}, seed {}", cluster.config.name, outcome.seed);
    let hides_internals = cluster.service.is_some() && !args.chart_internals;
    let reduced = hides_internals.then(|| chart::without_internals(cluster, log));
    draw_log(
        cluster,
        &title,
        &wrong(outcome),
        reduced.as_ref().unwrap_or(log),
        path,
    )
}

/// Draws a log under a title, with the failed checks.
pub(super) fn draw_log(
    cluster: &Cluster,
    title: &str,
    wrong: &str,
    log: &Log,
    path: &Path,
) -> Result<(), Failed> {
    let drawn = Chart::new(cluster, log);
    let text = match path
        .extension()
        .is_some_and(|extension| extension == "html")
    {
        true => chart::html(&drawn, title, wrong),
        false => format!("{}{wrong}", chart::text(&drawn)),
    };
    whole_file(path, text.as_bytes())
}

pub(super) fn wrong(outcome: &Outcome) -> String {
    report::violations(outcome.seed, &outcome.violations)
}
