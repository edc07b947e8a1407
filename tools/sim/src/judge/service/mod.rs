//! The rules for the run of a service.
//!
//! | rule | files |
//! | --- | --- |
//! | **Safety.** Every answer builds on all acknowledged writes, and is what the program alone would give. | `answers.rs`, `letters.rs`, `clocks.rs`, `votes.rs` |
//! | **Recovery.** Once the faults have ended, all members serve again in bounded time. | `recovery.rs` |
//! | **Truth.** A command that succeeds has done what it says, one that refuses has changed nothing, and any other can be repeated. | `backups.rs`, `orders.rs`, `restores.rs` |
//!
//! They rely on the `history.rs` of all states, the `ledger.rs` of acknowledged writes, the `roster.rs` of members, and the `model.rs`.

mod answers;
mod backups;
mod clocks;
pub(crate) mod history;
mod ledger;
mod letters;
mod model;
mod old_copies;
mod orders;
mod recovery;
mod restores;
mod roster;
mod strays;
mod votes;

pub(crate) use recovery::Stage;
pub(crate) use roster::{Fate, Roster, Standing};

use super::{Choice, CommandEvent, Context, Deploy, Event, Fault, Finding, MemberEvent, Ruling};
use super::{ServiceEvent, violation};
use crate::check::history::Wrong;
use crate::service::{Request, Service};
use history::{History, ROOT};
use ledger::Ledger;
use model::{Flaw, Model};
use std::collections::HashMap;

pub(crate) struct ServiceJudge<'c> {
    service: &'c Service,
    history: History,
    ledger: Ledger,
    roster: Roster,
    model: Model,
    /// A second one for reads, which often come from a member that is a little behind.
    reader: Model,
    calls: HashMap<u64, Request>,
    answers: answers::Answers,
    letters: letters::Letters,
    clocks: clocks::Clocks,
    old_copies: old_copies::OldCopies,
    votes: votes::Votes,
    backup: backups::Backup,
    orders: orders::Orders,
    /// The point from which the latest restore has continued, and when it began.
    restore: Option<(usize, u64)>,
    stage: Stage,
}

/// A command has not told the truth.
fn lie(command: &str, what: &str) -> Finding {
    violation(Wrong::Kept, format!("`pasc {command}` {what}"))
}

