//! Faults that affect a whole node: lasting outages, and steps of its wall clock.
//!
//! They use random numbers of their own, so enabling them does not change which other faults a seed draws.

use super::{Aim, Happening, Planned, operations, purpose};
use crate::cluster::Cluster;
use crate::config::{Draw, Range};
use crate::random::Random;
use serde::{Deserialize, Serialize};

/// A lasting fault of a node. Times are in microseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outage {
    /// The node does nothing. Its clock runs on, and its inputs wait.
    Pause,
    /// Syncs are slow.
    SlowSync {
        /// The extra time for each sync.
        takes: u64,
        /// Whether the disks of its peers are slow too.
        everywhere: bool,
    },
    /// No sync finishes.
    HungSync,
    /// The node receives nothing from its peers.
    Deaf,
    /// The node receives nothing from one peer: this one among the others, counted from 0.
    DeafTo(usize),
    /// Its peers receive nothing from the node.
    Mute,
    /// The node crashes, and restarts with an empty disk.
    LostDisk {
        /// How long it stays down.
        down: u64,
    },
    /// The disk is backed up. Later the node crashes, and restarts from that backup.
    StaleDisk {
        /// The time between backup and crash.
        age: u64,
        /// How long it stays down.
        down: u64,
    },
    /// The node is backed up once its programs allow it. Later, nodes are restored from that backup.
    Restore {
        /// Which nodes.
        scope: Scope,
        /// The time between backup and restore.
        age: u64,
        /// How long they stay down.
        down: u64,
    },
}

/// What is restored from the backup of a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Scope {
    /// That node, which rejoins its cluster.
    Member,
    /// All nodes, as a new cluster.
    AllNodes,
    /// That node, as a new cluster in which the others start empty.
    OneNode,
}

/// A restart during which the wall clock steps.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Restart {
    /// How long the node stays down, in microseconds.
    pub down: u64,
    /// Whether the machine reboots, so that the node cannot measure this time.
    pub(crate) reboots: bool,
}

impl Outage {
    /// Its key in `[faults]` and in reports, and its name in the singular and plural.
    pub(crate) fn names(self) -> (&'static str, [&'static str; 2]) {
        match self {
            Outage::Pause => ("pauses", ["pause", "pauses"]),
            Outage::SlowSync { .. } => ("slow_disks", ["slow disk", "slow disks"]),
            Outage::HungSync => ("hung_disks", ["hung disk", "hung disks"]),
            Outage::Deaf | Outage::DeafTo(_) | Outage::Mute => {
                ("one_way", ["one-way partition", "one-way partitions"])
            }
            Outage::LostDisk { .. } => ("lost_disks", ["lost disk", "lost disks"]),
            Outage::StaleDisk { .. } => ("stale_disks", ["stale disk", "stale disks"]),
            Outage::Restore { .. } => ("restores", ["restore", "restores"]),
        }
    }

    /// The longest time that it contains.
    pub(super) fn longest(self) -> u64 {
        match self {
            Outage::SlowSync { takes, .. } => takes,
            Outage::LostDisk { down } => down,
            Outage::StaleDisk { age, down } | Outage::Restore { age, down, .. } => age.max(down),
            _ => 0,
        }
    }
}

/// Draws the outages and clock steps of a run.
pub(super) fn draw(cluster: &Cluster, seed: u64) -> Vec<Planned> {
    if cluster.at_risk.is_empty() {
        return Vec::new();
    }
    let random = &mut Random::new(seed, purpose::OUTAGES);
    let faults = &cluster.config.faults;
    let mut all = outages(cluster, random);
    for _ in 0..faults.clock_steps.draw(random) {
        all.push(clock_step(cluster, random));
    }
    let total = u64::from(operations(cluster).iter().sum::<u32>());
    let plan = |what| {
        // The first tenth of the run is left for the cluster to form.
        let permille = random.between(100, 999);
        Planned {
            after: (total * 9 / 10 * permille / 1000) as u32,
            latest: faults.within.0 / 1000 * permille,
            what,
        }
    };
    all.into_iter().map(plan).collect()
}

fn outages(cluster: &Cluster, random: &mut Random) -> Vec<Happening> {
    let faults = &cluster.config.faults;
    let mut all = Vec::new();
    let mut add = |count: Range<u32>, kind: &dyn Fn(&mut Random) -> Outage| {
        for _ in 0..count.draw(random) {
            let (aim, kind) = (aim(cluster, random), kind(random));
            let lasts = match kind {
                // The node needs time to get its data back before the cluster can spare another.
                Outage::LostDisk { .. } | Outage::StaleDisk { .. } | Outage::Restore { .. } => {
                    faults.lasts.ends()[1].0
                }
                _ => faults.lasts.draw(random),
            };
            all.push(Happening::Outage { aim, kind, lasts });
        }
    };
    add(faults.pauses, &|_| Outage::Pause);
    add(faults.hung_disks, &|_| Outage::HungSync);
    add(faults.slow_disks, &|random| Outage::SlowSync {
        takes: faults.slow_sync.draw(random),
        everywhere: random.chance(0.5),
    });
    add(faults.one_way, &|random| match random.below(4) {
        0 => Outage::Mute,
        1 => Outage::DeafTo(random.below(cluster.at_risk.len() as u64 - 1) as usize),
        _ => Outage::Deaf,
    });
    add(faults.lost_disks, &|random| Outage::LostDisk {
        down: faults.down.draw(random),
    });
    add(faults.stale_disks, &|random| Outage::StaleDisk {
        age: faults.backup_age.draw(random),
        down: faults.down.draw(random),
    });
    add(faults.restores, &|random| Outage::Restore {
        scope: [Scope::Member, Scope::AllNodes, Scope::OneNode][random.below(3) as usize],
        age: faults.backup_age.draw(random),
        down: faults.down.draw(random),
    });
    all
}

fn clock_step(cluster: &Cluster, random: &mut Random) -> Happening {
    let faults = &cluster.config.faults;
    let size = faults.clock_error.draw(random).cast_signed();
    Happening::ClockStep {
        aim: aim(cluster, random),
        error: if random.chance(0.5) { size } else { -size },
        restart: (random.below(3) > 0).then(|| Restart {
            down: faults.down.draw(random),
            reboots: random.chance(0.5),
        }),
    }
}

fn aim(cluster: &Cluster, random: &mut Random) -> Aim {
    let node = *random.pick(&cluster.at_risk).unwrap_or(&0);
    if random.below(3) == 0 {
        Aim::Leader(node)
    } else {
        Aim::Node(node)
    }
}
