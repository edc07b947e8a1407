//! `pasc bench`: measures how long answers take, and checks them. The clients of a cluster file ask a running cluster, or
//! those of a known protocol ask any server.

use super::crowd;
use super::plan::Plan;
use crate::cluster::{self, in_file};
use crate::exit::{Code, Failed};
use crate::report::{count_grouped, say};
use clap::Args;
use hdrhistogram::Histogram;
use pasc_load::Load;
use pasc_node::Caller;
use pasc_sim::config::Faults;
use pasc_sim::live::Sent;
use pasc_sim::{Cluster, Live, Span};
use serde_json::json;
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

const EXAMPLES: &str = "\
Examples:
  Send requests as fast as the clients in the cluster file can:
    pasc bench cluster.toml

  Send 500 requests per second, however slow the answers are:
    pasc bench cluster.toml --rate 500 --for 1m

  Measure any server that speaks the Redis protocol:
    pasc bench --load redis=127.0.0.1:6379 --clients 128";

/// Longer latencies count as this.
const LONGEST: Duration = Duration::from_secs(3600);
/// Digits of latencies that are kept.
const DIGITS: u8 = 3;
/// The heading of options in the help.
const SERVER: &str = "With --load";
/// The widest bar of a chart.
const BAR: u64 = 40;
/// How long the last answers may take.
pub(super) const PATIENCE: Duration = Duration::from_secs(5);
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
    pub(crate) cluster: Option<PathBuf>,
    /// How long to measure
    #[arg(long = "for", value_name = "DURATION", default_value = "10s", value_parser = Span::parse)]
    pub(crate) time: Span,
    /// How long to send requests before the measurement starts
    #[arg(long, value_name = "DURATION", default_value = "1s", value_parser = Span::parse)]
    pub(crate) warmup: Span,
    /// Send this many requests per second [default: each client sends its next request as soon as it has an answer]
    ///
    /// Latencies are measured from the time at which a request should have been sent, even if no client was free then.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) rate: Option<u32>,
    /// Do not check whether the answers are correct
    #[arg(long)]
    pub(crate) unchecked: bool,
    /// Print the result as a JSON object
    #[arg(long)]
    pub(crate) json: bool,
    /// Override a setting of the cluster file, such as `clients.count=16`
    #[arg(long, value_name = "KEY=VALUE")]
    pub(crate) set: Vec<String>,
    /// Server to measure instead of a cluster, as `redis=ADDRESS:PORT` or `zookeeper=ADDRESS:PORT`
    ///
    /// If there are several addresses with commas between them, clients are spread over them.
    #[arg(long, value_name = "PROTOCOL=ADDRESS", conflicts_with_all = ["cluster", "set", "unchecked"], help_heading = SERVER)]
    pub(crate) load: Option<Load>,
    /// Number of clients, each with its own connection
    #[arg(long, value_name = "N", default_value_t = 50, requires = "load", value_parser = clap::value_parser!(u16).range(1..), help_heading = SERVER)]
    pub(crate) clients: u16,
    /// Number of requests that a client sends at once
    #[arg(long, value_name = "N", default_value_t = 1, requires = "load", value_parser = clap::value_parser!(u16).range(1..), help_heading = SERVER)]
    pub(crate) pipeline: u16,
    /// Number of keys that each client uses; they are all written once before the measurement
    #[arg(long, value_name = "N", default_value_t = 100, requires = "load", value_parser = clap::value_parser!(u16).range(1..), help_heading = SERVER)]
    pub(crate) keys: u16,
    /// Percentage of requests that write; the others read
    #[arg(long, value_name = "PERCENT", default_value_t = 50, requires = "load", value_parser = clap::value_parser!(u8).range(..=100), help_heading = SERVER)]
    pub(crate) writes: u8,
    /// Length of the values that are written and read
    #[arg(long, value_name = "BYTES", default_value_t = 100, requires = "load", value_parser = clap::value_parser!(u32).range(20..=1_000_000), help_heading = SERVER)]
    pub(crate) size: u32,
}

/// What was measured.
pub(super) struct Measured {
    pub(super) clients: u64,
    /// In microseconds.
    pub(super) latencies: Histogram<u64>,
    /// What was wrong with the answers, if anything.
    pub(super) wrong: Option<String>,
    /// Why nobody knows whether they were right.
    pub(super) undecided: Option<String>,
}

