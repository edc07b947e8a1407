//! A simulated node: how its processes stop and start together, and the messages between them and their host.

use super::World;
use super::group::Group;
use super::sending::destination;
use crate::clock::NodeClock;
use crate::history::Wrong;
use crate::log::Sort;
use crate::queue::What;
use crate::schedule::Clock;
use crate::strike::frames;
use pasc_host::control::{Event, HOST};

/// What the processes of a node share.
pub(crate) struct Node {
    pub(crate) clock: NodeClock,
    pub(super) group: Group,
    /// How often the whole node has gone down.
    pub(super) life: u32,
    /// Whether an outage makes it count as down. A slow disk does not.
    pub(crate) is_impaired: bool,
    /// While it is paused, the events that wait for it.
    pub(super) backlog: Option<Vec<What>>,
    /// The extra time that each sync takes.
    pub(super) slow_by: u64,
    /// No sync finishes before this time.
    pub(super) hung_until: u64,
}

impl Node {
    pub(super) fn new(clock: Clock) -> Node {
        Node {
            clock: NodeClock::new(clock),
            group: Group::default(),
            life: 0,
            is_impaired: false,
            backlog: None,
            slow_by: 0,
            hung_until: 0,
        }
    }
}

impl<'c> World<'c> {
    /// The processes of a node.
    pub(crate) fn members_of(&self, node: usize) -> impl Iterator<Item = usize> + use<'c> {
        let members = &self.cluster.members;
        (0..members.len()).filter(move |member| members[*member].node == node)
    }

    /// Stops all processes of a node, and restarts them after `down` microseconds.
    pub(crate) fn halt(&mut self, node: usize, why: &str, down: u64) {
        self.nodes[node].group.crash(&mut self.chance);
        for member in self.members_of(node) {
            self.at(member, Sort::Down, why.to_owned());
            self.take_down(member);
        }
        self.nodes[node].life += 1;
        let (life, node) = (self.nodes[node].life, node as u16);
        self.queue.push(self.time + down, What::Boot { node, life });
    }

    /// Starts a node that was halted.
    pub(super) fn boot(&mut self, node: usize, life: u32) -> Result<(), String> {
        if self.nodes[node].life != life
            || !self.members_of(node).all(|member| self.recover(member))
        {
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
            self.close_connections(member)?;
        }
        self.happen()
    }

    /// Gives a process its first inputs after a start.
    pub(crate) fn start(&mut self, member: usize) -> Result<(), String> {
        if self.hosts[member].must_start() {
            self.hand(member, &pasc_vm::timer::start_input())?;
        }
        let offset = self.clock_of(member).offset(self.time);
        let control = self.cluster.kind_of(member).control;
        for input in control.boot(self.cluster.address(member), offset) {
            self.hand_from_host(member, &input)?;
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
                self.hand_from_host(member, &input)?;
            }
        }
        Ok(())
    }

    /// Hands over an input that nobody would repeat, so a planned fault inside the process waits for the next one.
    pub(super) fn hand_from_host(&mut self, member: usize, input: &[u8]) -> Result<(), String> {
        if !self.hosts[member].is_up() {
            return Ok(());
        }
        if self.log.is_some() {
            let text = format!("gets {}", crate::label::message(self.cluster, input));
            self.at(member, Sort::Host, text);
        }
        let hit = self.hosts[member].hit.take();
        self.hand(member, input)?;
        self.hosts[member].hit = hit;
        Ok(())
    }

    /// Logs and counts what the last handler told its host. Returns false if its changes must not be saved.
    pub(crate) fn take_events(&mut self, member: usize) -> bool {
        let control = &self.cluster.kind_of(member).control;
        let events: Vec<(Event, String)> = frames(&self.given.frames)
            .filter(|bytes| is_for_host(bytes))
            .filter_map(|bytes| control.event(bytes))
            .map(|(event, line)| (event, line.to_owned()))
            .collect();
        for (event, line) in events {
            self.at(member, Sort::Host, format!("reports {event:?}: {line}"));
            match event {
                Event::Notice => {}
                Event::Alarm => self.count("alarms"),
                Event::Diverged => self.count("diverged"),
                Event::Misconfigured => {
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
    pub(crate) fn clock_of(&self, member: usize) -> &NodeClock {
        &self.nodes[usize::from(self.homes[member])].clock
    }
}

pub(super) fn is_for_host(output: &[u8]) -> bool {
    destination(output) == Some(HOST.as_bytes())
}
