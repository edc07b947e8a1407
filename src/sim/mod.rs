//! `pasc sim`: runs a cluster, or a program as a service, for many seeds and reports the checks that fail.
//!
//! Exits 1 if one failed or a version of `--upgrade` never took over, and 6 if a run reached a limit before there was a verdict.

mod counts;
mod generated;
mod host_faults;
pub(crate) mod model;
mod one;
mod replay;
mod report;
mod service;

use crate::load::cluster;
use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::progress::Shared;
use pasc_console::report::{count_grouped, quoted, say};
use pasc_console::target::whole_file;
use pasc_run::cli::optimise::OptimiseArgs;
use pasc_sim::campaign::Seeds;
use pasc_sim::{Cluster, Report, Scenario, Settings, Span};
use service::ServiceArgs;
use std::path::{Path, PathBuf};
use std::time::Instant;

const EXAMPLES: &str = "\
Examples:
  pasc sim shop.pasc --trace calls.jsonl --upgrade shop2.pasc --seeds 100
                                                run a service under faults and a careless operator
  pasc sim cluster.toml --seeds 100             try up to 100 seeds, until one fails
  pasc sim cluster.toml --seed 17 --log -       show everything that happens with seed 17
  pasc sim cluster.toml --seed 17 --shrink bug  find a smaller run with the same failure
  pasc sim --replay bug/seed-17.toml            repeat the smaller run
  pasc sim shop.pasc --host-faults 1000         flip bits in the code that runs around the machine";

/// Simulate a cluster with crashes, partitions, lost messages and bit flips, and report what breaks
#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct SimArgs {
    /// A program to run as a replicated service, or a cluster file with processes, clients, faults and checks
    #[arg(value_name = "PROGRAM|CLUSTER", required_unless_present = "replay")]
    pub(crate) cluster: Option<PathBuf>,
    /// The first seed; the same seed always gives the same run
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u64).range(..=MAX_SEED))]
    pub(crate) seed: u64,
    /// Number of seeds to try; without `--all`, the command stops at the first seed that fails
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) seeds: u64,
    /// Try all seeds, even after one has failed
    #[arg(long)]
    pub(crate) all: bool,
    /// Make each run last this much simulated time, such as `30s` [default: stop when all requests are answered]
    #[arg(long = "for", value_name = "DURATION", value_parser = Span::parse)]
    pub(crate) until: Option<Span>,
    /// Override a setting of the cluster file, such as `network.loss=0` or `process.replica.count=3`
    #[arg(long, value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Compare every step with an unoptimised build, to find bugs in pasc's compiler; the runs stay the same
    #[arg(long, conflicts_with = "no_optimise")]
    pub(crate) compare: bool,
    #[command(flatten)]
    pub(crate) optimise: OptimiseArgs,
    /// Number of seeds to run in parallel [default: one per processor core]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=MAX_THREADS))]
    pub(crate) threads: Option<u16>,
    /// Write a log of everything that happens in the first run; `-` writes to stdout
    #[arg(long, value_name = "FILE")]
    pub(crate) log: Option<PathBuf>,
    /// Draw the messages of the first run as text, or as a web page if the file name ends in `.html`
    #[arg(long, value_name = "FILE")]
    pub(crate) chart: Vec<PathBuf>,
    /// In the charts of a service, also draw the messages and timers with which its members replicate it
    #[arg(long)]
    pub(crate) chart_internals: bool,
    /// Write the results as JSON; `-` writes to stdout
    #[arg(long = "report", value_name = "FILE")]
    pub(crate) json: Option<PathBuf>,
    /// If a run fails, find a smaller run with the same failure, and write it to this directory
    #[arg(long, value_name = "DIRECTORY")]
    pub(crate) shrink: Option<PathBuf>,
    /// Maximum number of runs that `--shrink` tries
    #[arg(long, value_name = "N", default_value_t = 400)]
    pub(crate) shrink_runs: u32,
    /// Repeat a run that `--shrink` wrote; exit 1 if its result is not the one that the file names as `expect`
    #[arg(long, value_name = "FILE", conflicts_with_all = ["cluster", "seed", "seeds", "shrink", "set", "until"])]
    pub(crate) replay: Option<PathBuf>,
    /// Record all inputs of the process ADDRESS during the first run in FILE, as a trace for `pasc run`
    #[arg(long, value_name = "ADDRESS=FILE", value_parser = |it: &str| pasc_run::cli::placement(it).or(Err("expected ADDRESS=FILE")))]
    pub(crate) record: Option<(String, String)>,
    #[command(flatten)]
    _replace: pasc_run::cli::outputs::ReplaceArgs,
    /// With `--record`: also write the messages sent by the recorded process to FILE, for `pasc run --expect`
    #[arg(long, value_name = "FILE", requires = "record")]
    pub(crate) record_outputs: Option<PathBuf>,
    #[command(flatten)]
    service: ServiceArgs,
    #[command(flatten)]
    host: host_faults::HostFaultArgs,
}

