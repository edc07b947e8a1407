//! The run of a service: callers on every member, an operator, and three verdicts.
//!
//! They are safety (`answers.rs`), recovery (`recovery.rs`), and that the operator's commands tell the truth. A command that succeeds has
//! done what it says, one that refuses has changed nothing, and any other can be repeated (`backups.rs`, `orders.rs`, `restores.rs`).

mod answers;
mod backups;
mod callers;
mod old_copies;
mod operator;
mod orders;
mod recovery;
mod restores;
mod workers;

use super::World;
use super::queue::Event;
use crate::config::Config;
use crate::service::history::{History, ROOT};
use crate::service::ledger::{Ledger, Nodes};
use crate::service::model::Model;
use crate::service::{MAX_CALLS, MAX_MEMBERS, Service};
use crate::story::Story;
use pasc_service::Step;
use pasc_vm::Program;
use std::collections::BTreeMap;

/// The time between two rounds of the callers and the operator. All times are in microseconds.
const ROUND: u64 = 200_000;

/// Callers hurry through a long trace.
const MAX_CALLS_PER_ROUND: usize = 20;

/// Whether a node belongs to the service, as far as the operator knows.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Standing {
    #[default]
    Outside,
    Joining,
    Member,
    Leaving,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Fate {
    /// There has been no restore, or the member has been emptied since.
    #[default]
    Open,
    /// It still belongs to the cluster that is being replaced, so its answers do not count.
    Left,
    /// It belongs to the new cluster.
    Renewed,
}

#[derive(Default)]
pub(super) struct Member {
    standing: Standing,
    /// Whether the operator repeats `pasc members add` until it succeeds.
    must_join: bool,
    /// How it has fared in the latest restore of the cluster.
    fate: Fate,
    /// Whether it has not got the data of that restore yet.
    awaits_data: bool,
    /// Until its first answer after it was restored: the point of the source, and when the restore began.
    restored: Option<(usize, u64)>,
    /// What its next start gets: a version, and a wrong number of members.
    version: usize,
    wrong_list: Option<usize>,
    /// How many members its latest start was given.
    list: usize,
    /// When it gets which version.
    deploy: Option<(u64, usize)>,
    /// Whether a fault has destroyed data on its disk, and it has not recovered since.
    is_destroyed: bool,
    /// Whether it has not been started since a file was damaged.
    has_hidden_damage: bool,
    /// Whether it has answered no call since it got an empty disk.
    is_blank: bool,
    /// If it was started empty, and told of nobody who knows better: from when on it must not serve.
    stray: Option<u64>,
    /// Whether its replica has had any data since it got an empty disk.
    has_had_data: bool,
    /// When it first answered, in this run, from a history that an old copy has cost the service.
    outvoted_since: Option<u64>,
    /// Whether its latest greeting ended in a refusal.
    is_refused: bool,
    /// While it is stray: when each member with the right data last refused it.
    refused_at: [Option<u64>; MAX_MEMBERS],
    /// Its place in the history, once that is known.
    pub(super) point: Option<usize>,
    /// The answers that it has made, until they leave: where, and for a read, how.
    answers: BTreeMap<u64, (usize, Option<Step>)>,
    /// The call that its caller waits for, and since when.
    waits_for: Option<(u64, u64)>,
    /// When the latest write was sent that it has answered in this run.
    served: Option<u64>,
    /// The mailboxes that its worker has read, and up to which cursor.
    unacknowledged: Vec<(String, u64)>,
    /// When it last answered any call.
    answered: u64,
    ready_since: Option<u64>,
    /// Until then, it may not have been admitted as a voter.
    has_been_ready: bool,
    /// Why it was not ready at the last look.
    problems: Vec<String>,
}

