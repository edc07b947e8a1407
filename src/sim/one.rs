//! One run: written as a log, as charts or as the trace of a process; made smaller; repeated from a file.

use super::SimArgs;
use super::report::{self, Verdict};
use crate::cli::process::run_command;
use crate::load::sources::check_ending;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::whole_file;
use pasc_console::progress::Shared;
use pasc_console::report::{quoted, say};
use pasc_sim::campaign::on_a_deep_stack;
use pasc_sim::log::Log;
use pasc_sim::recording::Recording;
use pasc_sim::replay::{NOTHING, Replay};
use pasc_sim::{
    Chart, Cluster, Outcome, Schedule, Settings, Shrink, Violation, Worker, chart, shrink,
};
use pasc_traces::Whose;
use pasc_traces::bounded::read_text;
use pasc_traces::jsonl::{self, Codec};
use std::path::{Path, PathBuf};

/// The size of the largest file that `--replay` reads.
const MAX_REPLAY_BYTES: usize = 2 << 20;

/// Whether the first run is to be shown.
pub(super) fn is_wanted(args: &SimArgs) -> bool {
    args.log.is_some() || args.record.is_some() || !args.chart.is_empty()
}

fn run(
    cluster: &Cluster,
    schedule: &Schedule,
    settings: Settings,
) -> Result<(Outcome, Log), Failed> {
    let settings = Settings {
        logs: true,
        ..settings
    };
    let ran = on_a_deep_stack(|| Worker::new(cluster).run(schedule, settings));
    let (outcome, log) = ran.and_then(|ran| ran).map_err(Failed::usage)?;
    Ok((outcome, log.unwrap_or_default()))
}

/// Makes a run and writes what was asked for.
pub(super) fn show(
    cluster: &Cluster,
    args: &SimArgs,
    schedule: &Schedule,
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
    let (outcome, log) = run(cluster, schedule, settings)?;
    if let Some(path) = &args.log {
        let name = |endpoint: u16| cluster.address(endpoint as usize).to_owned();
        whole_file(path, log.text(&name).as_bytes())?;
    }
    for path in &args.chart {
        draw(cluster, &outcome, &log, path)?;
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
fn draw(cluster: &Cluster, outcome: &Outcome, log: &Log, path: &Path) -> Result<(), Failed> {
    let title = format!("{}, seed {}", cluster.config.name, outcome.seed);
    draw_log(cluster, &title, &wrong(outcome), log, path)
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

fn wrong(outcome: &Outcome) -> String {
    report::violations(outcome.seed, &outcome.violations)
}

/// Makes a run that fails smaller, and writes it to a folder. What to do with it then.
pub(super) fn shrink(
    cluster: &Cluster,
    (args, path, folder): (&SimArgs, &Path, &Path),
    schedule: Schedule,
    settings: Settings,
) -> Result<Option<String>, Failed> {
    let seed = schedule.seed;
    let shown = Shared::new();
    let progress =
        |_| shown.show(|seconds| format!("looking for a smaller run that fails, {seconds:.0} s"));
    let search = || {
        let found = Shrink::new(cluster, schedule, settings, args.shrink_runs, &progress)?;
        Ok::<_, String>(found.map(Shrink::search))
    };
    let small = on_a_deep_stack(search)
        .and_then(|small| small)
        .map_err(Failed::usage)?;
    drop(shown);
    let Some(small) = small else {
        return Ok(None);
    };
    std::fs::create_dir_all(folder).map_err(|error| Failed::write(folder.display(), &error))?;
    let (outcome, log) = run(cluster, &small, settings)?;
    let replay = Replay {
        cluster: from_folder(folder, path)?,
        set: args.optimise.settings(&args.set),
        expect: NOTHING.to_owned(),
        until: args.until,
        schedule: small,
    };
    let about = format!(
        "Seed {seed}, made smaller: {}.\n{}",
        shrink::summary(&replay.schedule),
        wrong(&outcome)
    );
    let text = replay.text(&about).map_err(Failed::usage)?;
    let named = |end: &str| folder.join(format!("seed-{seed}.{end}"));
    whole_file(&named("toml"), text.as_bytes())?;
    draw(cluster, &outcome, &log, &named("txt"))?;
    draw(cluster, &outcome, &log, &named("html"))?;
    Ok(Some(format!(
        "; it still fails with {}\n  to see what happened:  {}\n  to repeat it:          pasc sim{} --replay {}",
        shrink::summary(&replay.schedule),
        named("txt").display(),
        super::compare_option(args),
        quoted(&named("toml").display().to_string())
    )))
}

/// The path of a file as it is written in a folder.
fn from_folder(folder: &Path, path: &Path) -> Result<String, Failed> {
    let whole = |path: &Path| {
        std::path::absolute(path).map_err(|error| Failed::read(path.display(), &error))
    };
    let (folder, path) = (whole(folder)?, whole(path)?);
    let shared = folder
        .components()
        .zip(path.components())
        .take_while(|(one, other)| one == other)
        .count();
    let up = folder
        .components()
        .skip(shared)
        .map(|_| std::path::Component::ParentDir);
    let way: PathBuf = up.chain(path.components().skip(shared)).collect();
    Ok(way.to_string_lossy().into_owned())
}

/// Repeats the run in a file, and compares its end with what the file expects.
pub(super) fn replay(args: &SimArgs, path: &Path) -> Result<Code, Failed> {
    let text = read_text(path, MAX_REPLAY_BYTES, "a replay file");
    let text = text.map_err(|error| Failed::read(path.display(), &error))?;
    let replay = Replay::parse(&text).map_err(|error| Failed::in_file(path, error))?;
    let folder = path.parent().unwrap_or(Path::new(""));
    let cluster = folder.join(&replay.cluster);
    check_ending(&cluster, &["toml"])?;
    let cluster = super::load(args, &cluster, &replay.set)?;
    let fits = replay.schedule.clocks.len() == cluster.nodes.len()
        && replay.schedule.operations.len() == cluster.clients();
    if !fits {
        let why = "the cluster had another number of nodes or clients when this run was written";
        return Err(Failed::in_file(path, why.to_owned()));
    }
    let settings = Settings {
        until: replay.until.map(|until| until.0),
        ..Settings::default()
    };
    let outcome = show(&cluster, args, &replay.schedule, settings)?;
    if !outcome.violations.is_empty() {
        say(wrong(&outcome).trim_end());
    }
    let first = outcome.violations.first();
    let found = first.map_or(NOTHING, Violation::name);
    let name = path.display();
    let (verdict, text, code) = match &outcome.undecided {
        _ if found == replay.expect => {
            let text = report::expected(&replay.expect, first);
            (Verdict::Pass, text, Code::Done)
        }
        Some(why) if found == NOTHING => (Verdict::Undecided, why.clone(), Code::Undecided),
        _ => {
            let text = format!("expected {}, found {found}", replay.expect);
            (Verdict::Fail, text, Code::Found)
        }
    };
    say(verdict.line(&format!("{name}: {text}")));
    Ok(code)
}
