//! A simulated node: how its processes stop and recover, alone or together, and their messages to and from the host.

use super::World;
use super::clock::NodeClock;
use super::group::Group;
use super::queue::Event;
use super::sending::is_for_host;
use crate::check::history::Wrong;
use crate::cluster::KindOf;
use crate::config::{Draw, When};
use crate::log::Sort;
use crate::process::fault::frames;
use crate::schedule::Clock;
use pasc_host::control::Event as HostEvent;
use pasc_vm::process::Outputs;

/// What the processes of a node share.
pub(super) struct Node {
    pub(super) clock: NodeClock,
    pub(super) group: Group,
    /// How often the whole node has gone down.
    pub(super) life: u32,
    /// Whether an outage makes it count as down. A slow disk does not.
    pub(super) is_impaired: bool,
    /// While it is paused, the events that wait for it.
    pub(super) backlog: Option<Vec<Event>>,
    /// The extra time that each sync takes.
    pub(super) slow_by: u64,
    /// No sync finishes before this time.
    pub(super) hung_until: u64,
    /// Whether its processes get `Founding`: it may start the cluster with a majority, and has had its disk ever since.
    pub(super) is_founder: bool,
    /// Whether it has lost power, and not started since.
    pub(super) has_doubts: bool,
    /// Whether one of its files was damaged so recently that it may still be healing.
    pub(super) is_damaged: bool,
}

impl Node {
    pub(super) fn new(clock: Clock, is_founder: bool) -> Node {
        Node {
            clock: NodeClock::new(clock),
            group: Group::default(),
            life: 0,
            is_impaired: false,
            backlog: None,
            slow_by: 0,
            hung_until: 0,
            is_founder,
            has_doubts: false,
            is_damaged: false,
        }
    }
}

