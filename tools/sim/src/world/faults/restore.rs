//! The fault `restores`: backs a node up, and later restores it or its whole cluster.
//!
//! Before the whole cluster is restored, clients are cut off from the moment the backup begins. So every write that they
//! have seen must be in it, and the usual checks of their answers show whether it is.

use crate::computer::Disk;
use crate::judge::{self, Choice, CommandEvent};
use crate::schedule::Scope;
use crate::world::World;
use crate::world::queue::Event;
use crate::world::shell::{BACKUP, BackupOptions, Offers, Source};
use pasc_backup::commands::{Choices, Stopped};

/// The time between two attempts, in microseconds.
const RETRY: u64 = 50_000;

/// A restore that has begun, and whose nodes are still running.
pub(in crate::world) struct Restoring {
    scope: Scope,
    /// How long the cluster gets to recover, and the backup to begin.
    lasts: u64,
    began: u64,
    node: usize,
    offers: Offers,
    /// The id of the node's cluster when these offers were asked for.
    cluster: Option<String>,
    backup: Option<Backup>,
}

struct Backup {
    source: Source,
    /// The id of its cluster, if that had one before the backup began.
    cluster: Option<String>,
}

impl World<'_> {
    pub(in crate::world) fn begin_restore(
        &mut self,
        index: usize,
        node: usize,
        scope: Scope,
        lasts: u64,
    ) {
        let restoring = Restoring {
            scope,
            lasts,
            began: self.time,
            node,
            offers: Offers::new([node].into_iter(), self.time, lasts),
            cluster: self.cluster_of(node),
            backup: None,
        };
        self.faults.restores.insert(index, restoring);
        if scope != Scope::Member {
            self.cut_off_clients(true);
        }
    }

    /// Whether a message that left at this time comes from a cluster that has been replaced since. Clients stay cut off from that cluster.
    pub(in crate::world) fn is_from_replaced_cluster(&self, left: u64) -> bool {
        self.faults.replaced.is_some_and(|time| left <= time)
    }

    /// Takes the next step. A node that never allows a backup is left alone.
    pub(in crate::world) fn continue_restore(
        &mut self,
        index: usize,
        age: u64,
        down: u64,
    ) -> Result<(), String> {
        let Some(mut restoring) = self.faults.restores.remove(&index) else {
            return Ok(());
        };
        let (scope, lasts) = (restoring.scope, restoring.lasts);
        if restoring.backup.is_none() && self.time < restoring.began + lasts {
            restoring.backup = self.continue_backup(&mut restoring)?;
            let pause = if restoring.backup.is_none() {
                RETRY
            } else {
                age
            };
            self.queue
                .push(self.time + pause, Event::Backup { index, age, down });
            self.faults.restores.insert(index, restoring);
            return Ok(());
        }
        let at_risk = self.cluster.at_risk.iter();
        let is_alone = at_risk.filter(|node| self.is_out(**node)).count() == 1;
        if let Some(backup) = &restoring.backup
            && (is_alone || scope == Scope::Member)
        {
            self.restore_backup(backup, restoring.node, scope, down)?;
        }
        if scope != Scope::Member {
            self.cut_off_clients(false);
        }
        self.queue
            .push(self.time + down + lasts, Event::Heal { index });
        Ok(())
    }

    /// Returns the backup once the node has said that it is a replica with every acknowledged write. Otherwise asks again.
    fn continue_backup(&mut self, restoring: &mut Restoring) -> Result<Option<Backup>, String> {
        if !self.collect_offers(&mut restoring.offers) {
            return Ok(None);
        }
        let again = Offers::new([restoring.node].into_iter(), self.time, restoring.lasts);
        let (offers, name) = (
            std::mem::replace(&mut restoring.offers, again),
            &self.cluster.nodes[restoring.node],
        );
        let options = BackupOptions {
            only: Some(name),
            replaces: true,
            forces: false,
            loads: true,
        };
        let taken = self.shell(None).back_up(&self.plan(0)?, offers, options);
        self.report_loaded_states();
        let is_replica = taken
            .is_ok_and(|(archive, _)| archive.parts.iter().all(|it| it.part.verdict.is_replica));
        let cluster = std::mem::replace(&mut restoring.cluster, self.cluster_of(restoring.node));
        Ok(is_replica.then(|| Backup {
            source: self.operators_file(BACKUP).copy(),
            cluster,
        }))
    }

    fn restore_backup(
        &mut self,
        backup: &Backup,
        saver: usize,
        scope: Scope,
        down: u64,
    ) -> Result<(), String> {
        self.count("restores");
        let mut nodes = self.cluster.at_risk.clone();
        nodes.retain(|node| {
            *node < self.cluster.served && (*node == saver || scope != Scope::Member)
        });
        for &node in &nodes {
            self.kill(node, "its node is stopped for a restore", down);
        }
        for node in nodes {
            match node == saver || scope == Scope::AllNodes {
                true => self.restore_node(backup, node, scope == Scope::Member)?,
                false => self.replace_disk(node, Disk::default()),
            }
        }
        if scope != Scope::Member {
            self.faults.replaced = Some(self.time);
            self.report(judge::Event::Choice(Choice::ReplaceCluster {
                source: None,
                first: saver,
            }));
        }
        Ok(())
    }

    /// If a fault gets in the way, the operator mends the computer and tries again.
    fn restore_node(&mut self, backup: &Backup, node: usize, rejoins: bool) -> Result<(), String> {
        let mut restored = self.try_restore(backup, node, rejoins)?;
        if restored.is_err() {
            self.nodes[node].computer().mend();
            restored = self.try_restore(backup, node, rejoins)?;
        }
        // A backup can rejoin only the cluster whose identity it has.
        let mut clusters = (0..self.cluster.served).filter_map(|node| self.cluster_of(node));
        let fits = backup
            .cluster
            .as_ref()
            .is_some_and(|own| clusters.all(|id| id == *own));
        match restored {
            Err(stopped) if rejoins && !fits && !stopped.is_unfinished && !self.is_marked(node) => {
                return Ok(());
            }
            Err(stopped) => {
                let event = judge::Event::Command(CommandEvent::Unrestorable(node));
                self.report_with(event, &format!(": {}", stopped.failed.text));
            }
            Ok(()) => {}
        }
        self.settings
            .records
            .take_if(|member| self.cluster.node_of(*member) == node);
        self.forget_epochs(node);
        Ok(())
    }

    fn try_restore(
        &mut self,
        backup: &Backup,
        node: usize,
        rejoins: bool,
    ) -> Result<Result<(), Stopped>, String> {
        let choices = Choices {
            rejoins,
            replaces: true,
            ..Choices::default()
        };
        let shell = self.shell(Some(&backup.source));
        let restored = shell.restore(
            &self.plan(0)?,
            &self.cluster.nodes[node..=node],
            choices,
            false,
        );
        if shell.os.has_lost_power() {
            self.cut_power(node);
        }
        self.report_loaded_states();
        Ok(restored.map(drop))
    }
}
