//! What happens to the computers of a run, and what the operator does: drawn from the seed, or read from a replay file.
//!
//! A story is part of a [`Scenario`](crate::Scenario). Any step can be left out, which is how a story shrinks.

mod command;
mod draw;
mod pairs;
mod slips;

pub use crate::computer::{Call, Errors};
pub use crate::judge::Excuse;
pub use crate::service::Topic;
pub use command::{BackupForm, Command, DumpForm, Origin, Reach, RestoreForm};
pub(crate) use pairs::is_last_step;
pub use pairs::{ACTIONS, count_pairs, count_round};

use crate::cluster::Cluster;
use pasc_host::Span;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Story {
    /// How many nodes run at first.
    pub members: usize,
    /// The size from which a node compacts its log.
    pub(crate) log_bytes: u64,
    /// The time between two checks of a node's files.
    pub scrub_files: Span,
    /// Whether a service keeps so little of its log that members have to copy the state.
    pub(crate) short_log: bool,
    /// Whether the operator leaves `--bootstrap` on, as long as a majority has its data.
    pub bootstrap: bool,
    /// What the run must count at least, by the keys of a report. A story that no longer reaches its subject proves nothing.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub reach: BTreeMap<String, u64>,
    /// The only excuses that the run may need. Without this key, it may need any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) permit: Option<Vec<Excuse>>,
    #[serde(default)]
    pub steps: Vec<Step>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    pub at: Span,
    /// Counted from 0.
    pub node: usize,
    /// How long the fault lasts, or the node stays down.
    pub(crate) lasts: Span,
    pub(crate) act: Act,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum Act {
    Stop,
    Kill,
    PowerCut {
        everywhere: bool,
    },
    /// The node dies before this change of its disk.
    Interrupt {
        after: u32,
        loses_power: bool,
    },
    Damage {
        draw: u32,
    },
    DiskErrors(Errors),
    FullDisk {
        free_bytes: i64,
    },
    SlowDisk {
        by: Span,
    },
    LowMemory {
        bytes: usize,
    },
    Isolate,
    Pause,
    WrongClock {
        seconds: i64,
    },
    Flip {
        draw: u32,
    },
    Wipe,
    /// A second process runs under the node's name, with an empty disk or a copy of the node's.
    Twin {
        is_clone: bool,
    },
    /// The disk is copied, and that copy is put back at the end of the step. Needs a service.
    OldCopy,
    /// Needs a cluster file.
    StaleFile {
        is_empty: bool,
    },
    /// Needs a service.
    Operator(Command),
}

impl Story {
    /// Checks a story from a file. The error is a sentence.
    pub(crate) fn check(&self, cluster: &Cluster) -> Result<(), String> {
        let (nodes, service) = (cluster.served, cluster.service.as_ref());
        let fits = |step: &Step| {
            step.node < nodes
                && match step.act {
                    Act::Operator(
                        Command::Deploy { version }
                        | Command::RestoreAs(RestoreForm {
                            version: Some(version),
                            ..
                        }),
                    ) => service.is_some_and(|it| version < it.versions.len()),
                    Act::Operator(Command::WrongList { members }) if members > nodes => false,
                    Act::Operator(Command::MistypedAdd { other: Some(other) })
                        if other >= nodes =>
                    {
                        false
                    }
                    Act::Operator(_) | Act::OldCopy => service.is_some(),
                    Act::StaleFile { .. } => service.is_none(),
                    Act::WrongClock { seconds } => seconds.unsigned_abs() < 1 << 32,
                    _ => true,
                }
        };
        match self.steps.iter().position(|step| !fits(step)) {
            Some(index) => Err(format!(
                "step {} of `story.steps` names a node, version or number that is out of range; nodes and versions count from 0",
                index + 1
            )),
            None if !self.steps.is_sorted_by_key(|step| step.at.0) => {
                Err("the steps of the story are not in the order of their times".to_owned())
            }
            None if self.members == nodes
                || service.is_some() && (1..nodes).contains(&self.members) =>
            {
                Ok(())
            }
            None => Err(format!(
                "this cluster cannot start with {} members",
                self.members
            )),
        }
    }

    /// A line for each step.
    pub fn tell(&self, cluster: &Cluster) -> String {
        let line = |step: &Step| {
            format!(
                "{:>8.3} s  {}\n",
                step.at.0 as f64 / 1e6,
                step.tell(cluster)
            )
        };
        let start = cluster.service.iter().map(|_| {
            format!(
                "   0.000 s  the service starts on {}\n",
                cluster.nodes[..self.members].join(", ")
            )
        });
        start.chain(self.steps.iter().map(line)).collect()
    }
}

impl Step {
    pub(crate) fn tell(&self, cluster: &Cluster) -> String {
        let (node, lasts) = (&cluster.nodes[self.node], self.lasts);
        match &self.act {
            Act::Stop => format!("{node} is stopped for {lasts}"),
            Act::Kill => format!("{node} is killed, and stays down for {lasts}"),
            Act::PowerCut { everywhere: true } => format!("all nodes lose power for {lasts}"),
            Act::PowerCut { everywhere: false } => format!("{node} loses power for {lasts}"),
            Act::Interrupt { after, loses_power } => {
                let how = if *loses_power {
                    "loses power"
                } else {
                    "is killed"
                };
                format!("{node} {how} in the middle of its disk operations, after {after} of them")
            }
            Act::Damage { .. } => format!("a file of {node} is damaged"),
            Act::DiskErrors(errors) => format!("on {node}, for {lasts}, {errors}"),
            Act::FullDisk { free_bytes } => format!(
                "the disk of {node} has {} bytes left for {lasts}",
                free_bytes.max(&0)
            ),
            Act::SlowDisk { by } => format!("for {lasts}, each sync of {node} takes {by} longer"),
            Act::LowMemory { bytes } => {
                format!("{node} has {bytes} bytes of memory left for {lasts}")
            }
            Act::Isolate => format!("{node} is cut off for {lasts}"),
            Act::Pause => format!("{node} is paused for {lasts}"),
            Act::WrongClock { seconds } => {
                format!("the clock of {node} is off by {seconds:+} s for {lasts}")
            }
            Act::Flip { .. } => format!("a bit flips in the memory of {node}"),
            Act::Wipe => format!("{node} loses its disk, and stays down for {lasts}"),
            Act::Twin { is_clone: true } => {
                format!("a clone of {node} runs on another machine for {lasts}")
            }
            Act::Twin { is_clone: false } => {
                format!("an empty node runs with the id of {node} for {lasts}")
            }
            Act::OldCopy => {
                format!("the disk of {node} is copied, and that copy is put back after {lasts}")
            }
            Act::StaleFile { is_empty } => format!(
                "{node} lists only itself for {lasts}{}",
                if *is_empty {
                    ", and has an empty disk"
                } else {
                    ""
                }
            ),
            Act::Operator(command) => {
                format!("the operator {}", command.tell(cluster, node, lasts))
            }
        }
    }
}

impl Act {
    /// What reports count it as.
    pub(crate) fn key(&self) -> &'static str {
        match self {
            Act::Stop | Act::Kill => "restarts",
            Act::PowerCut { .. } => "power_cuts",
            Act::Interrupt { .. } => "interruptions",
            Act::Damage { .. } => "damaged_disks",
            Act::DiskErrors(_) => "disk_errors",
            Act::FullDisk { .. } => "full_disks",
            Act::SlowDisk { .. } => "slow_disks",
            Act::LowMemory { .. } => "memory_shortages",
            Act::Isolate => "partitions",
            Act::Pause => "pauses",
            Act::WrongClock { .. } => "clock_steps",
            Act::Flip { .. } => "flips",
            Act::Wipe => "lost_disks",
            Act::Twin { .. } => "twins",
            Act::OldCopy => "stale_disks",
            Act::StaleFile { .. } => "stale_files",
            Act::Operator(_) => "commands",
        }
    }
}
