//! The operator restores a service, or one of its members.
//!
//! That takes a command for each member, and any of them can fail. While no directory has changed, a refusal makes the operator give
//! up. From then on, the old cluster no longer counts, and the operator repeats each command until it succeeds. A command with an old
//! list of members is repeated with the whole list before its member starts.

use super::operator::{Interruption, RESTART};
use super::{Member, World};
use crate::computer::Disk;
use crate::judge::service::Fate;
use crate::judge::service::history::ROOT;
use crate::judge::{
    Choice, CommandEvent, DirectoryChange, Event, Exit, GivenOptions, MemberEvent, ServiceEvent,
};
use crate::story::{Act, Command, Origin, Reach, RestoreForm};
use crate::world::shell::{BACKUP, DUMP, Source};
use crate::world::start::DIRECTORY;
use pasc_backup::commands::{Choices, Findings};
use pasc_backup::differences::Difference;
use pasc_core::service::addresses::replica_of_server;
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
    /// The list that the next command gets, if it is an old one.
    old_list: Option<usize>,
    /// Whether a directory has changed.
    has_begun: bool,
}

impl Restoration {
    fn rejoins(&self) -> bool {
        self.form.reach == Reach::Rejoin
    }

    fn will_reach(&self, node: usize) -> bool {
        self.todo.iter().any(|(todo, _)| *todo == node)
    }

    fn skip(&mut self, node: usize) {
        self.todo.retain(|(todo, _)| *todo != node);
    }
}

/// What a command has done to the directory of a member, as the operator sees it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    None,
    Partial,
    Restored,
}

impl Effect {
    fn of(exit: Exit, change: DirectoryChange) -> Effect {
        match exit {
            Exit::Success => Effect::Restored,
            Exit::Refusal => Effect::None,
            // Until the removal of the mark is synced, a power cut can bring it back. So the operator does not rely on it.
            Exit::Unknown if change.is_restored() && change.has_trouble => Effect::Partial,
            Exit::Unknown if change.is_restored() => Effect::Restored,
            Exit::Unknown if change.has_changed && change.is_marked => Effect::Partial,
            Exit::Unknown => Effect::None,
        }
    }
}

/// The checksum of each file in a directory.
type Contents = BTreeMap<String, u32>;

