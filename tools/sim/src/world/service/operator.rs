//! Begins the operator's commands, and has what they all share.

use super::World;
use crate::computer::{Disk, Os, lock};
use crate::judge::service::{Fate, Standing};
use crate::judge::{Choice, CommandEvent, Event, Exit, Fault};
use crate::log::{Entry, Sort};
use crate::service::MAX_MEMBERS;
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
        let served = self.served_mut();
        let mut interruption = served.interruption.take();
        if let Some(interruption) = &mut interruption {
            interruption.is_final =
                served.service.tries_pairs && is_last_step(command, interruption.after);
        }
        let usual = |reach| RestoreForm::usual(Origin::Backup, reach);
        match command {
            Command::Interrupt { after, loses_power } => {
                served.interruption = Some(Interruption {
                    after,
                    loses_power,
                    is_final: false,
                });
            }
            Command::Deploy { version } => self.deploy(version, node, lasts),
            Command::WrongList { members } => {
                served.members[node].wrong_list = Some(members);
                self.report(Event::Choice(Choice::WrongList));
                self.stop(node, RESTART);
            }
            Command::Add => {
                let mut members = self.roster().members.iter();
                if let Some(node) = members.position(|member| member.standing == Standing::Outside)
                {
                    self.start_new_member(node);
                    self.order_addition(node, lasts, interruption)?;
                }
            }
            Command::OtherDirectory { returning } => self.begin_tour(node, returning, lasts),
            Command::MistypedAdd { other } => {
                self.mistype_address(node, other, lasts, interruption)?
            }
            Command::Move { updates_lists } => {
                self.move_member(node, updates_lists, lasts, interruption)?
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
        if matches!(command, Command::WrongList { .. })
            && self.served_mut().members[node].wrong_list.take().is_some()
        {
            self.stop(node, RESTART);
        }
    }

    /// Plans to restart the members one after the other.
    fn deploy(&mut self, version: usize, first: usize, lasts: u64) {
        let listed = self.roster().listed;
        for turn in 0..listed {
            let due = self.time + lasts * turn as u64 / listed as u64;
            self.served_mut().members[(first + turn) % listed].deploy = Some((due, version));
        }
    }

    /// Starts a node with itself in the list.
    pub(super) fn start_new_member(&mut self, node: usize) {
        self.report(Event::Choice(Choice::Admit(node)));
        if !std::mem::replace(&mut self.nodes[node].is_wanted, true) {
            self.served_mut().members[node].version = self.service_judge().active_version();
            self.stop(node, RESTART);
        }
    }

    /// Goes on with the deploy, the backups and the restores that are under way.
    pub(super) fn continue_commands(&mut self) -> Result<(), String> {
        self.continue_backups()?;
        self.continue_restoration()?;
        self.continue_tour();
        let now = self.time;
        for node in 0..MAX_MEMBERS {
            let member = &mut self.served_mut().members[node];
            if let Some((_, version)) = member.deploy.take_if(|(due, _)| *due <= now) {
                member.version = version;
                self.stop(node, RESTART);
            } else if member.must_join {
                self.insist_on_addition(node)?;
            }
        }
        self.watch_members();
        Ok(())
    }

    /// The operator knows better than to use a copy from before a restore, or to overwrite a disk that it has just replaced.
    pub(in crate::world) fn put_copy_back(&mut self, node: usize, disk: Disk, taken: u64) {
        let members = &self.roster().members;
        if members[node].is_blank
            || !self.served().restorations.is_empty()
            || members.iter().any(|member| member.fate != Fate::Open)
        {
            return;
        }
        self.kill(node, "its node gets an old copy of its disk", RESTART);
        self.replace_disk(node, disk);
        self.count("old_copies");
        self.inject(node, Fault::OldCopy { taken });
    }

    /// Gives a member an empty disk.
    pub(super) fn erase(&mut self, node: usize) {
        self.kill(node, "its node gets an empty disk", RESTART);
        self.replace_disk(node, Disk::default());
        self.report(Event::Choice(Choice::Erase(node)));
    }

    /// `pasc up --fresh`, as it reaches one member.
    fn delete_state(&mut self, node: usize, interruption: Option<Interruption>) {
        self.kill(node, "its node is stopped", RESTART);
        let os = self.new_os(node);
        interruption.inspect(|interruption| os.interrupt_after(interruption.after));
        let deleted = delete_state(&[Files::new(&os.system(), DIRECTORY.as_ref())]);
        let failed = deleted.err().map(|(_, error)| Failed::io(error));
        if self.end_process(&os, "up --fresh", failed.as_ref(), interruption) {
            self.cut_power(node);
        }
        let copy = Source(self.nodes[node].computer.clone(), DIRECTORY).copy();
        let files = Files::new(&Os::new(&copy.0, &self.site).system(), DIRECTORY.as_ref());
        let has_state = has_state(&files).unwrap_or(true);
        let exit = exit_of(&os, failed.as_ref());
        self.report(Event::Command(CommandEvent::Fresh { exit, has_state }));
        if !has_state {
            self.forget_epochs(node);
            self.report(Event::Choice(Choice::Erase(node)));
        }
    }
}

pub(super) fn exit_of(os: &Os, failed: Option<&Failed>) -> Exit {
    match failed {
        None => Exit::Success,
        Some(_) if os.is_alive() => Exit::Refusal,
        Some(_) => Exit::Unknown,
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
        interruption.inspect(|interruption| shell.os.interrupt_after(interruption.after));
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
            None => self.note_success(command, os.changes()),
        }
        os.has_lost_power() || interruption.is_some_and(|interruption| interruption.loses_power)
    }

    pub(super) fn note_success(&mut self, command: &str, steps: u32) {
        self.tell_operator(&format!("`pasc {command}` succeeds after {steps} steps"));
    }

    pub(super) fn note_failure(&mut self, command: &str, failed: &Failed) {
        self.count("failed_commands");
        self.tell_operator(&format!(
            "`pasc {command}` exits {}: {}",
            failed.code as u8,
            failed.text.plain().replace('\n', ". ")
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

    /// The point of the last state that a command has had. If it has loaded a dump, that dump was taken at the point `dumped`.
    pub(super) fn locate_command(&mut self, command: &'static str, dumped: usize) -> Option<usize> {
        self.report_loaded_states();
        let trail = std::mem::take(&mut *lock(&self.site.trail));
        if let Some((data, _)) = trail.iter().find_map(|sample| sample.built.as_ref()) {
            self.report(Event::Command(CommandEvent::Built(command, dumped, data)));
        }
        let now = self.time;
        let located = self.served_mut().atlas.follow_trail(trail, dumped, now);
        self.report_new_points();
        located.unwrap_or_else(|misfit| {
            self.report(Event::Command(CommandEvent::Strayed(command, misfit)));
            None
        })
    }
}
