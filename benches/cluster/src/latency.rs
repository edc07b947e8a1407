//! Latency over throughput for the smallest request and reply, for Figure 1 of the performance page. Applications
//! are never hardened. Users of PBFT ask the primary and compare the replies of all servers themselves, because they cannot
//! trust a gateway.

use crate::Failed;
use crate::args::Args;
use crate::pasc::Cluster;
use serde_json::Value;
use std::time::Duration;

const PAXOS: &str = "servers/paxos/three.toml";
const PBFT: &str = "examples/pbft/cluster.toml";
/// Name, cluster file, nodes and settings.
const CONTENDERS: [(&str, &str, usize, &[&str]); 3] = [
    (
        "plain Paxos",
        PAXOS,
        3,
        &["process.replica.mode=plain", "process.gateway.mode=plain"],
    ),
    ("hardened Paxos", PAXOS, 3, &[]),
    ("PBFT", PBFT, 4, &[]),
];
const IN_MEMORY: &[&str] = &[
    "process.replica.durability=none",
    "process.store.durability=none",
];

/// Reads a key that does not exist, through the log like any other command.
const EMPTY: &str = r#"clients.operation=[{ kind = "other", send = "Call", body = { number = "$seq", command = ["get", ""] } }]"#;
const PORT: usize = 24_200;
/// Long enough for every user of PBFT to find the primary and connect to all servers.
const PBFT_WARMUP: Duration = Duration::from_millis(1500);
const PAXOS_WARMUP: Duration = Duration::from_millis(500);

pub fn run(args: &Args) -> Result<(), Failed> {
    let mut samples = measure(args, "in memory", IN_MEMORY)?;
    samples.extend(measure(args, "on disk", &[])?);
    args.save(&samples)
}

/// All clusters run at the same time, but only one of them has clients.
fn measure(args: &Args, group: &str, durability: &[&str]) -> Result<Vec<Value>, Failed> {
    let mut clusters = Vec::new();
    for (index, (name, file, nodes, own)) in CONTENDERS.into_iter().enumerate() {
        let settings = [durability, own, &[EMPTY]].concat();
        let directory = args.directory.join(name.replace(' ', "-"));
        let port = PORT + 10 * index;
        clusters.push(Cluster::start(file, nodes, port, &directory, &settings)?);
    }
    let counts = match args.clients.as_slice() {
        [] => &[1, 4, 16, 64, 256],
        given => given,
    };
    let mut samples = Vec::new();
    for round in 0..args.rounds {
        for &clients in counts {
            for turn in 0..clusters.len() {
                let index = (turn + round) % clusters.len();
                let (name, file, ..) = CONTENDERS[index];
                let warmup = if file == PBFT {
                    PBFT_WARMUP
                } else {
                    PAXOS_WARMUP
                };
                let sample = clusters[index].measure(clients, warmup, args.time)?;
                samples.push(sample.json(group, name, clients));
            }
        }
        eprintln!("{group}: round {} of {}", round + 1, args.rounds);
    }
    Ok(samples)
}