pub(super) struct Served<'c> {
    service: &'c Service,
    pub(super) members: [Member; MAX_MEMBERS],
    /// The length of the right list of members.
    listed: usize,
    /// No majority in this story is smaller.
    least_quorum: usize,
    /// Whether a majority has lost its data, so that only a restore can help.
    pub(super) needs_restore: bool,
    /// What the operator's next command will suffer.
    interruption: Option<operator::Interruption>,
    backups: Vec<backups::Backup>,
    /// The points that the operator's two files hold.
    backup_point: Option<usize>,
    dump_point: usize,
    /// Whether a restore has replaced the cluster that the backup is from.
    is_backup_outdated: bool,
    /// The restores that are unfinished. The operator works on the last.
    restorations: Vec<restores::Restoration>,
    orders: orders::Orders,
    old_copies: old_copies::OldCopies,
    /// The id of a call is derived from its index.
    calls: Vec<callers::Request>,
    /// The ids of the calls without a key that were told that they have not run.
    turned_away: Vec<u64>,
    workers: workers::Workers,
    history: History,
    ledger: Ledger,
    model: Model,
    /// A second one for reads, which often come from a member that is a little behind.
    reader: Model,
    /// The size of the largest state of any member.
    most_words: u64,
    stage: recovery::Stage,
}

