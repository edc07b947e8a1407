//! What the operator does to a service. It follows the manual's steps, but never asks whether now is a good time.

use super::{Served, Standing, World};
use crate::check::history::Wrong;
use crate::computer::{Os, lock};
use crate::log::{Entry, Sort};
use crate::service::MAX_MEMBERS;
use crate::service::trail::data_of;
use crate::story::{BackupForm, Command, Origin, Reach, RestoreForm, is_last_step};
use crate::world::shell::{Shell, Source};
use crate::world::start::DIRECTORY;
use pasc_console::exit::Failed;
use pasc_core::storage::directory::{delete_state, has_state};
use pasc_core::storage::files::Files;

/// How long a member is down when the operator restarts it, in microseconds.
pub(super) const RESTART: u64 = 50_000;

/// When a command dies.
#[derive(Clone, Copy)]
pub(super) struct Interruption {
    pub(super) after: u32,
    pub(super) loses_power: bool,
    /// Whether a search relies on the command having ended by then.
    is_final: bool,
}

impl World<'_> {
    pub(in crate::world) fn command(
        &mut self,
        command: Command,
        node: usize,
        lasts: u64,
    ) -> Result<(), String> {
        let Some(served) = &mut self.service else {
            return Ok(());
        };
        let (listed, tries_pairs) = (served.listed, served.service.tries_pairs);
        let interruption = served.interruption.take().map(|it| Interruption {
            is_final: tries_pairs && is_last_step(command, it.after),
            ..it
        });
        let usual = |reach| RestoreForm::usual(Origin::Backup, reach);
        match command {
            Command::Interrupt { after, loses_power } => {
                served.interruption = Some(Interruption {
                    after,
                    loses_power,
                    is_final: false,
                });
            }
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
                    self.start_new_member(node);
                    self.order_addition(node, lasts, interruption)?;
                }
            }
            Command::Remove => self.order_removal(node, lasts, interruption)?,
            Command::ResetTime => self.order_time_reset(lasts, interruption)?,
            Command::Fresh => self.delete_state(node, interruption),
            Command::Backup => {
                let form = BackupForm {
                    replaces: true,
                    forces: false,
                    is_quick: true,
                };
                self.begin_backup(form, node, true, interruption);
            }
            Command::BackupAs(form) => self.begin_backup(form, node, false, interruption),
            Command::Dump(form) => self.dump(form, node, interruption),
            Command::Rejoin => {
                self.begin_restoration(usual(Reach::Rejoin), node, lasts, interruption)?
            }
            Command::Restore => {
                self.begin_restoration(usual(Reach::All), node, lasts, interruption)?
            }
            Command::RestoreAs(form) => self.begin_restoration(form, node, lasts, interruption)?,
        }
        Ok(())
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

    /// Starts a node with itself in the list.
    pub(super) fn start_new_member(&mut self, node: usize) {
        let Some(served) = &mut self.service else {
            return;
        };
        served.listed = served.listed.max(node + 1);
        served.members[node].standing = Standing::Joining;
        served.count_losses();
        if !std::mem::replace(&mut self.nodes[node].is_wanted, true) {
            served.members[node].version = served.active_version();
            self.stop(node, RESTART);
        }
    }

    /// Goes on with the deploy, the backups and the restores that are under way.
    pub(super) fn continue_commands(&mut self) -> Result<(), String> {
        self.continue_backups()?;
        self.continue_restoration()?;
        for node in 0..MAX_MEMBERS {
            let Some(member) = self.service.as_mut().map(|it| &mut it.members[node]) else {
                break;
            };
            if let Some((_, version)) = member.deploy.take_if(|(due, _)| *due <= self.time) {
                member.version = version;
                self.stop(node, RESTART);
            } else if member.must_join {
                self.insist_on_addition(node)?;
            }
        }
        self.watch_members();
        Ok(())
    }

    /// `pasc up --fresh`, as it reaches one member.
    fn delete_state(&mut self, node: usize, interruption: Option<Interruption>) {
        self.halt(node, "its node is stopped", RESTART);
        let os = self.new_os(node);
        interruption.inspect(|it| os.interrupt_after(it.after));
        let deleted = delete_state(&[Files::new(&os.system(), DIRECTORY.as_ref())]);
        let outcome = deleted.map_err(|(_, error)| Failed::io(error));
        if self.end_process(&os, "up --fresh", outcome.as_ref().err(), interruption) {
            self.nodes[node].computer().lose_power();
        }
        let copy = Source(self.nodes[node].computer.clone(), DIRECTORY).copy();
        let files = Files::new(&Os::new(&copy.0, &self.site).system(), DIRECTORY.as_ref());
        if !has_state(&files).unwrap_or(true) {
            self.forget_epochs(node);
            self.service.iter_mut().for_each(|it| it.note_wipe(node));
        } else if outcome.is_ok() {
            self.catch_lie("up --fresh", "succeeds, but leaves the state");
        }
    }
}

