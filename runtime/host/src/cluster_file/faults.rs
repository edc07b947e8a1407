//! The table `[faults]`, which only the simulator uses.

use super::Range;
use crate::Span;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What goes wrong.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Faults {
    /// Crashes of nodes.
    pub crashes: Range<u32>,
    /// Partitions.
    pub partitions: Range<u32>,
    /// How many of these meet the leader at least.
    pub leader: Range<u32>,
    /// Faults inside of processes.
    pub asc: Range<u32>,
    /// The kinds that they happen in.
    pub asc_in: Option<Vec<String>>,
    /// Changed words of a state.
    pub corrupt: Range<u32>,
    /// The kinds that they happen in.
    pub corrupt_in: Vec<String>,
    /// Writes and syncs that fail.
    pub disk: Range<u32>,
    /// All have begun by then.
    pub within: Span,
    /// How long a node stays down.
    pub down: Range<Span>,
    /// How long a partition lasts.
    pub cut: Range<Span>,
    /// How long a process that trapped stays down.
    pub restart: Range<Span>,
    /// How many nodes may be down at a time.
    pub at_most_down: Option<u32>,
    /// The nodes that may crash or be cut off.
    pub nodes: Option<Vec<String>>,
    /// How partitions cut.
    pub shapes: Vec<Cut>,
    /// Paused nodes.
    pub pauses: Range<u32>,
    /// Periods of slow syncs.
    pub slow_disks: Range<u32>,
    /// Periods in which no sync finishes.
    pub hung_disks: Range<u32>,
    /// Lasting one-way partitions between servers.
    pub one_way: Range<u32>,
    /// Restarts with an empty disk.
    pub lost_disks: Range<u32>,
    /// Restarts from an old copy of the disk.
    pub stale_disks: Range<u32>,
    /// Backups, each followed by a restore of the node or of all nodes.
    pub restores: Range<u32>,
    /// Steps of a wall clock.
    pub clock_steps: Range<u32>,
    /// How long an outage lasts.
    pub lasts: Range<Span>,
    /// The extra time that a slow sync takes.
    pub slow_sync: Range<Span>,
    /// How old the backup of a stale disk is.
    pub backup_age: Range<Span>,
    /// How far a wall clock is off after a step.
    pub clock_error: Range<Span>,
    /// One node loses power, or all do.
    pub power_cuts: Range<u32>,
    /// A block of one of a node's files is damaged.
    pub damaged_disks: Range<u32>,
    /// Whether each pause is a slow handler, so that the peers are told that the node is busy.
    pub slow_handlers: bool,
    /// A node is stopped cleanly or killed, and starts again.
    pub restarts: Range<u32>,
    /// Some calls of a node's disk fail, once or for a while.
    pub disk_errors: Range<u32>,
    /// A node's disk has little or no space for a while.
    pub full_disks: Range<u32>,
    /// A node gets little or no more memory for a while.
    pub memory_shortages: Range<u32>,
    /// A node is killed or loses power between two calls of its disk, often during a start.
    pub interruptions: Range<u32>,
    /// A server runs for a while with a cluster file that lists no other server, sometimes on an empty disk.
    pub stale_files: Range<u32>,
    /// What else that file has: parameters by the name of their process.
    pub stale_params: BTreeMap<String, BTreeMap<String, toml::Value>>,
    /// An operator gives every server an empty disk, each as soon as the one before is ready.
    pub replacements: Range<u32>,
    /// An operator sends a server `Leave`, and takes its disk once no copy is missing.
    pub leaves: Range<u32>,
    /// A server loses its disk. An operator sends another one `Remove`, and then starts the first again.
    pub removals: Range<u32>,
    /// An operator restarts the servers in turn, with `changed_params` or, the next time, without them.
    pub param_changes: Range<u32>,
    /// Parameters by the name of their process.
    pub changed_params: BTreeMap<String, BTreeMap<String, toml::Value>>,
    /// Whether the clients get no answers during replacements and removals.
    pub drain: bool,
    /// A variable, as `PROCESS.VARIABLE`, that must be equal on all servers before the first is replaced.
    pub drain_until_equal: Option<String>,
}

impl Faults {
    /// The faults that affect whole nodes, with their keys.
    pub(crate) fn of_nodes(&self) -> [(&'static str, &Range<u32>); 8] {
        [
            ("faults.pauses", &self.pauses),
            ("faults.slow_disks", &self.slow_disks),
            ("faults.hung_disks", &self.hung_disks),
            ("faults.one_way", &self.one_way),
            ("faults.lost_disks", &self.lost_disks),
            ("faults.stale_disks", &self.stale_disks),
            ("faults.restores", &self.restores),
            ("faults.clock_steps", &self.clock_steps),
        ]
    }
}

/// How a partition cuts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Cut {
    /// A node from all others.
    Isolate,
    /// What a node sends is lost.
    Mute,
    /// What a node is sent is lost.
    Deafen,
    /// All nodes, clients' too, into two sides.
    Split,
    /// One link.
    Link,
}

impl Default for Faults {
    fn default() -> Faults {
        Faults {
            crashes: Range::One(0),
            partitions: Range::One(0),
            leader: Range::One(0),
            asc: Range::One(0),
            asc_in: None,
            corrupt: Range::One(0),
            corrupt_in: Vec::new(),
            disk: Range::One(0),
            within: Span(20_000_000),
            down: Range::Between([Span(50_000), Span(3_000_000)]),
            cut: Range::Between([Span(100_000), Span(4_000_000)]),
            restart: Range::Between([Span(20_000), Span(500_000)]),
            at_most_down: None,
            nodes: None,
            shapes: vec![Cut::Isolate, Cut::Mute, Cut::Deafen, Cut::Split, Cut::Link],
            pauses: Range::One(0),
            slow_disks: Range::One(0),
            hung_disks: Range::One(0),
            one_way: Range::One(0),
            lost_disks: Range::One(0),
            stale_disks: Range::One(0),
            restores: Range::One(0),
            clock_steps: Range::One(0),
            lasts: Range::Between([Span(1_000_000), Span(30_000_000)]),
            slow_sync: Range::Between([Span(50_000), Span(1_000_000)]),
            backup_age: Range::Between([Span(1_000_000), Span(5_000_000)]),
            clock_error: Range::Between([Span(1_000_000), Span(600_000_000)]),
            power_cuts: Range::One(0),
            damaged_disks: Range::One(0),
            slow_handlers: false,
            restarts: Range::One(0),
            disk_errors: Range::One(0),
            full_disks: Range::One(0),
            memory_shortages: Range::One(0),
            interruptions: Range::One(0),
            stale_files: Range::One(0),
            stale_params: BTreeMap::new(),
            replacements: Range::One(0),
            leaves: Range::One(0),
            removals: Range::One(0),
            param_changes: Range::One(0),
            changed_params: BTreeMap::new(),
            drain: false,
            drain_until_equal: None,
        }
    }
}
