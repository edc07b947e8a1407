//! Waits until a cluster can lose a member.
//!
//! An answer to a client does not show that. A majority answers while another member is still waiting for its vote, or lacks the last
//! writes. A test that kills a member at that moment has caused two faults instead of one.

use super::{page, until};
use std::collections::BTreeMap;

/// The figures that count slots of the log: what Paxos has learned, and what its application has run.
const POSITIONS: [&str; 2] = ["pasc_program_decided", "pasc_program_executed"];
/// SimpleKV has no log. Each of its nodes counts the nodes that have all their keys.
const SERVING: &str = "pasc_program_serving";

/// The metrics of a node, without their labels.
type Figures = BTreeMap<String, u64>;

/// Waits until the nodes with these ports vote, and each has every write that any had before.
#[track_caller]
pub(crate) fn await_caught_up(ports: impl IntoIterator<Item = u16>) {
    let ports = Vec::from_iter(ports);
    let mut goals = BTreeMap::from([(SERVING, ports.len() as u64)]);
    for &port in &ports {
        let mut figures = Figures::new();
        until(&format!("a vote of the node on port {port}"), || {
            figures = read_figures(port);
            is_ready(&figures)
        });
        for name in POSITIONS {
            let goal = goals.entry(name).or_default();
            *goal = figures.get(name).copied().unwrap_or(0).max(*goal);
        }
    }
    for &port in &ports {
        until(&format!("{goals:?} on port {port}"), || {
            let figures = read_figures(port);
            let is_reached =
                |(name, goal): (&&str, &u64)| figures.get(*name).is_none_or(|value| value >= goal);
            is_ready(&figures) && goals.iter().all(is_reached)
        });
    }
}

fn is_ready(figures: &Figures) -> bool {
    figures.get("pasc_ready") == Some(&1)
}

/// Reads `/metrics`, because TLS hides `/status`. The result is empty if the node does not answer.
fn read_figures(port: u16) -> Figures {
    let parse = |line: &str| {
        let (series, value) = line.rsplit_once(' ')?;
        let name = series.split('{').next()?;
        Some((name.to_owned(), value.parse().ok()?))
    };
    page(port, "/metrics").lines().filter_map(parse).collect()
}
