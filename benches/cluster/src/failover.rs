//! How long clients wait when the leader is killed, and whether anything is lost.

use crate::Failed;
use crate::args::Args;
use crate::pasc::Cluster;
use crate::sample::median;
use crate::writes::sync_ms;
use serde_json::Value;
use std::time::Duration;

const PORT: usize = 24_900;
const CLIENTS: usize = 8;
/// The longest median wait that is acceptable.
const MAX_MS: f64 = 400.0;

/// Kills the leader once per round, while `pasc bench` sends commands and checks the answers.
pub fn run(args: &Args) -> Result<(), Failed> {
    let mut cluster = Cluster::start("servers/paxos/three.toml", 3, PORT, &args.directory, &[])?;
    let mut waits = Vec::new();
    let mut syncs = Vec::new();
    while waits.len() < args.rounds {
        syncs.push(sync_ms(&args.directory)?);
        let load = cluster.bench(CLIENTS, Duration::ZERO, args.time).spawn()?;
        std::thread::sleep(args.time / 3);
        let leader = leader(&cluster.status()?).ok_or("there is no leader")?;
        cluster.kill(leader)?;
        let output = load.wait_with_output()?;
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into());
        }
        let result: Value = serde_json::from_slice(&output.stdout)?;
        let longest = result["latency_us"]["max"].as_f64();
        waits.push(longest.ok_or("`pasc bench` printed no latency")? / 1e3);
        cluster.restart(leader)?;
        // The server has to catch up before the next one is killed.
        std::thread::sleep(args.time / 3);
        eprint!("\r{} of {} leaders killed", waits.len(), args.rounds);
    }
    let longest = waits.iter().copied().fold(0.0, f64::max);
    let (middle, sync) = (median(waits), median(syncs));
    println!("\nNo answer was wrong, and nothing that was acknowledged got lost.");
    println!(
        "Longest wait of a client: median {middle:.0} ms, highest {longest:.0} ms. A sync takes {sync:.2} ms."
    );
    let is_met = if middle < MAX_MS { "met" } else { "not met" };
    println!("A median of less than {MAX_MS} ms is wanted: {is_met}");
    Ok(())
}

/// The node whose server leads with the highest ballot.
fn leader(status: &Value) -> Option<usize> {
    let nodes = status.as_array()?.iter().enumerate();
    let ballots = nodes.filter_map(|(index, node)| {
        let mut servers = node["processes"]
            .as_array()?
            .iter()
            .map(|process| &process["Observed"]);
        Some((
            servers.find(|server| server["leads"] == true)?["ballot"].as_i64()?,
            index,
        ))
    });
    ballots.max().map(|(_, index)| index)
}
