//! How a process goes down, and comes back with what its disk has kept.

use super::World;
use crate::config::When;
use crate::history::Wrong;
use crate::log::Sort;
use crate::queue::What;
use pasc_vm::process::Outputs;

impl World<'_> {
    /// A process stops over a fault, and comes back later.
    pub(crate) fn stop(&mut self, member: usize, why: &str) {
        self.count("stopped");
        self.hosts[member].stopped();
        if self.has_whole_nodes {
            let down = self.cluster.config.faults.restart.draw(&mut self.chance);
            let why = format!("{}: {why}", self.cluster.address(member));
            return self.halt(self.cluster.members[member].node, &why, down);
        }
        self.at(member, Sort::Down, why.to_owned());
        self.take_down(member);
        let after = self.cluster.config.faults.restart.draw(&mut self.chance);
        let life = self.hosts[member].life;
        let member = member as u16;
        self.queue
            .push(self.time + after, What::Restart { member, life });
    }

    pub(crate) fn take_down(&mut self, member: usize) {
        self.changed = self.time;
        let batch = self.synced_batch(member);
        let host = &mut self.hosts[member];
        if host.is_up() {
            self.down += 1;
            self.well = None;
        }
        host.end(self.time);
        let lost = match self.has_whole_nodes {
            true => host.disk.drop_unsynced(batch),
            false => host.disk.crash(self.time, &mut self.chance),
        };
        if lost.unsynced > 0 {
            self.count("crashes_with_unsynced_records");
        }
        if lost.lost > 0 {
            *self.outcome.faults.entry("records_lost").or_default() += lost.lost as u64;
        }
    }

    /// A process starts again.
    pub(crate) fn restart(&mut self, member: usize, life: u32) -> Result<(), String> {
        let host = &mut self.hosts[member];
        if host.life != life || host.is_up() || !self.recover(member) {
            return Ok(());
        }
        self.resume(member)?;
        self.happen()
    }

    /// Loads a process from its disk, and returns whether that worked.
    pub(crate) fn recover(&mut self, member: usize) -> bool {
        if let Err(why) = self.hosts[member].restart() {
            let text = format!("{} cannot restart: {why}", self.cluster.address(member));
            self.violate(Wrong::Recovery, text);
            return false;
        }
        self.down -= 1;
        self.changed = self.time;
        let host = &self.hosts[member];
        if self.settings.records == Some(member)
            && let Some(recording) = self.log.as_mut().and_then(|log| log.recording.as_mut())
        {
            recording.restarted(host.options(), host.last_ordinal());
        }
        self.at(member, Sort::Up, String::new());
        true
    }

    /// Sets the timers of a recovered process, checks its state, and starts it.
    pub(crate) fn resume(&mut self, member: usize) -> Result<(), String> {
        let armed = self.hosts[member].armed_timers();
        for order in Outputs::new(&armed) {
            self.order(member, order);
        }
        self.look_at_invariants(member);
        self.look_at_agreement(When::Always);
        self.start(member)
    }
}
