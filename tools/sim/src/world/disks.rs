//! Cuts the power and damages files, and lets nodes heal as real ones do.
//!
//! These faults come straight from the seed and are no part of the schedule, so shrinking a run keeps all of them.

use super::World;
use super::queue::Event;
use crate::cluster::Cluster;
use crate::config::Draw;
use crate::log::Sort;
use crate::random::Random;

/// A fault that is still to come.
pub(super) struct Incident {
    /// It is due after this many operations, or at this time.
    after: u64,
    pub(super) latest: u64,
    is_damage: bool,
    draw: u64,
}

/// Draws the incidents of a run, the last one first.
pub(super) fn draw(cluster: &Cluster, seed: u64, operations: u64) -> Vec<Incident> {
    let (faults, random) = (&cluster.additions.faults, &mut Random::new(seed, 0x7a));
    let mut all = Vec::new();
    for (count, is_damage) in [(faults.power_cuts, false), (faults.damaged_disks, true)] {
        for _ in (0..count.draw(random)).filter(|_| !cluster.at_risk.is_empty()) {
            // The first tenth of the run is left for the cluster to form.
            let permille = random.between(100, 999);
            all.push(Incident {
                after: operations * 9 / 10 * permille / 1000,
                latest: cluster.config.faults.within.0 / 1000 * permille,
                is_damage,
                draw: random.below(u64::MAX),
            });
        }
    }
    all.sort_by_key(|incident| std::cmp::Reverse(incident.latest));
    all
}

impl World<'_> {
    /// Starts the next incident if it is due and the cluster can bear it.
    pub(super) fn start_due_incident(&mut self) {
        let Some(next) = self.incidents.last() else {
            return;
        };
        let (random, at_risk) = (&mut Random::new(next.draw, 0), &self.cluster.at_risk);
        let node = *random.pick(at_risk).unwrap_or(&0);
        let has_cuts = self.cluster.additions.faults.power_cuts.ends()[1] > 0;
        let is_damage = next.is_damage;
        let cut = match random.below(3) {
            0 if is_damage => &[][..],
            _ if !has_cuts => &[],
            0 => std::slice::from_ref(&node),
            _ => at_risk,
        };
        let is_due = self.outcome.operations >= next.after || self.time >= next.latest;
        let is_paused = |node: &usize| self.nodes[*node].backlog.is_some();
        let is_ready = self.down == 0 && !cut.iter().any(is_paused);
        if !is_due || !is_ready || (is_damage || cut.len() == 1) && !self.can_spare(node) {
            return;
        }
        self.incidents.pop();
        let faults = &self.cluster.config.faults;
        if !cut.is_empty() {
            self.count("power_cuts");
        }
        for node in cut {
            self.nodes[*node].clock.boot += 1;
            self.nodes[*node].has_doubts = true;
            self.halt(*node, "its node loses power", faults.down.draw(random));
            for member in self.kept_on(*node) {
                self.hosts[member].disk.lose_mark(random);
            }
        }
        if is_damage {
            if cut.is_empty() {
                self.halt(node, "its node stops", faults.down.draw(random));
            }
            self.damage(node, random);
        }
    }

    fn damage(&mut self, node: usize, random: &mut Random) {
        let Some(&member) = random.pick(&self.kept_on(node)) else {
            return;
        };
        self.count("damaged_disks");
        let text = self.hosts[member].disk.damage(random);
        self.at(member, Sort::Fault, text);
        // The node needs time to get its data back before the cluster can spare another.
        let faults = &self.cluster.config.faults;
        let ends = self.time + faults.down.ends()[1].0 + faults.lasts.ends()[1].0;
        self.nodes[node].is_impaired = true;
        self.nodes[node].is_damaged = true;
        self.queue.push(ends, Event::Healed { node: node as u16 });
    }

    pub(super) fn end_healing(&mut self, node: usize) -> Result<(), String> {
        self.nodes[node].is_impaired = false;
        self.nodes[node].is_damaged = false;
        self.changed = self.time;
        self.start_due_faults()
    }

    /// Whether all incidents are over.
    pub(super) fn are_disks_well(&self) -> bool {
        self.incidents.is_empty() && !self.nodes.iter().any(|node| node.is_damaged)
    }

    /// Replaces the files of a replica if they are damaged. Returns what its processes must be told: whether a loss is certain.
    pub(super) fn check_files(&mut self, node: usize) -> Result<Option<bool>, String> {
        let has_doubts = std::mem::take(&mut self.nodes[node].has_doubts);
        if !self.nodes[node].is_damaged {
            return Ok(has_doubts.then_some(false));
        }
        let kept = self.kept_on(node);
        let is_replica = |member: &usize| self.cluster.kind_of(*member).control.heals();
        let is_damaged = |member: &usize| self.hosts[*member].has_damaged_files();
        if !kept.iter().any(is_replica) || !kept.iter().any(is_damaged) {
            let is_unsure = |member: &usize| !self.hosts[*member].disk.has_mark();
            return Ok((has_doubts || kept.iter().any(is_unsure)).then_some(false));
        }
        let salvaged = kept.iter().map(|member| self.hosts[*member].salvage());
        let salvaged: Option<Vec<_>> = salvaged.collect();
        self.count(if salvaged.is_some() {
            "salvages"
        } else {
            "total_losses"
        });
        self.nodes[node].is_founder = false;
        self.nodes[node].clock.anchor = None;
        let now = self.nodes[node].clock.now(self.time);
        for (index, member) in kept.into_iter().enumerate() {
            match &salvaged {
                Some(snapshots) => self.hosts[member].restore(&snapshots[index], false, now)?,
                None => self.hosts[member].lose_disk(),
            }
            self.take_verdicts(member);
        }
        Ok(Some(true))
    }

    pub(super) fn announce_loss(&mut self, member: usize, is_certain: bool) -> Result<(), String> {
        let control = self.cluster.kind_of(member).control;
        match control.data_lost(self.cluster.address(member), is_certain) {
            Some(input) => self.handle_from_host(member, &input),
            None => Ok(()),
        }
    }
}