/// What all commands share.
impl World<'_> {
    pub(super) fn interrupted_shell(
        &self,
        source: Option<&Source>,
        interruption: Option<Interruption>,
    ) -> Shell {
        let shell = self.shell(source);
        interruption.inspect(|it| shell.os.interrupt_after(it.after));
        shell
    }

    /// Logs how a command has ended. Returns whether the computers that it has written to lose power now, as they may after a success too.
    pub(super) fn end_process(
        &mut self,
        os: &Os,
        command: &str,
        failed: Option<&Failed>,
        interruption: Option<Interruption>,
    ) -> bool {
        match failed {
            _ if !os.is_alive() => self.note_interruption(command, os.changes(), interruption),
            Some(failed) => self.note_failure(command, failed),
            None => self.tell_operator(&format!(
                "`pasc {command}` succeeds after {} steps",
                os.changes()
            )),
        }
        os.has_lost_power() || interruption.is_some_and(|it| it.loses_power)
    }

    pub(super) fn note_failure(&mut self, command: &str, failed: &Failed) {
        self.count("failed_commands");
        self.tell_operator(&format!(
            "`pasc {command}` exits {}: {}",
            failed.code as u8,
            failed.text.replace('\n', ". ")
        ));
    }

    pub(super) fn note_interruption(
        &mut self,
        command: &str,
        steps: u32,
        interruption: Option<Interruption>,
    ) {
        self.count("interrupted_commands");
        self.tell_operator(&format!("`pasc {command}` dies after {steps} steps"));
        if let Some(Interruption {
            after,
            is_final: true,
            ..
        }) = interruption
        {
            let why =
                format!("`pasc {command}` takes more than the {after} steps that `--pairs` tries");
            self.outcome.undecided = Some(why);
        }
    }

    pub(super) fn tell_operator(&mut self, text: &str) {
        self.note(Entry::All {
            sort: Sort::Host,
            text: text.to_owned(),
        });
    }

    pub(super) fn catch_lie(&mut self, command: &str, what: &str) {
        if !self.over {
            self.violate(Wrong::Kept, format!("`pasc {command}` {what}"));
        }
    }

    /// The point of the last state that a command has had. If it has loaded a dump, that dump was taken at the point `dumped`.
    pub(super) fn locate_command(&mut self, command: &str, dumped: usize) -> Option<usize> {
        self.check_loaded_states();
        let (trail, time) = (std::mem::take(&mut *lock(&self.site.trail)), self.time);
        let served = self.service.as_mut()?;
        let differs = trail
            .iter()
            .find_map(|it| it.built_data())
            .is_some_and(|data| !served.has_data(dumped, data));
        let located = match differs {
            true => Err("builds other data from a dump than the dump's source had"),
            false => served
                .history
                .follow_trail(trail, dumped, served.service, time),
        };
        located
            .inspect_err(|what| self.catch_lie(command, what))
            .ok()?
    }
}

impl Served<'_> {
    fn has_data(&mut self, point: usize, data: &[(String, pasc_vm::Value)]) -> bool {
        // A flaw in the history is reported once a member answers from it.
        let is_sound = self
            .reader
            .follow(&self.history, point, self.service)
            .is_ok();
        !is_sound
            || self
                .reader
                .machine
                .as_mut()
                .and_then(data_of)
                .is_some_and(|it| it == data)
    }
}
