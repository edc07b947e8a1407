//! The operator restores a service, or one of its members.
//!
//! That takes a command for each member, and any of them can fail. While no directory has changed, a refusal makes the operator give
//! up. From then on, the old cluster no longer counts, and the operator repeats each command until it succeeds.
//!
//! A command that succeeds has replaced the directory, and one that refuses has left it alone. After any other, the member must not
//! start. The members of the new cluster must answer with the data of the source, and with no later write of the old cluster.

use super::operator::{Interruption, RESTART};
use super::{Fate, Member, Served, Standing, World};
use crate::check::history::Wrong;
use crate::computer::Disk;
use crate::service::history::ROOT;
use crate::story::{Origin, Reach, RestoreForm};
use crate::world::shell::{BACKUP, DUMP, Source};
use crate::world::start::DIRECTORY;
use pasc_backup::commands::Choices;
use pasc_core::storage::directory::RESTORING;
use std::collections::BTreeMap;
use std::path::Path;

/// The longest pause before a command is repeated, in microseconds.
const MAX_PAUSE: u64 = 3_000_000;

pub(super) struct Restoration {
    form: RestoreForm,
    source: Source,
    /// If the source is a dump, the point that it was taken at.
    dumped: usize,
    version: usize,
    /// The members that are still to be restored, each with its time.
    todo: Vec<(usize, u64)>,
    /// For the first command.
    interruption: Option<Interruption>,
    pause: u64,
    attempts: u32,
    is_repeating: bool,
    /// Once a directory has changed: the point of the source, and the time.
    begun: Option<(usize, u64)>,
}

/// What a command has done to the directory of a member.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    None,
    Partial,
    Restored,
}

/// How a command has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Exit {
    Success,
    Refusal,
    Unknown,
}

