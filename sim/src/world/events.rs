//! Takes each event of the queue to the process, client or fault that it is for.

use super::World;
use crate::log::{Entry, Sort};
use crate::queue::What;
use pasc_vm::timer::Setting;

impl World<'_> {
    pub(super) fn step(&mut self, what: What) -> Result<(), String> {
        if !self.outages.is_empty() && self.defer(what) {
            return Ok(());
        }
        match what {
            What::Deliver {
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
            What::Timer { member, life, due } => self.fire(member, life, due),
            What::Restart { member, life } => self.restart(member as usize, life),
            What::Client { client, token } => self.wake(client as usize, token),
            What::Left {
                from,
                life,
                left,
                frame,
            } => {
                let bytes = self.frames.take(frame);
                if self.hosts[from as usize].left_in(life, left) {
                    self.compare_message(from as usize, &bytes);
                }
                self.frames.give_back(frame, bytes);
                Ok(())
            }
            What::Planned => self.happen(),
            What::Mend { cut } => self.mend(cut as usize),
            What::Boot { node, life } => self.boot(node.into(), life),
            What::Flush { node } => {
                self.flush(node);
                Ok(())
            }
            What::Synced { node, life } => {
                self.synced(node, life);
                Ok(())
            }
            What::WallClock { node } => self.announce_wall_clock(node.into()),
            What::Piece { from, to } => self.next_piece(from, to),
            What::Restore { index, down } => {
                self.restore(index, down);
                Ok(())
            }
            What::Heal { index } => self.heal(index),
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
        let id = self.ids.get(frame as usize).copied().unwrap_or(0);
        let members = self.hosts.len();
        let sender = self.hosts.get(from as usize);
        if sender.is_some_and(|host| !host.left_in(life, left)) {
            self.lose(id, "its sender crashed before it left");
            return Ok(());
        }
        if self.net.is_cut(
            usize::from(self.homes[from as usize]),
            usize::from(self.homes[to as usize]),
        ) {
            self.lose(id, "cut off by a partition");
            return Ok(());
        }
        if to as usize >= members {
            return self.tell(to, id, bytes);
        }
        if !self.hosts[to as usize].is_up() {
            self.lose(id, "its receiver is down");
            return Ok(());
        }
        if self.log.is_some() {
            self.note(Entry::Came { id, to });
        }
        self.receive(from, to, bytes)
    }

    fn fire(&mut self, member: u16, life: u32, due: Setting) -> Result<(), String> {
        let host = &mut self.hosts[member as usize];
        if host.life != life || !host.is_up() {
            return Ok(());
        }
        let Some(order) = host.timers.fire(due) else {
            return Ok(());
        };
        if self.log.is_some() {
            let kind = &self.cluster.kinds[self.cluster.members[member as usize].kind];
            let text = crate::label::timer(&kind.program, &order);
            self.at(member as usize, Sort::Timer, text);
        }
        self.hand(member as usize, &order)
    }
}
