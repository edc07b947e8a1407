//! Messages and orders that leave in a run: where they go, and what they say.

use super::World;
use super::queue::Event;
use pasc_host::control::HOST;
use pasc_vm::timer::Setting;

impl World<'_> {
    /// Sends what a process gave.
    pub(super) fn send_all(&mut self, member: usize, leaves: u64) {
        let outputs = std::mem::take(&mut self.given.frames);
        for bytes in crate::process::fault::frames(&outputs) {
            if bytes.starts_with(&pasc_vm::timer::MAGIC) {
                self.order(member, bytes);
            } else {
                self.send(member, bytes, leaves);
            }
        }
        self.given.frames = outputs;
    }

    /// An order about a timer.
    pub(super) fn order(&mut self, member: usize, bytes: &[u8]) {
        if let Some(due) = self.hosts[member].timers.take(bytes) {
            self.plan_timer(member, due);
        }
    }

    /// Makes a timer fire when it is due.
    pub(super) fn plan_timer(&mut self, member: usize, due: Setting) {
        let time = self.clock_of(member).time_of(due.deadline).max(self.time);
        let event = Event::Timer {
            member: member as u16,
            life: self.hosts[member].life,
            due,
        };
        self.queue.push(time, event);
    }

    /// A message leaves an endpoint.
    pub(super) fn send(&mut self, from: usize, bytes: &[u8], leaves: u64) {
        let to = destination(bytes).and_then(|address| self.directory.get(address));
        let Some(to) = to.copied() else {
            if is_for_host(bytes) {
                return;
            }
            self.count("nowhere");
            if self.log.is_some() {
                let id = self.sent(from, u16::MAX, bytes);
                self.lose(id, "nobody has this address");
            }
            return;
        };
        self.watch_leader(from, bytes);
        let (node, other) = (
            usize::from(self.homes[from]),
            usize::from(self.homes[usize::from(to)]),
        );
        let fate = self.net.send(node, other, leaves);
        let id = match self.log.is_some() {
            true => self.sent(from, to, bytes),
            false => 0,
        };
        self.watch_message(from, bytes, leaves);
        let life = self.hosts.get(from).map_or(0, |host| host.life);
        if fate.first.is_none() {
            self.count("lost");
            self.lose(id, "dropped by the network");
        }
        if fate.again.is_some() {
            self.count("duplicated");
        }
        for comes in [fate.first, fate.again].into_iter().flatten() {
            let frame = self.frames.keep(bytes);
            if self.log.is_some() {
                self.ids.resize(self.ids.len().max(frame as usize + 1), 0);
                self.ids[frame as usize] = id;
            }
            let event = Event::Deliver {
                from: from as u16,
                to,
                life,
                left: leaves,
                frame,
            };
            self.queue.push(comes, event);
        }
    }
}

/// The destination of a frame, as far as its bytes tell.
pub(super) fn destination(bytes: &[u8]) -> Option<&[u8]> {
    let (sender, length) = (usize::from(*bytes.get(32)?), usize::from(*bytes.get(33)?));
    bytes.get(36 + sender..36 + sender + length)
}

pub(super) fn is_for_host(output: &[u8]) -> bool {
    destination(output) == Some(HOST.as_bytes())
}
