//! What replication costs: messages and instructions for each command, of Multi-Paxos in two modes and of
//! PBFT, with batches of 1 to 256 commands.
//!
//! `replication [--json FILE]` counts under callgrind, and writes the samples that `benches/plots` draws.
//! `replication PROTOCOL MODE BATCH` is one run. Only the servers' `Process::handle` counts, not applications or clients.

use pasc_benches::callgrind::{self, pasc_measured};
use pasc_benches::replication::{Group, run};
use serde_json::{Value, json};
use std::process::ExitCode;

const BATCHES: [usize; 5] = [1, 4, 16, 64, 256];
/// Name, protocol and mode.
const SYSTEMS: [[&str; 3]; 3] = [
    ["plain Paxos", "paxos", "plain"],
    ["hardened Paxos", "paxos", "lockstep"],
    ["PBFT", "pbft", "plain"],
];

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    if let [protocol, mode, batch] = args.as_slice()
        && let (Some(group), Ok(batch)) = (Group::new(protocol, mode), batch.parse())
    {
        let costs = run(&group, batch, pasc_measured);
        println!("{} {} {}", costs.commands, costs.messages, costs.bytes);
        return ExitCode::SUCCESS;
    }
    let all = || {
        format!(
            "{:#}\n",
            Value::from_iter(BATCHES.into_iter().flat_map(samples))
        )
    };
    match args.as_slice() {
        [] => print!("{}", all()),
        ["--json", file] => std::fs::write(file, all()).expect("the file is written"),
        _ => {
            eprintln!("usage: replication [--json FILE] | PROTOCOL MODE BATCH");
            return ExitCode::from(2);
        }
    }
    ExitCode::SUCCESS
}

/// Counts all systems side by side.
fn samples(batch: usize) -> [Value; SYSTEMS.len()] {
    std::thread::scope(|scope| {
        let runs = SYSTEMS.map(|system| scope.spawn(move || sample(system, batch)));
        runs.map(|run| run.join().expect("the run ends"))
    })
}

fn sample([name, protocol, mode]: [&str; 3], batch: usize) -> Value {
    let counted = callgrind::count(&[protocol, mode, &batch.to_string()]);
    let (instructions, output) = counted.unwrap_or_else(|error| panic!("{error}"));
    let numbers = output.split_whitespace().filter_map(|n| n.parse().ok());
    let &[commands, messages, bytes] = numbers.collect::<Vec<f64>>().as_slice() else {
        panic!("{protocol}, {mode}, {batch}: {output}");
    };
    json!({
        "group": "per command", "system": name, "x": batch,
        "messages": messages / commands,
        "bytes": bytes / commands,
        "instructions": instructions as f64 / commands,
    })
}
