//! Backs a node up as `pasc backup` does, and restores it or its whole cluster as `pasc restore` does.
//!
//! Before the whole cluster is restored, clients are cut off from the moment the backup begins. So every write that they
//! have seen must be in it, and the usual checks of their answers show whether it is.

use super::World;
use super::queue::Event;
use crate::config::Durability;
use crate::schedule::Scope;
use pasc_host::control::Verdict;

/// The number of each member of a node, and its snapshot.
type Snapshots = Vec<(usize, Vec<u8>)>;

/// The time between two attempts, in microseconds.
const RETRY: u64 = 50_000;

/// A restore that has begun, and whose nodes are still running.
pub(super) struct Restoring {
    node: usize,
    scope: Scope,
    /// How long the cluster gets to recover, and the backup to begin.
    lasts: u64,
    began: u64,
    /// The time of the beginning on the node's clock.
    since: u64,
    /// Each process of the node with its snapshot, once the backup is taken.
    backup: Vec<(usize, Vec<u8>)>,
}

impl World<'_> {
    pub(super) fn begin_restore(&mut self, index: usize, node: usize, scope: Scope, lasts: u64) {
        let restoring = Restoring {
            node,
            scope,
            lasts,
            began: self.time,
            since: self.nodes[node].clock.now(self.time),
            backup: Vec::new(),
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
        let is_taken = !restoring.backup.is_empty();
        if !is_taken && self.time < restoring.began + lasts {
            restoring.backup = self.take_backup(&restoring)?.unwrap_or_default();
            let pause = if restoring.backup.is_empty() {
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
        if is_taken && (is_alone || scope == Scope::Member) {
            self.restore_backup(&restoring, down)?;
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

    pub(super) fn kept_on(&self, node: usize) -> Vec<usize> {
        let is_kept = |member: &usize| self.cluster.kind_of(*member).durability != Durability::None;
        self.members_of(node).filter(is_kept).collect()
    }

    /// The snapshots of a node, if its processes say that it is a replica with every acknowledged write.
    fn take_backup(&mut self, restoring: &Restoring) -> Result<Option<Snapshots>, String> {
        let mut verdicts = Vec::new();
        for member in self.members_of(restoring.node) {
            let (control, address) = (
                self.cluster.kind_of(member).control,
                self.cluster.address(member),
            );
            if let Some(input) = control.backup_wanted(address, restoring.since) {
                self.given.clear();
                self.handle_from_host(member, &input)?;
                verdicts.push(
                    control
                        .backup_verdict(&self.given.frames)
                        .unwrap_or_default(),
                );
            }
        }
        let verdict = Verdict::of_all(verdicts);
        if !verdict.is_replica || verdict.problem.is_some() {
            return Ok(None);
        }
        let members = self.kept_on(restoring.node).into_iter();
        let snapshots = members.map(|member| Some((member, self.hosts[member].backup()?)));
        Ok(snapshots.collect())
    }

    fn restore_backup(&mut self, restoring: &Restoring, down: u64) -> Result<(), String> {
        let (source, scope) = (restoring.node, restoring.scope);
        self.count("restores");
        // The old cluster's identity would keep its last messages out.
        let network = &self.cluster.config.network;
        let down = down + network.delay.ends()[1].0 + network.reorder_by.0;
        for node in self.cluster.at_risk.clone() {
            if node != source && scope == Scope::Member {
                continue;
            }
            self.halt(node, "its node is restored from the backup", down);
            self.nodes[node].clock.anchor = None;
            let is_empty = node != source && scope == Scope::OneNode;
            self.nodes[node].is_founder = !is_empty && scope != Scope::Member;
            for member in self.kept_on(node) {
                let kind = self.cluster.members[member].kind;
                let mut saved = restoring.backup.iter();
                match saved.find(|(saver, _)| self.cluster.members[*saver].kind == kind) {
                    Some((saver, snapshot)) if !is_empty => {
                        self.inherit_connections(*saver, member);
                        let now = self.nodes[node].clock.now(self.time);
                        self.hosts[member].restore(snapshot, scope != Scope::Member, now)?;
                        self.take_verdicts(member);
                    }
                    _ => self.hosts[member].lose_disk(),
                }
            }
        }
        if scope != Scope::Member {
            // The new cluster decides the later slots again.
            self.said.clear();
        }
        Ok(())
    }

    /// Makes sure that a process gets `Closed` for the connections of the one whose state it takes over.
    fn inherit_connections(&mut self, from: usize, to: usize) {
        let open = self
            .unread
            .keys()
            .filter(|(of, _)| usize::from(*of) == from);
        for client in open.map(|(_, client)| *client).collect::<Vec<_>>() {
            self.unread.entry((to as u16, client)).or_default();
        }
    }
}
