//! Begins and ends the faults of whole nodes: outages and clock steps.

use crate::computer::Disk;
use crate::judge::Fault;
use crate::log::{Entry, Sort};
use crate::schedule::{Outage, Restart};
use crate::world::World;
use crate::world::queue::Event;

/// How long after a partition a server may need to get its vote back, in microseconds.
const READMISSION: u64 = 1_000_000;

/// An outage that has begun.
pub(in crate::world) struct Active {
    node: usize,
    kind: Outage,
    backup: Option<Disk>,
}

impl World<'_> {
    /// Begins the outage with this index in the schedule. Returns false if it has to wait.
    pub(in crate::world) fn begin_outage(
        &mut self,
        index: usize,
        node: usize,
        kind: Outage,
        lasts: u64,
    ) -> bool {
        if !self.may_begin(node, kind) {
            return false;
        }
        let (key, [name, _]) = kind.names();
        // A restore counts once it has got its backup.
        if !matches!(kind, Outage::Restore { .. }) {
            self.count(key);
        }
        self.note_node(node, &format!("{name} begins{}", self.details(node, kind)));
        self.apply(node, kind, true);
        let (mut ends, mut backup) = (Some(self.time + lasts), None);
        match kind {
            Outage::Pause => self.nodes[node].backlog = Some(Vec::new()),
            Outage::HungSync => self.nodes[node].computer().hung_until = self.time + lasts,
            Outage::LostDisk { down } => {
                ends = Some(self.time + down + lasts);
                self.wipe(node, down);
            }
            Outage::StaleDisk { age, down } => {
                ends = Some(self.time + age + down + lasts);
                backup = Some(self.nodes[node].computer().disk.image());
                self.queue
                    .push(self.time + age, Event::Restore { index, down });
            }
            Outage::Restore { scope, age, down } => {
                ends = None;
                self.begin_restore(index, node, scope, lasts);
                self.queue
                    .push(self.time, Event::Backup { index, age, down });
            }
            Outage::SlowSync { .. } | Outage::Deaf | Outage::DeafTo(_) | Outage::Mute => {}
        }
        self.faults
            .outages
            .insert(index, Active { node, kind, backup });
        if let Some(ends) = ends {
            self.queue.push(ends, Event::Heal { index });
        }
        true
    }

    fn may_begin(&self, node: usize, kind: Outage) -> bool {
        let is_slow = |kind| matches!(kind, Outage::SlowSync { .. });
        if is_slow(kind) {
            !self
                .faults
                .outages
                .values()
                .any(|active| is_slow(active.kind))
        } else {
            self.can_spare(node)
        }
    }

    /// Switches the lasting effects of an outage on or off.
    fn apply(&mut self, node: usize, kind: Outage, is_on: bool) {
        if let Outage::SlowSync { takes, everywhere } = kind {
            let slow = if everywhere {
                &self.cluster.at_risk[..]
            } else {
                &[node]
            };
            for node in slow {
                self.nodes[*node].computer().slow_by = if is_on { takes } else { 0 };
            }
            self.inject(node, Fault::SlowDisk);
            return;
        }
        self.nodes[node].is_impaired = is_on;
        self.inject(node, Fault::Outage { is_on });
        if kind == Outage::Pause && self.cluster.config.faults.slow_handlers {
            for other in (0..self.nodes.len()).filter(|other| *other != node) {
                let event = Event::Busy {
                    node: other as u16,
                    peer: node as u16,
                    is_busy: is_on,
                };
                self.queue.push(self.time, event);
            }
        }
        for (from, to) in self.cut_links(node, kind) {
            self.cut_link(from, to, is_on);
        }
    }

    fn cut_links(&self, node: usize, kind: Outage) -> Vec<(usize, usize)> {
        let peers = self
            .cluster
            .at_risk
            .iter()
            .copied()
            .filter(|peer| *peer != node);
        match kind {
            Outage::Deaf => peers.map(|peer| (peer, node)).collect(),
            Outage::DeafTo(nth) => peers.skip(nth).take(1).map(|peer| (peer, node)).collect(),
            Outage::Mute => peers.map(|peer| (node, peer)).collect(),
            _ => Vec::new(),
        }
    }

    fn details(&self, node: usize, kind: Outage) -> String {
        let names = &self.cluster.nodes;
        match kind {
            Outage::SlowSync { takes, everywhere } => {
                let place = if everywhere { " on all nodes" } else { "" };
                format!(", syncs take {} ms longer{place}", takes / 1000)
            }
            Outage::StaleDisk { .. } => ", a backup is taken".to_owned(),
            _ => {
                let text = |(from, to): (usize, usize)| {
                    format!(", {} cannot reach {}", names[from], names[to])
                };
                self.cut_links(node, kind).into_iter().map(text).collect()
            }
        }
    }

    /// Crashes a node, and replaces its data with the backup.
    pub(in crate::world) fn restore(&mut self, index: usize, down: u64) {
        let active = self.faults.outages.get_mut(&index);
        let Some((node, Some(backup))) = active.map(|active| (active.node, active.backup.take()))
        else {
            return;
        };
        self.kill(node, "its node is restored from the backup", down);
        self.replace_disk(node, backup);
    }

    /// Ends an outage.
    pub(in crate::world) fn heal(&mut self, index: usize) -> Result<(), String> {
        let Some(&Active { node, kind, .. }) = self.faults.outages.get(&index) else {
            return Ok(());
        };
        // The node counts as out until it has had a chance to be readmitted.
        let loses_votes = matches!(
            kind,
            Outage::LostDisk { .. } | Outage::StaleDisk { .. } | Outage::Restore { .. }
        );
        if loses_votes
            && self
                .faults
                .planned
                .has_cut_since(self.time.saturating_sub(READMISSION))
        {
            self.queue
                .push(self.time + READMISSION, Event::Heal { index });
            return Ok(());
        }
        self.note_node(node, &format!("{} ends", kind.names().1[0]));
        if kind == Outage::Pause {
            self.resume(node)?;
        }
        self.faults.outages.remove(&index);
        self.apply(node, kind, false);
        self.start_due_faults()
    }

    /// Ends a pause.
    pub(in crate::world) fn resume(&mut self, node: usize) -> Result<(), String> {
        let backlog = self.nodes[node].backlog.take().unwrap_or_default();
        backlog.into_iter().try_for_each(|event| self.step(event))
    }

    /// Tells the processes of a node that another node has become busy, or is no longer.
    pub(in crate::world) fn announce_busy(
        &mut self,
        node: usize,
        peer: usize,
        is_busy: bool,
    ) -> Result<(), String> {
        if is_busy && self.net.is_cut(peer, node) {
            return Ok(());
        }
        let cluster = self.cluster;
        let mut peers = self.members_of(peer).map(|it| cluster.address(it));
        self.turn(node, |core, wires| {
            peers.try_for_each(|busy| {
                core.announce(wires, |control, to| control.peer_busy(to, busy, is_busy))
            })
        })
    }

    /// Keeps an event for later if it is for a paused node, and returns whether it is.
    pub(in crate::world) fn defer(&mut self, event: Event) -> bool {
        let node = match event {
            Event::Deliver { from, to, .. } => {
                let [from, to] = [from, to].map(|end| self.cluster.node_of(end.into()));
                if self.net.is_cut(from, to) {
                    return false;
                }
                to
            }
            Event::Piece { to: member, .. } => self.cluster.node_of(member.into()),
            Event::Turn { node } | Event::Call { node } | Event::Busy { node, .. } => node.into(),
            _ => return false,
        };
        let backlog = self.nodes[node].backlog.as_mut();
        backlog.map(|backlog| backlog.push(event)).is_some()
    }

    /// Sets a node's wall clock. Returns false if that has to wait.
    pub(in crate::world) fn step_clock(
        &mut self,
        node: usize,
        error: i64,
        restart: Option<Restart>,
    ) -> bool {
        let before = self.nodes[node].wall_error;
        match restart {
            Some(_) if !self.can_spare(node) => return false,
            Some(Restart {
                down,
                reboots: true,
            }) => {
                self.nodes[node].reboot = Some(error);
                self.stop(node, down);
            }
            Some(Restart { down, .. }) => {
                self.kill(node, "its node restarts", down);
                self.nodes[node].wall_error = error;
            }
            None => {
                self.nodes[node].wall_error = error;
                self.nudge(node);
            }
        }
        self.count("clock_steps");
        let seconds = (error - before) as f64 / 1e6;
        self.note_node(node, &format!("wall clock steps by {seconds:+.3} s"));
        true
    }

    pub(in crate::world) fn note_node(&mut self, node: usize, text: &str) {
        let text = format!("node {}: {text}", self.cluster.nodes[node]);
        self.note(Entry::All {
            sort: Sort::Host,
            text,
        });
    }
}
