//! Injects the faults of the schedule and of the story, and tells the judge of each.

mod departures;
mod outage;
mod planned;
mod replace;
mod restore;
mod steps;
mod twins;
mod watched;

pub(super) use steps::checks_states;
pub(super) use twins::Twin;
pub(super) use watched::{Answers, end_exposure};

use super::World;
use crate::cluster::Cluster;
use crate::computer::Disk;
use crate::judge::{Event, Fault};
use std::collections::BTreeMap;

/// The faults that are under way.
pub(super) struct Faults {
    planned: planned::Planned,
    plot: steps::Plot,
    replacements: replace::Replacements,
    /// Outages that have begun and not ended, by their index in the schedule.
    outages: BTreeMap<usize, outage::Active>,
    /// Those among them that are restores, until the nodes stop.
    restores: BTreeMap<usize, restore::Restoring>,
    /// When the whole cluster was last restored.
    replaced: Option<u64>,
    /// By the node that each claims to be.
    twins: BTreeMap<usize, Twin>,
    /// Since when nothing is wrong any more, and nothing is to come.
    pub(super) calm_since: Option<u64>,
}

impl Faults {
    pub(super) fn new(cluster: &Cluster, seed: u64) -> Faults {
        Faults {
            planned: planned::Planned::default(),
            plot: steps::Plot::default(),
            replacements: replace::Replacements::draw(cluster, seed),
            outages: BTreeMap::new(),
            restores: BTreeMap::new(),
            replaced: None,
            twins: BTreeMap::new(),
            calm_since: None,
        }
    }
}

impl World<'_> {
    pub(super) fn inject(&mut self, node: usize, fault: Fault) {
        self.report(Event::Fault(node, fault));
    }

    /// Kills a node, and starts it again after `down`. The system's cache of its files survives.
    pub(super) fn kill(&mut self, node: usize, why: &str, down: u64) {
        self.inject(node, Fault::Crash);
        self.halt(node, why, down);
    }

    /// The node must be down.
    pub(super) fn cut_power(&mut self, node: usize) {
        self.nodes[node].computer().lose_power();
        self.inject(node, Fault::PowerCut);
    }

    fn wipe(&mut self, node: usize, down: u64) {
        self.kill(node, "its node loses its disk", down);
        self.replace_disk(node, Disk::default());
        self.inject(node, Fault::Wipe);
    }

    /// Cuts the links from the nodes at risk to all others, or mends them.
    fn cut_off_clients(&mut self, is_on: bool) {
        let at_risk = &self.cluster.at_risk;
        for other in (0..self.nodes.len()).filter(|node| !at_risk.contains(node)) {
            for node in at_risk {
                self.cut_link(*node, other, is_on);
            }
        }
    }

    /// Cuts a link in one direction, or mends what has cut it once.
    fn cut_link(&mut self, from: usize, to: usize, is_on: bool) {
        if from != to {
            self.net.cut(from, to, is_on);
            self.inject(from, Fault::Cut { to, is_on });
        }
    }
}