/// An empty histogram.
pub(super) fn histogram() -> Result<Histogram<u64>, Failed> {
    let latencies = Histogram::new_with_bounds(1, LONGEST.as_micros() as u64, DIGITS);
    latencies.map_err(|error| Failed::usage(error.to_string()))
}

/// Measures a cluster or server. Exits 1 if an answer is wrong.
pub(crate) fn bench(args: &BenchArgs) -> Result<Code, Failed> {
    let measured = match (&args.load, &args.cluster) {
        (Some(load), _) => crowd::measure(args, load)?,
        (None, Some(file)) => measure_cluster(args, file)?,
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
        let mut out = crate::output::Standard::new();
        out.write(format!("{result}\n").as_bytes())?;
        out.flush()?;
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
        None if answers == 0 => Err(Failed::new(Code::Undecided, "no operation was answered")),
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

fn measure_cluster(args: &BenchArgs, file: &Path) -> Result<Measured, Failed> {
    let (mut config, programs) = cluster::load(file, &args.set)?;
    let plan = Plan::new(file, config.clone(), programs.clone())?;
    // Only the simulator injects faults, and these may name nodes that `--set` has removed.
    config.faults = Faults::default();
    let cluster = Cluster::new(config, programs).map_err(|error| in_file(file, error))?;
    if !cluster.has_clients() {
        let text = "it has no [clients], which say what to ask".to_owned();
        return Err(in_file(file, text));
    }
    let mut live = Live::new(&cluster, now());
    let latencies = ask(args, &plan, &mut live)?;
    let (wrong, undecided) = match args.unchecked {
        true => (None, None),
        false => live.check(),
    };
    let clients = cluster.clients() as u64;
    Ok(Measured {
        clients,
        latencies,
        wrong,
        undecided,
    })
}

/// Microseconds since the epoch.
pub(super) fn now() -> u64 {
    let time = SystemTime::now().duration_since(UNIX_EPOCH);
    time.map_or(0, |time| time.as_micros() as u64)
}

fn ask(args: &BenchArgs, plan: &Plan, live: &mut Live) -> Result<Histogram<u64>, Failed> {
    let broken = |error: std::io::Error| Failed::new(Code::Io, error.to_string());
    let wrong = |error: String| plan.error(error);
    let mut caller = Caller::new().map_err(broken)?;
    // A connection for each client and node.
    let mut connections: HashMap<(usize, usize), usize> = HashMap::new();
    let mut owners: Vec<usize> = Vec::new();
    let mut latencies = histogram()?;
    let (origin, began) = (now(), Instant::now());
    let time = || origin + began.elapsed().as_micros() as u64;
    let start = origin + args.warmup.0;
    let end = start + args.time.0;
    let mut planned = origin;
    let mut sent: Vec<Sent> = Vec::new();
    let mut arrived: Vec<(usize, Vec<u8>)> = Vec::new();
    loop {
        let current = time();
        if current >= end && (live.is_idle() || current >= end + PATIENCE.as_micros() as u64) {
            break;
        }
        while current < end && live.has_free() && args.rate.is_none_or(|_| planned <= current) {
            let since = args.rate.map_or(current, |_| planned);
            live.begin(since, current, &mut sent).map_err(wrong)?;
            planned += args.rate.map_or(0, |rate| 1_000_000 / u64::from(rate));
        }
        live.repeat(current, &mut sent).map_err(wrong)?;
        for (client, process, frame) in sent.drain(..) {
            let node = plan.members.all[process].node;
            let connection = match connections.get(&(client, node)) {
                Some(connection) => *connection,
                None => {
                    let connection = caller.add(plan.address(node)?);
                    connections.insert((client, node), connection);
                    owners.push(client);
                    connection
                }
            };
            caller.send(connection, &frame);
        }
        let next = live.next().unwrap_or(end);
        let next = if args.rate.is_some() && live.has_free() {
            next.min(planned)
        } else {
            next
        };
        let wait =
            Duration::from_micros(next.saturating_sub(current)).min(Duration::from_millis(100));
        let taken = caller.wait(wait, |connection, frame| {
            arrived.push((connection, frame.to_vec()))
        });
        taken.map_err(broken)?;
        let current = time();
        for (connection, frame) in arrived.drain(..) {
            let took = live.receive(owners[connection], &frame, current, &mut sent);
            if let Some(took) = took
                && (start..end).contains(&current)
            {
                latencies.saturating_record(took.max(1));
            }
        }
    }
    Ok(latencies)
}