impl<'c> Served<'c> {
    pub(super) fn new(service: &'c Service, story: &Story) -> Served<'c> {
        let member = |node| Member {
            standing: if node < story.members {
                Standing::Member
            } else {
                Standing::Outside
            },
            is_blank: true,
            ..Member::default()
        };
        Served {
            service,
            members: std::array::from_fn(member),
            listed: story.members,
            least_quorum: if story.may_leave_one_member() { 1 } else { 2 },
            needs_restore: false,
            interruption: None,
            backups: Vec::new(),
            backup_point: None,
            is_backup_outdated: false,
            dump_point: ROOT,
            restorations: Vec::new(),
            orders: orders::Orders::new(story),
            old_copies: Default::default(),
            calls: Vec::new(),
            turned_away: Vec::new(),
            workers: Default::default(),
            history: History::new(),
            ledger: Ledger::default(),
            model: Model::new(story.may_lose_time()),
            reader: Model::new(story.may_lose_time()),
            most_words: 0,
            stage: recovery::Stage::Faults,
        }
    }

    fn list_of(&self, node: usize) -> usize {
        self.members[node]
            .wrong_list
            .unwrap_or(self.listed)
            .max(node + 1)
    }

    /// The cluster file and the program that a node gets.
    pub(super) fn launch(&self, node: usize, story: &Story) -> (&'c Config, &'c Program) {
        self.launch_with(self.members[node].version, self.list_of(node), story)
    }

    /// The same with the right list of members.
    pub(super) fn right_launch(&self, version: usize, story: &Story) -> (&'c Config, &'c Program) {
        self.launch_with(version, self.listed, story)
    }

    fn launch_with(
        &self,
        version: usize,
        members: usize,
        story: &Story,
    ) -> (&'c Config, &'c Program) {
        let version = &self.service.versions[version];
        (
            &version.lists[members - 1][usize::from(story.short_log)],
            &version.replicated,
        )
    }

    pub(super) fn has_majority_with_data(&self) -> bool {
        !self.needs_restore && self.nodes(|it| it.awaits_data) == 0
    }

    fn nodes(&self, is_wanted: impl Fn(&Member) -> bool) -> Nodes {
        (0..MAX_MEMBERS)
            .filter(|node| is_wanted(&self.members[*node]))
            .map(|node| 1 << node)
            .sum()
    }

    fn unsent_calls(&self) -> usize {
        self.service.versions[0]
            .calls
            .len()
            .min(MAX_CALLS)
            .saturating_sub(self.calls.len())
    }

    /// The version that callers have last seen.
    fn active_version(&self) -> usize {
        self.history.points[self.ledger.tip()].version
    }

    pub(super) fn note_start(&mut self, node: usize) {
        let listed = self.list_of(node);
        if listed < self.listed && self.members[..listed].iter().all(|it| it.is_blank) {
            self.members[..listed]
                .iter_mut()
                .for_each(|it| _ = it.stray.get_or_insert(u64::MAX));
        }
        let member = &mut self.members[node];
        (
            member.point,
            member.waits_for,
            member.served,
            member.ready_since,
        ) = (None, None, None, None);
        (member.has_hidden_damage, member.list) = (false, listed);
        member.outvoted_since = None;
        member.answers.clear();
        member.unacknowledged.clear();
    }

    pub(super) fn note_damage(&mut self, node: usize) {
        (
            self.members[node].is_destroyed,
            self.members[node].has_hidden_damage,
        ) = (true, true);
        self.count_losses();
    }

    pub(super) fn note_wipe(&mut self, node: usize) {
        let member = &mut self.members[node];
        (member.is_blank, member.stray, member.restored) = (true, None, None);
        member.has_had_data = false;
        if member.fate == Fate::Renewed {
            member.fate = Fate::Open;
        }
        self.note_damage(node);
    }

    fn count_losses(&mut self) {
        let destroyed = self.nodes(|it| it.is_destroyed && it.standing != Standing::Outside);
        self.ledger
            .forgive_destroyed(destroyed | self.nodes(|it| it.standing == Standing::Outside));
        let unsure = self.nodes(|it| {
            it.standing == Standing::Member || it.is_destroyed && it.standing != Standing::Outside
        });
        let has_begun = self.members.iter().any(|it| it.has_had_data);
        let is_late = |it: &Member| {
            has_begun && it.standing == Standing::Member && !it.has_been_ready && it.answered == 0
        };
        let lacking = destroyed | self.nodes(|it| it.awaits_data || is_late(it));
        self.needs_restore |= destroyed != 0 && 2 * lacking.count_ones() >= unsure.count_ones();
    }

    /// Two nodes have shown each other their identities.
    pub(super) fn note_contact(&mut self, [one, other]: [usize; 2], is_accepted: bool, time: u64) {
        /// How long a stray member may take to stop once a majority of the members has refused it.
        const GRACE: u64 = 15_000_000;
        const RECENT: u64 = 2_000_000;
        for [own, peer] in [[one, other], [other, one]] {
            self.members[own].is_refused = !is_accepted;
            if is_accepted {
                self.share_fate(own, peer);
            }
            let (stray, index, peer) = (self.members[own].stray, peer, &mut self.members[peer]);
            if stray.is_none() || peer.stray.is_some() {
                continue;
            }
            // An empty peer knows no better, and takes the stray one's identity.
            if is_accepted
                && peer.is_blank
                && (peer.is_destroyed || peer.standing == Standing::Joining)
            {
                peer.stray = stray;
            } else if is_accepted {
                self.members[own].stray = None;
            } else if !peer.is_blank && !peer.is_destroyed && peer.standing == Standing::Member {
                let member = &mut self.members[own];
                member.refused_at[index] = Some(time);
                let witnesses = member
                    .refused_at
                    .iter()
                    .flatten()
                    .filter(|then| time < *then + RECENT)
                    .count();
                if 2 * witnesses > self.listed && member.standing == Standing::Member {
                    member.stray = stray.map(|it| it.min(time + GRACE));
                }
            }
        }
    }
}

impl<'c> World<'c> {
    /// Lends out the service, if this run has one.
    fn with_service<T>(
        &mut self,
        work: impl FnOnce(&mut World<'c>, &mut Served<'c>) -> T,
    ) -> Option<T> {
        let mut served = self.service.take()?;
        let result = work(self, &mut served);
        self.service = Some(served);
        Some(result)
    }

    /// The process of a node that runs the program, and its gateway.
    fn replica_on(&self, node: usize) -> Option<(usize, usize)> {
        let replica = self
            .members_of(node)
            .find(|it| self.cluster.kind_of(*it).is_replicated)?;
        Some((
            replica,
            *self
                .cluster
                .directory
                .get(&pasc_service::addresses::gateway_of(
                    self.cluster.address(replica),
                ))?,
        ))
    }

    pub(super) fn take_round(&mut self) -> Result<(), String> {
        self.queue.push(self.time + ROUND, Event::Round);
        // Sometimes all callers act at once.
        let spread = if self.chance.chance(0.3) {
            1_000
        } else {
            ROUND
        };
        let pace = self.service.as_ref().map_or(0, |it| {
            it.unsent_calls()
                .div_ceil(100)
                .clamp(1, MAX_CALLS_PER_ROUND)
        });
        let callers = (0..MAX_MEMBERS).filter(|node| self.nodes[*node].listens());
        for node in callers.flat_map(|node| std::iter::repeat_n(node, pace)) {
            self.queue.push(
                self.time + self.chance.below(spread),
                Event::Call { node: node as u16 },
            );
        }
        self.continue_commands()?;
        self.judge_recovery()
    }
}
