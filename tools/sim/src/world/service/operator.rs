//! What the operator does to a service. It follows the manual's steps, but never asks whether now is a good time.

use super::{Standing, World};
use crate::service::MAX_MEMBERS;
use crate::story::Command;
use crate::world::backup::Attempt;
use crate::world::driver::front_of;
use pasc_core::header::build_frame;
use pasc_vm::frame::Frame;
use pasc_vm::process::Outputs;

/// How long a member is down when the operator restarts it, in microseconds.
pub(super) const RESTART: u64 = 50_000;
const BACKUP_PAUSE: u64 = 1_000_000;

impl World<'_> {
    pub(in crate::world) fn command(&mut self, command: Command, node: usize, lasts: u64) {
        let Some(served) = &mut self.service else {
            return;
        };
        let listed = served.listed;
        match command {
            Command::Deploy { version } => {
                for (turn, node) in (0..).zip((node..node + listed).map(|it| it % listed)) {
                    served.members[node].deploy =
                        Some((self.time + lasts * turn / listed as u64, version));
                }
            }
            Command::WrongList { members } => {
                served.members[node].wrong_list = Some(members);
                self.stop(node, RESTART);
            }
            Command::Add => {
                if let Some(node) = served
                    .members
                    .iter()
                    .position(|it| it.standing == Standing::Outside)
                {
                    self.add_member(node, self.time + lasts);
                }
            }
            Command::Remove if served.members[node].standing == Standing::Member => {
                (
                    served.members[node].standing,
                    served.members[node].asks_until,
                ) = (Standing::Leaving, self.time + lasts);
                served.count_losses();
            }
            Command::Remove => {}
            Command::Backup => served.attempt = Some(Attempt::new(node, self.time)),
            Command::Rejoin => {
                if let Some(backup) = served.backup.clone().filter(|_| node < listed) {
                    served.note_damage(node);
                    self.restore_node(&backup, node, true, RESTART);
                }
            }
            Command::Restore => {
                if served.backup.is_some() {
                    self.restore_service();
                }
            }
        }
    }

    pub(in crate::world) fn end_command(&mut self, command: Command, node: usize) {
        let Some(served) = &mut self.service else {
            return;
        };
        if matches!(command, Command::WrongList { .. })
            && served.members[node].wrong_list.take().is_some()
        {
            self.stop(node, RESTART);
        }
    }

    /// Starts a node with itself in the list, and asks for its admission until a time.
    pub(super) fn add_member(&mut self, node: usize, until: u64) {
        let Some(served) = &mut self.service else {
            return;
        };
        served.listed = served.listed.max(node + 1);
        (
            served.members[node].standing,
            served.members[node].asks_until,
        ) = (Standing::Joining, until);
        served.count_losses();
        if !std::mem::replace(&mut self.nodes[node].is_wanted, true) {
            served.members[node].version = served.active_version();
            self.stop(node, RESTART);
        }
    }

    /// Restores all listed members as a new cluster. Without a backup, they start empty. Either way, the loss is known.
    pub(super) fn restore_service(&mut self) {
        let Some(served) = &mut self.service else {
            return;
        };
        let (backup, listed) = (served.backup.take(), served.listed);
        served
            .ledger
            .forgive_since(backup.as_ref().map_or(0, |it| it.began));
        (served.needs_restore, served.attempt) = (false, None);
        for member in &mut served.members[..listed] {
            *member = super::Member {
                standing: Standing::Member,
                version: member.version,
                is_blank: backup.is_none(),
                ..super::Member::default()
            };
        }
        self.count("restores");
        for node in 0..listed {
            self.nodes[node].is_wanted = true;
            match &backup {
                Some(backup) => self.restore_node(backup, node, false, RESTART),
                None => {
                    self.halt(node, "its node is emptied, for lack of a backup", RESTART);
                    self.replace_disk(node, Default::default());
                }
            }
        }
    }

    /// Goes on with the deploy, the backup and the changes of members that are under way.
    pub(super) fn continue_commands(&mut self) -> Result<(), String> {
        if let Some(mut attempt) = self.service.as_mut().and_then(|it| it.attempt.take()) {
            let backup = self
                .continue_backup(&mut attempt)
                .filter(|it| self.is_usable(it));
            self.with_service(|world, served| match backup {
                Some(backup) if served.members[backup.node].stray.is_none() => {
                    world.check_backup(served, &backup);
                    served.attempt = Some(Attempt::new(backup.node, world.time + BACKUP_PAUSE));
                    served.backup = Some(backup);
                }
                _ => served.attempt = Some(attempt),
            });
        }
        for node in 0..MAX_MEMBERS {
            let Some(member) = self.service.as_mut().map(|it| &mut it.members[node]) else {
                break;
            };
            if let Some((_, version)) = member.deploy.take_if(|(due, _)| *due <= self.time) {
                member.version = version;
                self.stop(node, RESTART);
            } else if self.time < member.asks_until {
                let joins = member.standing != Standing::Leaving;
                self.change_members(node, joins)?;
            }
        }
        Ok(())
    }

    /// Asks another member once, as `pasc members` does.
    fn change_members(&mut self, node: usize, joins: bool) -> Result<(), String> {
        let Some(served) = &self.service else {
            return Ok(());
        };
        let others = (0..served.listed).filter(|it| {
            (joins || *it != node)
                && served.members[*it].served.is_some()
                && self.nodes[*it].listens()
        });
        let Some(&asked) = self.chance.pick(&Vec::from_iter(others)) else {
            return Ok(());
        };
        let request = self
            .change_request(asked, node, joins)
            .ok_or("the gateway knows no change of members")?;
        let mut is_done = false;
        self.turn(asked, |core, wires| {
            core.receive(wires, &request)?;
            let mut replies = Outputs::new(&core.results.frames).flat_map(Frame::parse);
            is_done = replies.any(|it| it.body.get(4..) == Some(b"ok"));
            Ok(())
        })?;
        if let Some(served) = self.service.as_mut().filter(|_| is_done) {
            let member = &mut served.members[node];
            (member.standing, member.asks_until) = (
                if joins {
                    Standing::Member
                } else {
                    Standing::Outside
                },
                0,
            );
            self.count("member_changes");
            self.note_node(node, if joins { "is a member" } else { "is no member" });
            if !joins {
                self.nodes[node].is_wanted = false;
                self.stop(node, 0);
            }
        }
        Ok(())
    }

    fn change_request(&self, asked: usize, node: usize, joins: bool) -> Option<Vec<u8>> {
        let (replica, gateway) = self.replica_on(asked)?;
        let program = &self.cluster.kind_of(gateway).program;
        let record = program.message_record(program.find_message(if joins {
            "Join"
        } else {
            "Leave"
        })?)?;
        let mut body = (node as u64 + 1).to_le_bytes().to_vec();
        if joins {
            let place = self
                .cluster
                .config
                .nodes
                .place(node, &self.cluster.nodes[node])
                .ok()?;
            body.extend([&(place.len() as u32).to_le_bytes(), place.as_bytes()].concat());
        }
        Some(build_frame(
            program.types.fingerprint(record),
            &front_of(self.cluster.address(replica)),
            self.cluster.address(gateway),
            &body,
        ))
    }
}
