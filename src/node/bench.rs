//! `pasc bench`: measures how long answers take, and checks them. The clients of a cluster file ask a running cluster, or
//! those of a known protocol ask any server.

use clap::Args;
use pasc_console::exit::{Code, Failed};
use pasc_console::output::print;
use pasc_console::report::{count_grouped, say};
use pasc_host::Span;
use pasc_load::{Crowd, Histogram, Load, Measured, Pace};
use serde_json::json;
use std::path::{Path, PathBuf};

const EXAMPLES: &str = "\
Examples:
  Send requests as fast as the clients in the cluster file can:
    pasc bench cluster.toml

  Send 500 requests per second, however slow the answers are:
    pasc bench cluster.toml --rate 500 --for 1m

  Measure any server that speaks the Redis protocol:
    pasc bench --load redis=127.0.0.1:6379 --clients 128";

/// The heading of options in the help.
const SERVER: &str = "With --load";
/// The widest bar of a chart.
const BAR: u64 = 40;
const QUANTILES: [(&str, f64); 5] = [
    ("p50", 0.5),
    ("p90", 0.9),
    ("p99", 0.99),
    ("p99.9", 0.999),
    ("max", 1.0),
];

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct BenchArgs {
    /// The cluster file, whose table `[clients]` describes the requests
    #[arg(required_unless_present = "load")]
    cluster: Option<PathBuf>,
    /// How long to measure
    #[arg(long = "for", value_name = "DURATION", default_value = "10s", value_parser = Span::parse)]
    time: Span,
    /// How long to send requests before the measurement starts
    #[arg(long, value_name = "DURATION", default_value = "1s", value_parser = Span::parse)]
    warmup: Span,
    /// Send this many requests per second [default: each client sends its next request as soon as it has an answer]
    ///
    /// Latencies are measured from the time at which a request should have been sent, even if no client was free then.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    rate: Option<u32>,
    /// Do not check whether the answers are correct
    #[arg(long)]
    unchecked: bool,
    /// Print the result as a JSON object
    #[arg(long)]
    json: bool,
    /// Override a setting of the cluster file, such as `clients.count=16`
    #[arg(long, value_name = "KEY=VALUE")]
    set: Vec<String>,
    /// Server to measure instead of a cluster, as `redis=ADDRESS:PORT`, `lua=ADDRESS:PORT` (Redis with scripts) or `zookeeper=ADDRESS:PORT`
    ///
    /// If there are several addresses with commas between them, clients are spread over them.
    #[arg(long, value_name = "PROTOCOL=ADDRESS", conflicts_with_all = ["cluster", "set", "unchecked"], help_heading = SERVER)]
    load: Option<Load>,
    /// Number of clients, each with its own connection
    #[arg(long, value_name = "N", default_value_t = 50, requires = "load", value_parser = clap::value_parser!(u16).range(1..), help_heading = SERVER)]
    clients: u16,
    /// Number of requests that a client sends at once
    #[arg(long, value_name = "N", default_value_t = 1, requires = "load", value_parser = clap::value_parser!(u16).range(1..), help_heading = SERVER)]
    pipeline: u16,
    /// Number of keys that each client uses; they are all written once before the measurement
    #[arg(long, value_name = "N", default_value_t = 100, requires = "load", value_parser = clap::value_parser!(u16).range(1..), help_heading = SERVER)]
    keys: u16,
    /// Percentage of requests that write; the others read
    #[arg(long, value_name = "PERCENT", default_value_t = 50, requires = "load", value_parser = clap::value_parser!(u8).range(..=100), help_heading = SERVER)]
    writes: u8,
    /// Length of the values that are written and read
    #[arg(long, value_name = "BYTES", default_value_t = 100, requires = "load", value_parser = clap::value_parser!(u32).range(20..=1_000_000), help_heading = SERVER)]
    size: u32,
}