impl<'c> ServiceJudge<'c> {
    pub(super) fn new(service: &'c Service, members: usize) -> ServiceJudge<'c> {
        ServiceJudge {
            service,
            history: History::new(),
            ledger: Ledger::default(),
            roster: Roster::new(members),
            model: Model::default(),
            reader: Model::default(),
            calls: HashMap::new(),
            answers: answers::Answers::default(),
            letters: letters::Letters::default(),
            clocks: clocks::Clocks::default(),
            old_copies: old_copies::OldCopies::default(),
            votes: votes::Votes::default(),
            backup: backups::Backup::default(),
            orders: orders::Orders::new(members),
            restore: None,
            stage: Stage::Faults,
        }
    }

    pub(crate) fn roster(&self) -> &Roster {
        &self.roster
    }

    pub(crate) fn stage(&self) -> Stage {
        self.stage
    }

    /// The version that callers have last seen.
    pub(crate) fn active_version(&self) -> usize {
        self.history.points[self.ledger.tip()].version
    }

    /// How many answers have passed all checks.
    pub(crate) fn operations(&self) -> u64 {
        self.answers.passed
    }

    pub(super) fn observe(&mut self, context: &mut Context, event: Event) -> Ruling {
        match event {
            Event::Fault(node, fault) => self.note_fault(node, fault, context.now),
            Event::Choice(choice) => self.note_choice(choice, context.now),
            Event::Member(node, event) => return self.observe_member(context, node, event),
            Event::Service(event) => return self.observe_service(context, event),
            Event::Command(event) => return self.observe_command(context, event),
            Event::Node(..) | Event::Process(..) | Event::Cluster(_) => {}
        }
        Ok(())
    }

    fn note_fault(&mut self, node: usize, fault: Fault, now: u64) {
        self.clocks.note_fault(node, fault, now);
        match fault {
            Fault::Damage => self.roster.note_damage(node),
            Fault::Wipe => self.note_wipe(node),
            Fault::OldCopy { taken } => {
                self.old_copies.note_copy(taken, now);
                self.roster.note_damage(node);
            }
            _ => return,
        }
        self.note_damage(node);
        self.count_losses();
    }

    fn note_wipe(&mut self, node: usize) {
        self.roster.note_wipe(node);
        self.note_lost_votes(node);
    }

    fn note_damage(&mut self, node: usize) {
        self.ledger.note_damage(node);
        self.old_copies.note_damage(node);
    }

    fn note_choice(&mut self, choice: Choice, now: u64) {
        self.clocks.note_choice(choice);
        match choice {
            Choice::Erase(node) => {
                self.note_wipe(node);
                self.note_damage(node);
            }
            Choice::OtherDirectory { node, is_empty } => {
                self.roster.note_other_directory(node, is_empty);
                if is_empty {
                    self.note_lost_votes(node);
                } else {
                    self.votes.note_former_directory(node);
                }
            }
            Choice::Admit(node) => self.roster.note_admission(node),
            Choice::Remove(node) => {
                self.roster.note_removal(node);
                self.orders.note_removal(node);
            }
            Choice::Rejoin {
                node,
                is_from_backup,
            } => {
                let is_of_old_cluster = is_from_backup && self.backup.is_outdated;
                self.roster.note_rejoin(node, is_of_old_cluster);
                self.note_damage(node);
            }
            Choice::ReplaceCluster { source, first } => {
                return self.replace_cluster(source, first, now);
            }
            Choice::WrongList => return,
        }
        self.count_losses();
    }

    /// Call this whenever a disk is destroyed, the operator begins to add or remove a member, or a write is acknowledged.
    fn count_losses(&mut self) {
        self.roster.check_majority();
        if self.roster.has_lost_majority {
            self.ledger.waive_destroyed(self.roster.without_disk());
        }
    }

    fn observe_member(&mut self, context: &mut Context, node: usize, event: MemberEvent) -> Ruling {
        let name = context.name(node);
        match event {
            MemberEvent::Started(list) => self.roster.note_start(node, list),
            MemberEvent::Loaded(None) => {
                let text = format!("{name} has loaded a state that no member ever had");
                return Err(violation(Wrong::Agreement, text));
            }
            MemberEvent::Loaded(Some(point)) => {
                self.note_move(node, point);
                self.ledger.add_holder(&self.history, point, node);
            }
            MemberEvent::Executed(point) => {
                self.note_move(node, point);
                self.roster.members[node].has_had_data |= point != ROOT;
            }
            MemberEvent::Aborted(deploy) => return self.check_aborted(&deploy),
            MemberEvent::Forked => {
                let text =
                    format!("{name} has another state than a member had after the same slot");
                return Err(violation(Wrong::Agreement, text));
            }
            MemberEvent::Founds(process) => return self.check_founding(context, node, process),
            MemberEvent::Votes(known) => return self.check_vote(context, node, known),
            MemberEvent::Abandons(peer) => return self.check_abandoned(context, node, peer),
            MemberEvent::Ready(is_ready) => return self.check_readiness(context, node, is_ready),
            MemberEvent::Answered(answered) => return self.judge_answer(context, node, answered),
            MemberEvent::Restored => self.note_restored(node),
            MemberEvent::Emptied => self.roster.note_emptied(node),
        }
        Ok(())
    }

    fn observe_service(&mut self, context: &mut Context, event: ServiceEvent) -> Ruling {
        match event {
            ServiceEvent::Called(request) => _ = self.calls.insert(request.id, request),
            ServiceEvent::Reached(point) => self.history.points.push(point),
            ServiceEvent::Holders(holders) => return self.take_holders(context, holders),
            ServiceEvent::SetAside(is_found) => return self.take_set_aside(context, is_found),
            ServiceEvent::Contact { ends, is_accepted } => {
                self.roster.note_contact(ends, is_accepted, context.now);
            }
            ServiceEvent::Members {
                members,
                whole_logs,
            } => return self.check_members(context, members, whole_logs),
            ServiceEvent::Restoring(is_restoring) => self.orders.is_restoring = is_restoring,
            ServiceEvent::FaultsEnd => {
                self.stage = Stage::Recovering {
                    since: context.now,
                    well: None,
                };
            }
            ServiceEvent::Review => return self.review(context),
            ServiceEvent::Rescue(rescue) => return self.check_rescue(context, rescue),
        }
        Ok(())
    }

    fn observe_command(&mut self, context: &mut Context, event: CommandEvent) -> Ruling {
        match event {
            CommandEvent::Wrote(command, exit, file) => backups::check_file(command, exit, file),
            CommandEvent::Incomplete(command) => {
                Err(lie(command, "has left a file that is not complete"))
            }
            CommandEvent::RestoredWith(options) => self.check_options(options),
            CommandEvent::Strayed(command, misfit) => Err(restores::explain(command, misfit)),
            CommandEvent::Built(command, dumped, data) => self.check_built(command, dumped, data),
            CommandEvent::Backup {
                began,
                point,
                sources,
            } => self.check_backup(began, point, sources),
            CommandEvent::Dump {
                point,
                directory,
                has_warned,
            } => self.check_dump(point, directory, has_warned),
            CommandEvent::Fresh { exit, has_state } => restores::check_deletion(exit, has_state),
            CommandEvent::Restore(node, exit, change) => {
                self.clocks.note_gap();
                restores::check_directory(context, node, exit, change)
            }
            CommandEvent::Orders(number, order) => {
                self.begin_order(number, order);
                Ok(())
            }
            CommandEvent::Ordered(number, end) => self.end_order(context, number, end),
            CommandEvent::Unrestorable(_) => Ok(()),
        }
    }

    /// The members may abort a deploy, but a new version that would break an invariant is a fault of the program all the same.
    fn check_aborted(&self, deploy: &Deploy) -> Ruling {
        let versions = &self.service.versions;
        let mut model = Model::default();
        // A flaw in the history is reported once a member answers from it.
        if deploy.version > self.history.points[deploy.point].version
            && model
                .follow(&self.history, deploy.point, self.service)
                .is_ok()
            && let Some(Flaw::Invariant { name, state, .. }) =
                model.rehearse(&versions[deploy.version], &deploy.switch)
        {
            self.service.remarks.note_tested(deploy.version);
            let version = &versions[deploy.version].name;
            let text = format!(
                "the invariant \"{name}\" would not hold after the upgrade to {version}, so the members have aborted it; correct the migration, or change the invariant if the new data is right\n{state}"
            );
            return Err(violation(Wrong::Invariant, text));
        }
        Ok(())
    }

    /// A call as people read it.
    fn describe(&self, id: u64) -> String {
        let request = self.calls.get(&id);
        request.map_or_else(
            || "a worker's call".to_owned(),
            |request| request.describe(self.service),
        )
    }
}
