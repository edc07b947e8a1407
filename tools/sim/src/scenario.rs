//! Everything that decides a run: drawn from a seed, or read from a replay file.

use crate::cluster::Cluster;
use crate::schedule::Schedule;
use crate::story::Story;

/// The two parts are the tables `[schedule]` and `[story]` of a replay file. Each draws random numbers of its own.
#[derive(Clone, PartialEq, Debug)]
pub struct Scenario {
    /// The load, the network, the clocks, and the faults that follow the clients' progress.
    pub schedule: Schedule,
    /// The faults of computers and the operator's commands, which come at fixed times.
    pub story: Story,
}

impl Scenario {
    /// The scenario of a seed.
    pub fn draw(cluster: &Cluster, seed: u64) -> Scenario {
        Scenario {
            schedule: Schedule::draw(cluster, seed),
            story: Story::draw(cluster, seed),
        }
    }
}
