//! Which nodes and links the faults have left working, and since when.

use crate::cluster::Cluster;
use crate::judge::Fault;
use std::collections::HashMap;

#[derive(Clone, Default)]
struct Node {
    is_down: bool,
    /// How many outages it has.
    outages: u32,
    /// Whether any fault has hit it, and so may explain why it stops by itself.
    has_had_fault: bool,
}

pub(super) struct Health {
    nodes: Vec<Node>,
    /// How many faults cut each link.
    cuts: HashMap<(usize, usize), u32>,
    /// When a crash, partition or outage last began or ended.
    pub(super) changed: u64,
}

fn switch(count: &mut u32, is_on: bool) {
    *count = count.saturating_add_signed(if is_on { 1 } else { -1 });
}

impl Health {
    pub(super) fn new(cluster: &Cluster) -> Health {
        Health {
            nodes: vec![Node::default(); cluster.nodes.len()],
            cuts: HashMap::new(),
            changed: 0,
        }
    }

    pub(super) fn note_fault(&mut self, node: usize, fault: Fault, now: u64) {
        let state = &mut self.nodes[node];
        state.has_had_fault |= !matches!(fault, Fault::Cut { .. });
        match fault {
            Fault::Crash => state.is_down = true,
            Fault::Outage { is_on } => switch(&mut state.outages, is_on),
            Fault::Cut { to, is_on } => switch(self.cuts.entry((node, to)).or_default(), is_on),
            Fault::SlowDisk => {}
            _ => return,
        }
        self.changed = now;
    }

    /// A node that stops without a fault still counts as healthy, so the deadlines go on.
    pub(super) fn note_stop(&mut self, node: usize, now: u64) {
        if self.nodes[node].has_had_fault {
            self.note_fault(node, Fault::Crash, now);
        }
    }

    pub(super) fn note_start(&mut self, node: usize, now: u64) {
        if std::mem::take(&mut self.nodes[node].is_down) {
            self.changed = now;
        }
    }

    pub(super) fn has_outage(&self, node: usize) -> bool {
        self.nodes[node].outages > 0
    }

    fn is_parted(&self, one: usize, other: usize) -> bool {
        let is_cut = |link| self.cuts.get(&link).is_some_and(|count| *count > 0);
        is_cut((one, other)) || is_cut((other, one))
    }

    /// Whether all nodes at risk run and reach each other, and no other than this one has an outage.
    pub(super) fn is_sound_around(&self, cluster: &Cluster, node: usize) -> bool {
        cluster.at_risk.iter().all(|&one| {
            !self.nodes[one].is_down
                && (one == node || !self.has_outage(one))
                && !cluster
                    .at_risk
                    .iter()
                    .any(|other| self.is_parted(one, *other))
        })
    }

    /// More than half of the nodes at risk that work, and reach each other and all nodes that are not at risk.
    pub(super) fn majority(&self, cluster: &Cluster) -> Option<Vec<usize>> {
        let at_risk = &cluster.at_risk;
        let others = Vec::from_iter((0..self.nodes.len()).filter(|node| !at_risk.contains(node)));
        let cuts = |node: usize, among: &[usize]| {
            let is_cut = |other: &&usize| self.is_parted(node, **other);
            among.iter().filter(is_cut).count()
        };
        let works = |node: &usize| {
            !self.nodes[*node].is_down && !self.has_outage(*node) && cuts(*node, &others) == 0
        };
        let mut healthy = Vec::from_iter(at_risk.iter().copied().filter(works));
        // This may miss a majority in a tangle of partitions, but never finds one that does not exist.
        while let Some((1.., worst)) = healthy
            .iter()
            .map(|node| (cuts(*node, &healthy), *node))
            .max()
        {
            healthy.retain(|node| *node != worst);
        }
        (others.iter().all(works) && 2 * healthy.len() > at_risk.len()).then_some(healthy)
    }

    /// Whether a process or client can count on this majority.
    pub(super) fn is_served(&self, cluster: &Cluster, endpoint: usize, majority: &[usize]) -> bool {
        let node = cluster.node_of(endpoint);
        let at_risk = &cluster.at_risk;
        // If only one link is cut, the cluster may give up either of its ends.
        let is_rival = |other: &usize| {
            self.is_parted(node, *other)
                && majority.iter().any(|third| !self.is_parted(*other, *third))
        };
        !at_risk.contains(&node) || majority.contains(&node) && !at_risk.iter().any(is_rival)
    }
}