/// The most runs at a time: each has a stack for walks that a fault made long.
const MAX_THREADS: i64 = 256;

/// Files hold whole numbers up to this one.
const MAX_SEED: u64 = i64::MAX as u64;

/// Runs the seeds.
pub(crate) fn sim(args: &SimArgs) -> Result<Code, Failed> {
    crate::load::keep_debug();
    if let Some(path) = &args.replay {
        return replay::replay(args, path);
    }
    let Some(path) = &args.cluster else {
        return Err(Failed::usage("name a program or a cluster file"));
    };
    let cluster = load(args, path, &args.set, &args.service)?;
    if !cluster.has_clients() && args.until.is_none() {
        let why = "a cluster without [clients] runs on for ever; say how long with `--for 10s`";
        return Err(Failed::usage(why));
    }
    let settings = Settings {
        until: args.until.map(|until| until.0),
        ..Settings::default()
    };
    if args.host.is_wanted() {
        let draw = |seed| Scenario::draw(&cluster, seed);
        return host_faults::run(args, &cluster, &draw, settings);
    }
    if one::is_wanted(args) || one::has_debug(&cluster) {
        one::show(
            &cluster,
            args,
            &Scenario::draw(&cluster, args.seed),
            settings,
        )?;
    }
    let since = Instant::now();
    let told = Shared::new();
    let seeds = Seeds {
        first: args.seed,
        count: args.seeds,
        threads: args.threads.map_or_else(processors, usize::from),
        settings,
        stops: !args.all,
        progress: &|runs, messages| {
            told.show(|seconds| {
                let rate = messages as f64 / seconds;
                let all = count_grouped(args.seeds, "seed");
                format!("{runs} of {all}, {rate:.0} messages a second")
            });
        },
    };
    let report = pasc_sim::run(&cluster, &seeds).map_err(|error| Failed::in_file(path, error))?;
    drop(told);
    say(report::text(&report, since.elapsed()));
    service::warn(&cluster);
    if let Some(path) = &args.json {
        whole_file(path, report::json(&report).as_bytes())?;
    }
    let shrunk = match (&args.shrink, report.violations.first()) {
        (Some(folder), Some(found)) => {
            let scenario = Scenario::draw(&cluster, found.seed);
            replay::shrink(&cluster, (args, path, folder), scenario, settings)?
        }
        _ => None,
    };
    let next = |seed| shrunk.unwrap_or_else(|| next(&command(args, path, seed), seed));
    let untested = service::untested(&cluster);
    if code(&report) == Code::Done && !untested.is_empty() {
        say(report::Verdict::Fail.line(&untested.join("\n      ")));
        return Ok(Code::Found);
    }
    say(report::verdict(&report, next));
    Ok(code(&report))
}

/// Reads the cluster, with these values set over it.
fn load(
    args: &SimArgs,
    path: &Path,
    set: &[String],
    service: &ServiceArgs,
) -> Result<Cluster, Failed> {
    if service::is_program(path) {
        if args.compare || args.record.is_some() {
            return Err(Failed::usage(
                "`--compare` and `--record` do not support services",
            ));
        }
        service::check_settings(set)?;
        return service.load(path, &args.optimise.settings(set), args.optimise.build());
    }
    if !service.is_empty() {
        return Err(Failed::usage(format!(
            "`{}` needs a program, not a cluster file",
            service.words().trim()
        )));
    }
    let mut cluster = cluster::simulated(path, &args.optimise.settings(set))?;
    if args.compare {
        cluster::compare(path, &mut cluster)?;
    }
    Ok(cluster)
}

/// What to do about a seed that fails.
fn next(command: &str, seed: u64) -> String {
    format!(
        "\n  to see what happened:   {command} --log -\n  to find a smaller run:  {command} --shrink seed-{seed}"
    )
}

/// The command that runs one seed again.
fn command(args: &SimArgs, path: &Path, seed: u64) -> String {
    let mut command = format!("pasc sim {}", quoted(&path.display().to_string()));
    for assignment in &args.optimise.settings(&args.set) {
        command += &format!(" --set {}", quoted(assignment));
    }
    if let Some(until) = args.until {
        command += &format!(" --for {until}");
    }
    command + &args.service.words() + compare_option(args) + &format!(" --seed {seed}")
}

/// The option that a repeated run needs to find a difference again.
fn compare_option(args: &SimArgs) -> &'static str {
    if args.compare { " --compare" } else { "" }
}

fn code(report: &Report) -> Code {
    if report.violated > 0 {
        Code::Found
    } else if report.undecided.is_empty() {
        Code::Done
    } else {
        Code::Undecided
    }
}

fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}
