//! Takes each event of the queue to its node, client or fault.

use super::World;
use super::queue::Event;
use crate::log::Entry;

impl World<'_> {
    pub(super) fn step(&mut self, event: Event) -> Result<(), String> {
        if self.defer(event) {
            return Ok(());
        }
        match event {
            Event::Deliver {
                from,
                to,
                life,
                left,
                frame,
            } => {
                let bytes = self.frames.take(frame);
                let ended = self.deliver((from, life, left), to, frame, &bytes);
                self.frames.give_back(frame, bytes);
                ended
            }
            Event::Turn { node } => self.wake_node(node.into()),
            Event::Twin { node } => self.run_twin(node.into()),
            Event::Client { client, token } => self.wake(client as usize, token),
            Event::Planned => self.start_due_faults(),
            Event::Mend { cut } => self.mend(cut as usize),
            Event::Boot { node, life } => self.boot(node.into(), life),
            Event::StepEnds { index } => self.end_step(index),
            Event::Ask => self.continue_orders(),
            Event::Round => self.take_round(),
            Event::Call { node } => self.call(node.into()),
            Event::Busy {
                node,
                peer,
                is_busy,
            } => self.announce_busy(node.into(), peer.into(), is_busy),
            Event::Piece { from, to } => self.next_piece(from, to),
            Event::Restore { index, down } => {
                self.restore(index, down);
                Ok(())
            }
            Event::Backup { index, age, down } => self.continue_restore(index, age, down),
            Event::Replace => self.continue_replacement(),
            Event::Healed { node } => self.end_healing(node.into()),

            Event::Heal { index } => self.heal(index),
        }
    }

    /// A message comes.
    fn deliver(
        &mut self,
        (from, life, left): (u16, u32, u64),
        to: u16,
        frame: u32,
        bytes: &[u8],
    ) -> Result<(), String> {
        let id = self.frames.id(frame);
        let members = self.hosts.len();
        let [source, target] = [from, to].map(|end| self.cluster.node_of(end.into()));
        let is_process = usize::from(from) < members;
        if is_process && !self.nodes[source].was_running(life, left) {
            self.lose(id, "its sender crashed before it left");
            return Ok(());
        }
        let is_for_client = usize::from(to) >= members;
        if self.net.is_cut(source, target) || is_for_client && self.is_from_replaced_cluster(left) {
            self.lose(id, "cut off by a partition");
            return Ok(());
        }
        if is_for_client {
            return self.tell(to, id, bytes);
        }
        if self.is_down(target) {
            self.lose(id, "its receiver is down");
            return Ok(());
        }
        if is_process && !self.is_accepted(source, life, target) {
            self.lose(id, "its link is refused or broken");
            return Ok(());
        }
        if self.log.is_some() {
            self.note(Entry::Came { id, to });
        }
        self.receive(from, to, bytes)
    }
}
