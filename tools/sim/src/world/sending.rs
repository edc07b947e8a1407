//! Messages that leave in a run: where they go, and what they say.

use super::World;
use super::queue::Event;
use pasc_core::header::destination;

impl World<'_> {
    pub(super) fn misroute(&mut self, from: usize, bytes: &[u8]) {
        self.count("nowhere");
        if self.log.is_some() {
            let id = self.sent(from, u16::MAX, bytes);
            self.lose(id, "nobody has this address");
        }
    }

    /// A message leaves an endpoint.
    pub(super) fn send(&mut self, from: usize, bytes: &[u8], leaves: u64) {
        let to = destination(bytes).and_then(|address| self.directory.get(address));
        let Some(to) = to.copied() else {
            return self.misroute(from, bytes);
        };
        self.watch_leader(from, bytes);
        let node = self.cluster.node_of(from);
        let other = self.cluster.node_of(to.into());
        let fate = self.net.send(node, other, leaves);
        let id = match self.log.is_some() {
            true => self.sent(from, to, bytes),
            false => 0,
        };
        self.watch_message(from, bytes);
        let life = self.nodes[node].life();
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
                self.frames.set_id(frame, id);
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