impl World<'_> {
    pub(super) fn begin_restoration(
        &mut self,
        form: RestoreForm,
        node: usize,
        lasts: u64,
        interruption: Option<Interruption>,
    ) -> Result<(), String> {
        let Some(listed) = self.service.as_ref().map(|it| it.listed) else {
            return Ok(());
        };
        let (node, now) = (node.min(listed - 1), self.time);
        let source = match form.origin {
            Origin::Backup => self.operators_file(BACKUP),
            Origin::Dump => self.operators_file(DUMP),
            Origin::Directory => {
                self.halt(node, "its node is killed", RESTART);
                Source(self.nodes[node].computer.clone(), DIRECTORY)
            }
        };
        let due = |turn: usize| match form.reach {
            Reach::OnlyOne | Reach::Rejoin if turn > 0 => None,
            Reach::OneByOne => Some(now + lasts * turn as u64 / listed as u64),
            Reach::AllButOne if turn > 0 && turn == listed - 1 => Some(now + lasts),
            _ => Some(now),
        };
        if let Some(served) = &mut self.service {
            let version = match form.origin {
                // Loading converts nothing.
                Origin::Dump => served.history.points[served.dump_point].version,
                _ => form.version.unwrap_or(served.members[node].version),
            };
            served.restorations.push(Restoration {
                form,
                source: source.copy(),
                dumped: served.dump_point,
                version,
                todo: (0..listed)
                    .filter_map(|turn| Some(((node + turn) % listed, due(turn)?)))
                    .collect(),
                interruption,
                pause: lasts.min(MAX_PAUSE),
                attempts: 0,
                is_repeating: false,
                begun: None,
            });
        }
        self.continue_restoration()
    }

    /// Restores all listed members as a new cluster. Without a backup that has data, they start empty. Either way, the loss is known.
    pub(super) fn restore_service(&mut self) -> Result<(), String> {
        let Some(served) = &mut self.service else {
            return Ok(());
        };
        if served.backup_point.is_some() {
            let form = RestoreForm {
                keeps_program: true,
                ..RestoreForm::usual(Origin::Backup, Reach::All)
            };
            return self.begin_restoration(form, 0, RESTART, None);
        }
        let (version, listed) = (served.active_version(), served.listed);
        served.start_over(ROOT, version, 0, self.time);
        for node in 0..listed {
            self.empty_member(node);
        }
        self.service
            .iter_mut()
            .flat_map(|it| &mut it.members)
            .for_each(|it| it.awaits_data = false);
        Ok(())
    }

    fn empty_member(&mut self, node: usize) {
        self.halt(node, "its node is emptied", RESTART);
        self.replace_disk(node, Disk::default());
        self.renew(
            node,
            Member {
                is_blank: true,
                awaits_data: true,
                ..Member::default()
            },
        );
    }

    fn renew(&mut self, node: usize, new: Member) {
        self.nodes[node].is_wanted = true;
        if let Some(member) = self.service.as_mut().map(|it| &mut it.members[node]) {
            let (version, deploy) = (member.version, member.deploy);
            *member = Member {
                standing: Standing::Member,
                version,
                deploy,
                ..new
            };
        }
    }

    /// Runs the commands that are due.
    pub(super) fn continue_restoration(&mut self) -> Result<(), String> {
        let Some(mut restoration) = self.service.as_mut().and_then(|it| it.restorations.pop())
        else {
            return Ok(());
        };
        while !self.over
            && let Some(&(node, _)) = restoration
                .todo
                .first()
                .filter(|(_, due)| *due <= self.time)
        {
            let nodes = match restoration.form.reach {
                Reach::Together => restoration.todo.iter().map(|(node, _)| *node).collect(),
                _ => vec![node],
            };
            self.stop_for(&restoration, &nodes);
            match self.run_restore(&mut restoration, &nodes)? {
                Exit::Success => restoration.is_repeating = false,
                Exit::Refusal
                    if restoration.begun.is_none() || restoration.form.reach == Reach::Rejoin =>
                {
                    self.give_up(&restoration);
                    return Ok(());
                }
                _ => {
                    let again = self.time + restoration.pause;
                    restoration
                        .todo
                        .iter_mut()
                        .for_each(|(_, due)| *due = again.max(*due));
                    restoration.is_repeating = true;
                }
            }
        }
        let Some(served) = &mut self.service else {
            return Ok(());
        };
        if !restoration.todo.is_empty() {
            served.restorations.push(restoration);
        } else if restoration.form.reach != Reach::Rejoin {
            let left = (0..served.listed).filter(|it| served.members[*it].fate == Fate::Left);
            Vec::from_iter(left)
                .into_iter()
                .for_each(|node| self.empty_member(node));
        }
        Ok(())
    }

    /// Before it repeats a command, the operator stops all members, as an error may have asked for.
    fn stop_for(&mut self, restoration: &Restoration, nodes: &[usize]) {
        let Restoration {
            form,
            attempts,
            is_repeating,
            begun,
            ..
        } = *restoration;
        let stops_all = form.reach != Reach::Rejoin
            && (is_repeating || attempts == 0 && form.reach != Reach::OneByOne);
        let listed = self.service.as_ref().map_or(0, |it| it.listed);
        for node in (0..listed).filter(|it| stops_all || nodes.contains(it)) {
            self.halt(node, "its node is stopped for a restore", RESTART);
        }
        for &node in nodes.iter().filter(|_| form.has_new_disks && !is_repeating) {
            match begun {
                None => self.wipe(node, RESTART),
                Some(_) => self.replace_disk(node, Disk::default()),
            }
        }
    }

    /// The operator deletes the marks, as their error says. A member whose directory has begun to change gets an empty one.
    fn give_up(&mut self, restoration: &Restoration) {
        let earlier = self
            .service
            .iter()
            .flat_map(|it| &it.restorations)
            .flat_map(|it| &it.todo);
        let earlier = Vec::from_iter(earlier.map(|(node, _)| *node));
        for (node, _) in restoration
            .todo
            .iter()
            .filter(|(node, _)| !earlier.contains(node))
        {
            if restoration.begun.is_some() {
                self.wipe(*node, RESTART);
            }
            self.delete_mark(*node);
        }
    }

    fn delete_mark(&mut self, node: usize) {
        let mut computer = self.nodes[node].computer();
        if computer
            .disk
            .remove(&Path::new(DIRECTORY).join(RESTORING))
            .is_ok()
        {
            computer.reboot();
        }
    }

    fn files_of(&self, node: usize) -> BTreeMap<String, u32> {
        self.nodes[node]
            .computer()
            .disk
            .contents(DIRECTORY.as_ref())
    }

    /// Runs one command, judges it, and notes what it has done.
    fn run_restore(
        &mut self,
        restoration: &mut Restoration,
        nodes: &[usize],
    ) -> Result<Exit, String> {
        let (form, interruption) = (restoration.form, restoration.interruption.take());
        let choices = Choices {
            rejoins: form.reach == Reach::Rejoin,
            replaces: form.replaces || restoration.is_repeating,
            keeps_program: form.keeps_program,
        };
        let names = Vec::from_iter(nodes.iter().map(|it| self.cluster.nodes[*it].clone()));
        let before = Vec::from_iter(nodes.iter().map(|it| self.files_of(*it)));
        let has_trouble = nodes
            .iter()
            .any(|it| self.nodes[*it].computer().has_trouble());
        let shell = self.interrupted_shell(Some(&restoration.source), interruption);
        let result = shell.restore(
            &self.plan(restoration.version)?,
            &names,
            choices,
            form.salvages,
        );
        let point = self.locate_command("restore", restoration.dumped);
        let exit = match &result {
            _ if !shell.os.is_alive() => Exit::Unknown,
            Ok(_) => Exit::Success,
            Err(stopped) if stopped.is_unfinished => Exit::Unknown,
            Err(_) => Exit::Refusal,
        };
        let command = format!("restore --name {}", names.join(","));
        let loses_power = self.end_process(
            &shell.os,
            &command,
            result.as_ref().err().map(|it| &it.failed),
            interruption,
        );
        restoration.attempts += 1;
        for (&node, before) in nodes.iter().zip(before) {
            match self.judge_directory(node, before, exit, has_trouble, loses_power) {
                Ok(Effect::None) => {}
                Ok(effect) => self.note_effect(restoration, node, effect, point.unwrap_or(ROOT)),
                Err(lie) => self.catch_lie(&command, lie),
            }
        }
        Ok(exit)
    }

    /// With `has_trouble`, the disk may have refused calls. A refusal can then have cleaned up what a crash had left.
    fn judge_directory(
        &mut self,
        node: usize,
        mut before: BTreeMap<String, u32>,
        exit: Exit,
        has_trouble: bool,
        loses_power: bool,
    ) -> Result<Effect, &'static str> {
        let mut after = self.files_of(node);
        let [was_marked, has_mark] =
            [&mut before, &mut after].map(|it| it.remove(RESTORING).is_some());
        if loses_power {
            self.nodes[node].computer().lose_power();
        }
        let (is_marked, identity) = (self.is_marked(node), self.files_of(node).remove("identity"));
        let is_restored = before != after
            && !is_marked
            && identity.is_some()
            && identity.as_ref() != before.get("identity");
        match exit {
            Exit::Success if is_restored => Ok(Effect::Restored),
            Exit::Success => {
                Err("succeeds, but the member does not have its new state, or may not start")
            }
            Exit::Refusal if was_marked != has_mark || before != after && !has_trouble => {
                Err("refuses, but has changed the directory")
            }
            Exit::Refusal => Ok(Effect::None),
            Exit::Unknown if before == after => Ok(Effect::None),
            // Until the removal of the mark is synced, a power cut can bring it back. So the operator does not rely on it.
            Exit::Unknown if is_marked || is_restored && has_trouble => Ok(Effect::Partial),
            Exit::Unknown if is_restored => {
                self.nodes[node].computer().reboot();
                Ok(Effect::Restored)
            }
            Exit::Unknown if has_trouble => Ok(Effect::None),
            Exit::Unknown => {
                Err("is interrupted halfway, but the member can start without the new state")
            }
        }
    }

    fn note_effect(
        &mut self,
        restoration: &mut Restoration,
        node: usize,
        effect: Effect,
        point: usize,
    ) {
        let (rejoins, is_first) = (
            restoration.form.reach == Reach::Rejoin,
            restoration.begun.is_none(),
        );
        let begun = *restoration.begun.get_or_insert((point, self.time));
        self.forget_epochs(node);
        restoration
            .todo
            .retain(|(other, _)| *other != node || effect != Effect::Restored);
        let Some(served) = &mut self.service else {
            return;
        };
        if rejoins {
            served.members[node].restored = None;
            // The operator has asked for the cluster of the backup.
            if served.is_backup_outdated && restoration.form.origin == Origin::Backup {
                served.members[node].fate = Fate::Left;
            }
            return served.note_damage(node);
        }
        if is_first {
            served.start_over(point, restoration.version, node, self.time);
            let listed = served.listed;
            self.count("restores");
            // An earlier restore may have marked members that this one will empty or never reach.
            for other in (0..listed)
                .filter(|it| *it != node && restoration.todo.iter().all(|(todo, _)| todo != it))
            {
                self.delete_mark(other);
            }
        }
        if effect == Effect::Restored {
            self.renew(
                node,
                Member {
                    fate: Fate::Renewed,
                    restored: Some(begun),
                    ..Member::default()
                },
            );
            if let Some(served) = &mut self.service {
                served.ledger.add_holder(&served.history, point, node);
            }
        }
    }
}

