//! Takes each event of the queue to its process, client or fault. A process handles it, and commits.

use super::World;
use super::queue::Event;
use crate::check::history::Wrong;
use crate::config::{Durability, ModeName};
use crate::log::{Entry, Sort};
use crate::process::fault::{Effect, frames};
use crate::process::machine::End;
use crate::random::mix;
use pasc_vm::timer::Setting;

impl World<'_> {
    pub(super) fn step(&mut self, event: Event) -> Result<(), String> {
        if !self.outages.is_empty() && self.defer(event) {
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
            Event::Timer { member, life, due } => self.fire(member, life, due),
            Event::Restart { member, life } => self.restart(member as usize, life),
            Event::Client { client, token } => self.wake(client as usize, token),
            Event::Left {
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
            Event::Planned => self.start_due_faults(),
            Event::Mend { cut } => self.mend(cut as usize),
            Event::Boot { node, life } => self.boot(node.into(), life),
            Event::Flush { node } => {
                self.flush(node);
                Ok(())
            }
            Event::Synced { node, life } => {
                self.synced(node, life);
                Ok(())
            }
            Event::WallClock { node } => self.announce_wall_clock(node.into()),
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
            Event::Healed { node } => self.end_healing(node.into()),
            Event::Copy { member, life } => self.continue_copy(member.into(), life),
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
            let text = crate::cluster::label::timer(&kind.program, &order);
            self.at(member as usize, Sort::Timer, text);
        }
        self.handle(member as usize, &order)
    }

    /// A process handles a frame or firing.
    pub(super) fn handle(&mut self, member: usize, bytes: &[u8]) -> Result<(), String> {
        let local = self.clock_of(member).now(self.time);
        let mut given = std::mem::take(&mut self.given);
        let host = &mut self.hosts[member];
        let (end, injected) = host.handle(bytes, local, &mut given);
        if self.settings.records == Some(member)
            && (end == End::Done || !host.is_touched() && !matches!(end, End::Refused(_)))
            && let Some(recording) = self.log.as_mut().and_then(|log| log.recording.as_mut())
        {
            let ordinal = host.last_ordinal();
            recording.input(ordinal, local, bytes);
            recording.outputs(ordinal, frames(&given.frames));
        }
        self.given = given;
        self.take_verdicts(member);
        self.outcome.messages += 1;
        let crc = bytes
            .last_chunk::<4>()
            .map_or(0, |crc| u32::from_le_bytes(*crc));
        self.outcome.digest =
            mix(self.outcome.digest ^ self.time ^ (member as u64) << 48 ^ u64::from(crc));
        let had_fault = injected.is_some();
        if let Some(injected) = injected {
            self.count("asc");
            self.count(match injected.effect {
                Effect::Masked => "asc_masked",
                Effect::Trapped => "asc_trapped",
                Effect::Latent => "asc_latent",
                Effect::Omitted => "asc_omitted",
                Effect::Crashed => "asc_crashed",
                Effect::Silent => "asc_silent",
            });
            if self.log.is_some() {
                let text = format!("{}: {}", injected.fault, injected.effect.name());
                self.at(member, Sort::Fault, text);
            }
            let kind = self.cluster.kind_of(member);
            if injected.effect == Effect::Silent && kind.mode != ModeName::Plain {
                let text = format!(
                    "{}: after the fault {} a wrong message or record left with a valid CRC",
                    self.cluster.address(member),
                    injected.fault
                );
                self.violate(Wrong::Confinement, text);
            }
        }
        if matches!(end, End::Done | End::Unhandled) {
            self.hosts[member].timers.succeeded(bytes);
        }
        match end {
            End::Done => self.commit(member),
            End::Unhandled => Ok(()),
            End::Refused(code) => {
                self.count("refused");
                if self.log.is_some() {
                    self.at(member, Sort::Error, format!("refused, {code}"));
                }
                // A fault can make a process refuse a firing. A lost message is sent again by someone, a
                // timer by nobody: a host fires again what was refused and is still set.
                if had_fault && bytes.starts_with(&pasc_vm::timer::MAGIC) {
                    self.order(member, bytes);
                }
                Ok(())
            }
            End::Error(text) => {
                self.count("errors");
                if let Some(due) = self.hosts[member].timers.failed(bytes, local) {
                    self.plan_timer(member, due);
                }
                if self.log.is_some() {
                    // What went wrong, and where.
                    let lines: Vec<&str> = text.lines().take(2).map(str::trim).collect();
                    self.at(member, Sort::Error, lines.join(" "));
                }
                if self.cluster.config.checks.errors && !self.hosts[member].is_touched() {
                    let text = format!("{}: {text}", self.cluster.address(member));
                    self.violate(Wrong::Errors, text);
                }
                Ok(())
            }
            End::Stopped(why) => {
                self.stop(member, &why);
                Ok(())
            }
        }
    }

    /// A handler ran: its record is written, its outputs leave.
    fn commit(&mut self, member: usize) -> Result<(), String> {
        if !self.take_events(member) {
            return Ok(());
        }
        let committed = match self.has_whole_nodes {
            true => self.commit_in_group(member),
            false => self.commit_alone(member),
        };
        if let Err(why) = committed {
            self.stop(member, &why);
            return Ok(());
        }
        let every = u64::from(self.cluster.config.checks.invariants_every);
        if every > 0 && self.hosts[member].handled.is_multiple_of(every) {
            self.check_invariants(member);
        }
        Ok(())
    }

    /// Commits to a log of the process's own, which syncs every record. The error says why the process must stop.
    fn commit_alone(&mut self, member: usize) -> Result<(), String> {
        let durability = self.cluster.kind_of(member).durability;
        let mut leaves = self.handled_at(member);
        if durability != Durability::None {
            let takes = leaves - self.time + self.sync_takes();
            let record = std::mem::take(&mut self.given.records);
            let written = self.hosts[member].disk.write(&record, self.time, takes);
            self.given.records = record;
            let synced = written.map_err(|error| error.to_string())?;
            if durability == Durability::Synced {
                leaves = synced;
            }
            self.hosts[member].snapshot(self.time)?;
        }
        self.send_all(member, leaves);
        Ok(())
    }
}