/// Measures a cluster or server. Exits 1 if an answer is wrong.
pub(crate) fn bench(args: &BenchArgs) -> Result<Code, Failed> {
    let pace = Pace {
        warmup_us: args.warmup.0,
        time_us: args.time.0,
        rate: args.rate,
    };
    let measured = match (&args.load, &args.cluster) {
        (Some(load), _) => measure_server(args, load, pace)?,
        (None, Some(file)) => measure_cluster(args, file, pace)?,
        (None, None) => return Err(Failed::usage("name a cluster file, or use `--load`")),
    };
    let Measured {
        clients,
        latencies,
        wrong,
        undecided,
    } = measured;
    let answers = latencies.len();
    let seconds = args.time.0 as f64 / 1e6;
    let rate = answers as f64 / seconds;
    let quantiles = QUANTILES.map(|(name, at)| (name, latencies.value_at_quantile(at)));
    if args.json {
        let quantiles = quantiles.map(|(name, micros)| (name.to_owned(), json!(micros)));
        let result = json!({
            "clients": clients,
            "operations": answers,
            "seconds": seconds,
            "per_second": rate,
            "latency_us": serde_json::Map::from_iter(quantiles),
            "wrong": wrong,
        });
        print(format!("{result}\n"))?;
    } else {
        let clients = count_grouped(clients, "client");
        let operations = count_grouped(answers, "operation");
        say(format!(
            "{clients}, {operations} in {seconds:.1} s: {rate:.0} per second"
        ));
        let quantiles = quantiles.map(|(name, micros)| format!("{name} {}", millis(micros)));
        say(format!(
            "latency in ms: {}\n{}",
            quantiles.join(", "),
            chart(&latencies)
        ));
    }
    if let Some(text) = undecided {
        say(format!("warning: {text}"));
    }
    match wrong {
        Some(text) => Err(Failed::new(Code::Found, format!("wrong answers: {text}"))),
        None if answers == 0 => Err(Failed::new(
            Code::Undecided,
            "no operation was answered; `pasc status` with this cluster file says why",
        )),
        None => Ok(Code::Done),
    }
}

/// Microseconds as milliseconds.
fn millis(micros: u64) -> String {
    format!("{:.2}", micros as f64 / 1e3)
}

/// A bar chart of the latencies. Each range ends at twice the latency of the one before.
fn chart(latencies: &Histogram<u64>) -> String {
    let ranges = latencies.iter_log(1, 2.0);
    let ranges = ranges.map(|range| {
        (
            range.value_iterated_to() + 1,
            range.count_since_last_iteration(),
        )
    });
    let ranges: Vec<_> = ranges.skip_while(|(_, count)| *count == 0).collect();
    let most = ranges
        .iter()
        .map(|(_, count)| *count)
        .max()
        .unwrap_or(1)
        .max(1);
    let rows = ranges.iter().map(|(to, count)| {
        let bar = "█".repeat((count * BAR).div_ceil(most) as usize);
        let share = 100.0 * *count as f64 / latencies.len() as f64;
        format!("{:>12}  {bar} {share:.1} %", format!("< {}", millis(*to)))
    });
    rows.collect::<Vec<_>>().join("\n")
}

fn measure_server(args: &BenchArgs, load: &Load, pace: Pace) -> Result<Measured, Failed> {
    let crowd = Crowd {
        clients: args.clients,
        pipeline: args.pipeline,
        keys: args.keys,
        writes: args.writes,
        size: args.size as usize,
    };
    let measured = crowd.measure(load, pace);
    measured.map_err(|error| Failed::file(&load.address, error))
}

#[cfg(feature = "sim")]
fn measure_cluster(args: &BenchArgs, file: &Path, pace: Pace) -> Result<Measured, Failed> {
    use pasc_sim::measure::{Error, measure};
    let (mut config, programs) = crate::load::cluster::load(file, &args.set)?;
    let plan = pasc_cluster::Plan::new(file, config.clone(), programs.clone())?;
    // Only the simulator injects faults, and these may name nodes that `--set` has removed.
    config.faults = Default::default();
    let cluster = pasc_sim::Cluster::new(config, programs).map_err(|error| plan.error(error))?;
    if !cluster.has_clients() {
        return Err(plan.error("it has no [clients], which say what to ask"));
    }
    let endpoint_of = |node| {
        let endpoint = plan.endpoint_at(node, plan.look_up(node)?);
        endpoint.map_err(|failed| failed.text.to_string())
    };
    let measured = measure(&cluster, &endpoint_of, pace, !args.unchecked);
    measured.map_err(|error| match error {
        Error::File(text) => plan.error(text),
        Error::Io(error) => Failed::io(error),
    })
}

#[cfg(not(feature = "sim"))]
fn measure_cluster(_: &BenchArgs, _: &Path, _: Pace) -> Result<Measured, Failed> {
    Err(crate::cli::left_out("bench CLUSTER", "sim"))
}