impl<'c> World<'c> {
    /// The processes of a node.
    pub(super) fn members_of(&self, node: usize) -> impl Iterator<Item = usize> + use<'c> {
        let members = &self.cluster.members;
        (0..members.len()).filter(move |member| members[*member].node == node)
    }

    /// Stops all processes of a node, and restarts them after `down` microseconds.
    pub(super) fn halt(&mut self, node: usize, why: &str, down: u64) {
        self.nodes[node].group.crash(&mut self.chance);
        for member in self.members_of(node) {
            self.take_down(member, why);
        }
        self.nodes[node].life += 1;
        let (life, node) = (self.nodes[node].life, node as u16);
        self.queue
            .push(self.time + down, Event::Boot { node, life });
    }

    /// Starts a node that was halted.
    pub(super) fn boot(&mut self, node: usize, life: u32) -> Result<(), String> {
        if self.nodes[node].life != life {
            return Ok(());
        }
        let loss = self.check_files(node)?;
        if !self.members_of(node).all(|member| self.recover(member)) {
            return Ok(());
        }
        let saved = self
            .members_of(node)
            .map(|member| self.hosts[member].last_time())
            .max();
        let follows_wall = self
            .members_of(node)
            .any(|member| self.cluster.kind_of(member).follows_wall);
        self.nodes[node]
            .clock
            .resume(self.time, saved.unwrap_or(0), follows_wall);
        for member in self.members_of(node) {
            self.resume(member)?;
            if let Some(is_certain) = loss {
                self.announce_loss(member, is_certain)?;
            }
            self.close_connections(member)?;
        }
        self.start_due_faults()
    }

    /// A process stops over a fault, and comes back later.
    pub(super) fn stop(&mut self, member: usize, why: &str) {
        self.count("stopped");
        self.hosts[member].stopped();
        if self.cluster.kind_of(member).anew {
            self.nodes[usize::from(self.homes[member])].is_founder = false;
        }
        if self.has_whole_nodes {
            let down = self.cluster.config.faults.restart.draw(&mut self.chance);
            let why = format!("{}: {why}", self.cluster.address(member));
            return self.halt(self.cluster.members[member].node, &why, down);
        }
        self.take_down(member, why);
        let after = self.cluster.config.faults.restart.draw(&mut self.chance);
        self.restart_after(member, after);
    }

    pub(super) fn restart_after(&mut self, member: usize, after: u64) {
        let (member, life) = (member as u16, self.hosts[member].life);
        self.queue
            .push(self.time + after, Event::Restart { member, life });
    }

    pub(super) fn take_down(&mut self, member: usize, why: &str) {
        self.at(member, Sort::Down, why.to_owned());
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
    pub(super) fn restart(&mut self, member: usize, life: u32) -> Result<(), String> {
        let host = &mut self.hosts[member];
        if host.life != life || host.is_up() || !self.recover(member) {
            return Ok(());
        }
        self.resume(member)?;
        self.start_due_faults()
    }

    /// Loads a process from its disk, and returns whether that worked.
    pub(super) fn recover(&mut self, member: usize) -> bool {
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
    pub(super) fn resume(&mut self, member: usize) -> Result<(), String> {
        let armed = self.hosts[member].armed_timers();
        for order in Outputs::new(&armed) {
            self.order(member, order);
        }
        self.check_invariants(member);
        self.check_agreement(When::Always);
        self.start(member)
    }

    /// Gives a process its first inputs after a start.
    pub(super) fn start(&mut self, member: usize) -> Result<(), String> {
        if self.hosts[member].must_start() {
            self.handle(member, &pasc_vm::timer::start_input())?;
        }
        let offset = self.clock_of(member).offset(self.time);
        let control = self.cluster.kind_of(member).control;
        let address = self.cluster.address(member);
        let is_founder = self.nodes[usize::from(self.homes[member])].is_founder;
        let founding = control.founding(address).filter(|_| is_founder);
        for input in control.boot(address, offset).into_iter().chain(founding) {
            self.handle_from_host(member, &input)?;
        }
        Ok(())
    }

    /// Tells the processes of a running node that its wall clock has stepped.
    pub(super) fn announce_wall_clock(&mut self, node: usize) -> Result<(), String> {
        if self.is_down(node) {
            return Ok(());
        }
        self.nodes[node].clock.save(self.time);
        let offset = self.nodes[node].clock.offset(self.time);
        for member in self.members_of(node) {
            let control = self.cluster.kind_of(member).control;
            if let Some(input) = control.wall_clock(self.cluster.address(member), offset) {
                self.handle_from_host(member, &input)?;
            }
        }
        Ok(())
    }

    /// Hands over an input that nobody would repeat, so a planned fault inside the process waits for the next one.
    pub(super) fn handle_from_host(&mut self, member: usize, input: &[u8]) -> Result<(), String> {
        if !self.hosts[member].is_up() {
            return Ok(());
        }
        if self.log.is_some() {
            let text = format!(
                "gets {}",
                crate::cluster::label::message(self.cluster, input)
            );
            self.at(member, Sort::Host, text);
        }
        let hit = self.hosts[member].hit.take();
        self.handle(member, input)?;
        self.hosts[member].hit = hit;
        Ok(())
    }

    /// Logs and counts what the last handler told its host. Returns false if its changes must not be saved.
    pub(super) fn take_events(&mut self, member: usize) -> bool {
        let KindOf {
            control, copies, ..
        } = self.cluster.kind_of(member);
        let request = frames(&self.given.frames)
            .filter(|bytes| is_for_host(bytes))
            .find_map(|bytes| copies.request(bytes));
        if let Some(request) = request {
            self.request_copy(member, request);
        }
        let events: Vec<(HostEvent, String)> = frames(&self.given.frames)
            .filter(|bytes| is_for_host(bytes))
            .filter_map(|bytes| control.event(bytes))
            .map(|(event, line)| (event, line.to_owned()))
            .collect();
        for (event, line) in events {
            self.at(member, Sort::Host, format!("reports {event:?}: {line}"));
            match event {
                HostEvent::Notice => {}
                HostEvent::Alarm => self.count("alarms"),
                HostEvent::Diverged => self.count("diverged"),
                HostEvent::Misconfigured => {
                    // A real node exits for good, so the run cannot recover.
                    let text = format!("{} is misconfigured: {line}", self.cluster.address(member));
                    self.violate(Wrong::Errors, text);
                    return false;
                }
            }
        }
        true
    }

    /// The clocks of a process's node.
    pub(super) fn clock_of(&self, member: usize) -> &NodeClock {
        &self.nodes[usize::from(self.homes[member])].clock
    }
}
