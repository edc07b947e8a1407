//! The fault `restores`: backs a node up, and later restores it or its whole cluster.
//!
//! Before the whole cluster is restored, clients are cut off from the moment the backup begins. So every write that they
//! have seen must be in it, and the usual checks of their answers show whether it is.

use super::World;
use super::backup::{Attempt, Backup};
use super::queue::Event;
use crate::computer::Disk;
use crate::schedule::Scope;

/// The time between two attempts, in microseconds.
const RETRY: u64 = 50_000;

/// A restore that has begun, and whose nodes are still running.
pub(super) struct Restoring {
    scope: Scope,
    /// How long the cluster gets to recover, and the backup to begin.
    lasts: u64,
    began: u64,
    attempt: Attempt,
    backup: Option<Backup>,
}

impl World<'_> {
    pub(super) fn begin_restore(&mut self, index: usize, node: usize, scope: Scope, lasts: u64) {
        let restoring = Restoring {
            scope,
            lasts,
            began: self.time,
            attempt: Attempt::new(node, self.time),
            backup: None,
        };
        self.restores.insert(index, restoring);
        self.cut_off_clients(scope, true);
    }

    /// Takes the next step. A node that never allows a backup is left alone.
    pub(super) fn continue_restore(
        &mut self,
        index: usize,
        age: u64,
        down: u64,
    ) -> Result<(), String> {
        let Some(mut restoring) = self.restores.remove(&index) else {
            return Ok(());
        };
        let (scope, lasts) = (restoring.scope, restoring.lasts);
        if restoring.backup.is_none() && self.time < restoring.began + lasts {
            restoring.backup = self.continue_backup(&mut restoring.attempt);
            let pause = if restoring.backup.is_none() {
                RETRY
            } else {
                age
            };
            self.queue
                .push(self.time + pause, Event::Backup { index, age, down });
            self.restores.insert(index, restoring);
            return Ok(());
        }
        let at_risk = self.cluster.at_risk.iter();
        let is_alone = at_risk.filter(|node| self.is_out(**node)).count() == 1;
        if let Some(backup) = &restoring.backup
            && (is_alone || scope == Scope::Member)
            && self.is_usable(backup)
        {
            self.restore_backup(backup, scope, down);
        }
        self.cut_off_clients(scope, false);
        self.queue
            .push(self.time + down + lasts, Event::Heal { index });
        Ok(())
    }

    fn cut_off_clients(&mut self, scope: Scope, cuts: bool) {
        let at_risk = &self.cluster.at_risk;
        let others = (0..self.nodes.len()).filter(|node| !at_risk.contains(node));
        for other in others.filter(|_| scope != Scope::Member) {
            at_risk
                .iter()
                .for_each(|node| self.net.cut(*node, other, cuts));
        }
    }

    fn restore_backup(&mut self, backup: &Backup, scope: Scope, down: u64) {
        self.count("restores");
        for &node in self
            .cluster
            .at_risk
            .iter()
            .filter(|node| **node < self.cluster.served)
        {
            if node == backup.node || scope == Scope::AllNodes {
                self.restore_node(backup, node, scope == Scope::Member, down);
            } else if scope == Scope::OneNode {
                self.halt(node, "its node is emptied for the restore", down);
                self.replace_disk(node, Disk::default());
            }
        }
        if scope != Scope::Member {
            // The new cluster decides the later slots again.
            self.said.clear();
        }
    }
}