impl World<'_> {
    pub(super) fn begin_restoration(
        &mut self,
        form: RestoreForm,
        node: usize,
        lasts: u64,
        interruption: Option<Interruption>,
    ) -> Result<(), String> {
        let listed = self.roster().listed;
        let node = node.min(listed - 1);
        let now = self.time;
        let source = match form.origin {
            Origin::Backup => self.operators_file(BACKUP),
            Origin::Dump => self.operators_file(DUMP),
            Origin::Directory => {
                self.kill(node, "its node is killed", RESTART);
                Source(self.nodes[node].computer.clone(), DIRECTORY)
            }
        };
        let due = |turn: usize| match form.reach {
            Reach::OnlyOne | Reach::Rejoin if turn > 0 => None,
            Reach::OneByOne => Some(now + lasts * turn as u64 / listed as u64),
            Reach::AllButOne if turn > 0 && turn == listed - 1 => Some(now + lasts),
            _ => Some(now),
        };
        let has_one_list = !matches!(form.reach, Reach::Together | Reach::Rejoin);
        let served = self.served_mut();
        let version = match form.origin {
            // Loading converts nothing.
            Origin::Dump => served.atlas.version_at(served.dump_point),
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
            old_list: Some(node + 1)
                .filter(|members| has_one_list && form.has_old_list && *members < listed),
            has_begun: false,
        });
        self.continue_restoration()
    }

    /// Restores all listed members as a new cluster. Without a backup that has data, they start empty. Either way, the loss is known.
    pub(super) fn restore_service(&mut self) -> Result<(), String> {
        if self.served().has_backup {
            let form = RestoreForm {
                keeps_program: true,
                ..RestoreForm::usual(Origin::Backup, Reach::All)
            };
            return self.begin_restoration(form, 0, RESTART, None);
        }
        self.replace_cluster(None, self.service_judge().active_version(), 0);
        for node in 0..self.roster().listed {
            self.empty_member(node);
        }
        Ok(())
    }

    /// The operator gives the old cluster up.
    fn replace_cluster(&mut self, source: Option<usize>, version: usize, first: usize) {
        self.report(Event::Choice(Choice::ReplaceCluster { source, first }));
        let listed = self.roster().listed;
        let served = self.served_mut();
        served.orders.start_over(listed);
        served.backups.clear();
        served.restorations.clear();
        for member in &mut served.members[..listed] {
            member.version = version;
            member.deploy = None;
            member.wrong_list = None;
            member.must_join = false;
        }
    }

    fn empty_member(&mut self, node: usize) {
        self.kill(node, "its node is emptied", RESTART);
        self.replace_disk(node, Disk::default());
        self.renew(node, MemberEvent::Emptied);
    }

    fn renew(&mut self, node: usize, how: MemberEvent) {
        self.nodes[node].is_wanted = true;
        let member = &mut self.served_mut().members[node];
        *member = Member {
            version: member.version,
            deploy: member.deploy,
            ..Member::default()
        };
        self.report(Event::Member(node, how));
    }

    /// A member has joined the new cluster by itself.
    pub(super) fn skip_restore_of(&mut self, node: usize) {
        for restoration in &mut self.served_mut().restorations {
            if restoration.has_begun && !restoration.rejoins() {
                restoration.skip(node);
            }
        }
    }

    /// Runs the commands that are due.
    pub(super) fn continue_restoration(&mut self) -> Result<(), String> {
        let Some(mut restoration) = self.served_mut().restorations.pop() else {
            return Ok(());
        };
        if !self.run_due_restores(&mut restoration)? {
            self.give_up(&restoration);
        } else if !restoration.todo.is_empty() {
            self.served_mut().restorations.push(restoration);
        } else if !restoration.rejoins() {
            for node in 0..self.roster().listed {
                if self.roster().members[node].fate == Fate::Replaced {
                    self.empty_member(node);
                }
            }
        }
        let mut unfinished = self.served().restorations.iter();
        let is_restoring = unfinished.any(|restoration| !restoration.rejoins());
        self.report(Event::Service(ServiceEvent::Restoring(is_restoring)));
        Ok(())
    }

    /// Returns whether the operator goes on with this restore.
    fn run_due_restores(&mut self, restoration: &mut Restoration) -> Result<bool, String> {
        while !self.over
            && let Some(&(node, due)) = restoration.todo.first()
            && due <= self.time
        {
            let nodes = match restoration.form.reach {
                Reach::Together => restoration.todo.iter().map(|(node, _)| *node).collect(),
                _ => vec![node],
            };
            self.stop_for(restoration, &nodes);
            let has_old_list = restoration.old_list.is_some();
            match self.run_restore(restoration, &nodes)? {
                Exit::Refusal if has_old_list => self.count("refused_old_lists"),
                _ if has_old_list => {
                    restoration.skip(node);
                    restoration.todo.insert(0, (node, due));
                    restoration.is_repeating = true;
                }
                Exit::Success => restoration.is_repeating = false,
                Exit::Refusal if !restoration.has_begun || restoration.rejoins() => {
                    return Ok(false);
                }
                _ => {
                    for (_, due) in &mut restoration.todo {
                        *due = (self.time + restoration.pause).max(*due);
                    }
                    restoration.is_repeating = true;
                }
            }
        }
        Ok(true)
    }

    /// Before it repeats a command, the operator stops all members, as an error may have asked for.
    fn stop_for(&mut self, restoration: &Restoration, nodes: &[usize]) {
        let form = restoration.form;
        let is_first = restoration.attempts == 0 && form.reach != Reach::OneByOne;
        let stops_all = !restoration.rejoins() && (restoration.is_repeating || is_first);
        for node in (0..self.roster().listed).filter(|node| stops_all || nodes.contains(node)) {
            self.kill(node, "its node is stopped for a restore", RESTART);
        }
        if !form.has_new_disks || restoration.is_repeating {
            return;
        }
        for &node in nodes {
            if restoration.has_begun {
                self.replace_disk(node, Disk::default());
            } else {
                self.erase(node);
            }
        }
    }

    /// The operator deletes the marks, as their error says. A member whose directory has begun to change gets an empty one.
    fn give_up(&mut self, restoration: &Restoration) {
        for &(node, _) in &restoration.todo {
            let mut earlier = self.served().restorations.iter();
            if earlier.any(|earlier| earlier.will_reach(node)) {
                continue;
            }
            if restoration.has_begun {
                self.erase(node);
            }
            self.delete_mark(node);
        }
    }

    fn delete_mark(&mut self, node: usize) {
        let mut computer = self.nodes[node].computer();
        let mark = Path::new(DIRECTORY).join(RESTORING);
        if computer.disk.remove(&mark).is_ok() {
            computer.reboot();
        }
    }

    fn files_of(&self, node: usize) -> Contents {
        let computer = self.nodes[node].computer();
        computer.disk.contents(DIRECTORY.as_ref())
    }

    /// Runs one command, and notes what it has done.
    fn run_restore(
        &mut self,
        restoration: &mut Restoration,
        nodes: &[usize],
    ) -> Result<Exit, String> {
        let form = restoration.form;
        let interruption = restoration.interruption.take();
        let choices = Choices {
            rejoins: restoration.rejoins(),
            replaces: form.replaces || restoration.is_repeating,
            keeps_program: form.keeps_program,
            forces: false,
        };
        let names = Vec::from_iter(nodes.iter().map(|node| self.cluster.nodes[*node].clone()));
        let before = Vec::from_iter(nodes.iter().map(|node| self.files_of(*node)));
        let has_trouble = nodes
            .iter()
            .any(|node| self.nodes[*node].computer().has_trouble());
        let shell = self.interrupted_shell(Some(&restoration.source), interruption);
        let old_list = restoration.old_list.take();
        let list = old_list.unwrap_or(self.roster().listed);
        let plan = self.plan_of(Some(self.launch_with(restoration.version, list)))?;
        let result = shell.restore(&plan, &names, choices, form.salvages);
        let point = self.locate_command("restore", restoration.dumped);
        if let Ok(summary) = &result
            && form.origin != Origin::Dump
        {
            self.report_options(&summary.findings, old_list.is_some(), point);
        }
        let exit = match &result {
            _ if !shell.os.is_alive() => Exit::Unknown,
            Ok(_) => Exit::Success,
            Err(stopped) if stopped.is_unfinished => Exit::Unknown,
            Err(_) => Exit::Refusal,
        };
        let command = format!("restore --name {}", names.join(","));
        let failed = result.as_ref().err().map(|stopped| &stopped.failed);
        let loses_power = self.end_process(&shell.os, &command, failed, interruption);
        restoration.attempts += 1;
        for (&node, before) in nodes.iter().zip(before) {
            let change = DirectoryChange {
                has_trouble,
                ..self.compare_directory(node, before, loses_power)
            };
            self.report(Event::Command(CommandEvent::Restore(node, exit, change)));
            let effect = Effect::of(exit, change);
            if (exit, effect) == (Exit::Unknown, Effect::Restored) {
                self.nodes[node].computer().reboot();
            }
            if effect != Effect::None {
                self.note_effect(restoration, node, effect, point.unwrap_or(ROOT));
            }
        }
        Ok(exit)
    }

    fn report_options(&mut self, findings: &Findings, has_old_list: bool, point: Option<usize>) {
        let mut acts = self.story.steps.iter().map(|step| &step.act);
        let has_fixed_members =
            !acts.any(|act| matches!(act, Act::Operator(Command::Add | Command::Remove)));
        let mut differences = findings.differences.iter();
        let is_param = |difference: &Difference| matches!(difference, Difference::Setting { process, .. } if replica_of_server(process).is_none());
        let options = GivenOptions {
            omits_members: has_old_list && has_fixed_members,
            names_members: (differences.clone())
                .any(|difference| matches!(difference, Difference::Omitted { .. })),
            conversion: point.filter(|_| findings.is_converted),
            names_params: differences.any(is_param),
        };
        self.report(Event::Command(CommandEvent::RestoredWith(options)));
    }

    fn compare_directory(
        &mut self,
        node: usize,
        mut before: Contents,
        loses_power: bool,
    ) -> DirectoryChange {
        let mut after = self.files_of(node);
        let has_moved_mark =
            before.remove(RESTORING).is_some() != after.remove(RESTORING).is_some();
        if loses_power {
            self.cut_power(node);
        }
        let identity = self.files_of(node).remove("identity");
        DirectoryChange {
            has_changed: before != after,
            has_moved_mark,
            is_marked: self.is_marked(node),
            has_new_identity: identity.is_some() && identity.as_ref() != before.get("identity"),
            has_trouble: false,
        }
    }

    fn note_effect(
        &mut self,
        restoration: &mut Restoration,
        node: usize,
        effect: Effect,
        point: usize,
    ) {
        let is_first = !std::mem::replace(&mut restoration.has_begun, true);
        self.forget_epochs(node);
        if effect == Effect::Restored {
            restoration.skip(node);
        }
        if restoration.rejoins() {
            self.count("rejoins");
            let is_from_backup = restoration.form.origin == Origin::Backup;
            return self.report(Event::Choice(Choice::Rejoin {
                node,
                is_from_backup,
            }));
        }
        if is_first {
            self.replace_cluster(Some(point), restoration.version, node);
            self.count("restores");
            // An earlier restore may have marked members that this one will empty or never reach.
            for other in 0..self.roster().listed {
                if other != node && !restoration.will_reach(other) {
                    self.delete_mark(other);
                }
            }
        }
        if effect == Effect::Restored {
            self.renew(node, MemberEvent::Restored);
        }
    }
}