impl Served<'_> {
    /// The operator has given the old cluster up, for a new one that begins at this point.
    fn start_over(&mut self, point: usize, version: usize, first: usize, time: u64) {
        self.ledger.restart(point, time, first);
        self.orders.start_over(self.listed);
        self.backups.clear();
        self.restorations.clear();
        (self.needs_restore, self.is_backup_outdated) = (false, true);
        for member in &mut self.members[..self.listed] {
            (member.fate, member.awaits_data, member.is_destroyed) = (Fate::Left, true, false);
            (member.version, member.deploy, member.wrong_list) = (version, None, None);
            (member.standing, member.must_join, member.restored) = (Standing::Member, false, None);
        }
    }

    /// A member has accepted a peer, so both belong to one cluster.
    pub(super) fn share_fate(&mut self, own: usize, peer: usize) {
        let (theirs, is_blank) = (self.members[peer].fate, self.members[own].is_blank);
        match (self.members[own].fate, theirs) {
            (Fate::Left | Fate::Open, Fate::Renewed) => {
                self.members[own].fate = Fate::Renewed;
                let restorations = self
                    .restorations
                    .iter_mut()
                    .filter(|it| it.begun.is_some() && it.form.reach != Reach::Rejoin);
                restorations.for_each(|it| it.todo.retain(|(node, _)| *node != own));
            }
            (Fate::Open, Fate::Left) if is_blank => self.members[own].fate = Fate::Left,
            _ => {}
        }
    }

    /// Checks the first answer of a member that was restored.
    pub(super) fn check_restored(
        &mut self,
        node: usize,
        name: &str,
        point: usize,
    ) -> Result<(), (Wrong, String)> {
        let Some((source, began)) = self.members[node].restored.take() else {
            return Ok(());
        };
        let later = self.history.ancestry(point).take_while(|it| *it > source);
        let mut old = later
            .filter(|it| self.history.points[*it].at < began)
            .flat_map(|it| self.history.steps(it));
        match old.find_map(|step| step.call) {
            None => Ok(()),
            Some(id) => Err((
                Wrong::Kept,
                format!(
                    "{name} was restored, but answers with {}, which is from after the source and before the restore",
                    self.describe(id)
                ),
            )),
        }
    }
}
