//! A run under a campaign that flips bits in the nodes' own code. The node that it hits may fail in any way, but must harm no other.

use super::World;
use crate::check::history::Wrong;
use pasc_inject::framework::watch::{self, Scope, Wish};

/// How long a node stays down when the campaign restarts it, in microseconds.
const DOWN: u64 = 100_000;

impl World<'_> {
    /// Does what the campaign wants before an event at this time. Returns whether the run goes on.
    pub(super) fn obey_watcher(&mut self, time: u64) -> bool {
        match watch::watcher().map_or(Wish::GoOn, |it| it.before_event(time)) {
            Wish::GoOn => {}
            Wish::Restart(node) if self.is_down(node) => {}
            Wish::Restart(node) => self.halt(node, "its node is killed", DOWN),
            Wish::End => {
                self.settings.until = Some(self.time);
                return false;
            }
        }
        true
    }

    /// Faults may hit this node's code until the result is dropped.
    pub(super) fn expose(&self, node: usize) -> Scope {
        match self.cluster.at_risk.contains(&node) {
            true => watch::enter_node(node),
            false => watch::enter_simulator(),
        }
    }

    /// Whether a fault may have left something in a node.
    pub(super) fn is_touched(&self, node: usize) -> bool {
        watch::victim() == Some(node) || self.members_of(node).any(|it| self.hosts[it].is_touched())
    }

    /// A node has found its state wrong. That must not come from a fault in another one.
    pub(super) fn check_confinement(&mut self, node: usize, finding: &str) {
        if let Some(victim) = watch::victim().filter(|_| !self.is_touched(node)) {
            let [victim, name] = [victim, node].map(|it| &self.cluster.nodes[it]);
            let text = format!("after a fault in {victim}, {name} reports: {finding}");
            self.violate(Wrong::Confinement, text);
        }
    }
}
