//! The run of a service: callers on every member, and an operator.
//!
//! The operator follows the manual's steps, but never asks whether now is a good time. It knows as much about the members as the judge.

mod addresses;
mod atlas;
mod backups;
mod callers;
mod directories;
mod operator;
mod orders;
mod recovery;
mod replicas;
mod restores;
mod workers;

use super::World;
use super::queue::Event;
use crate::config::Config;
use crate::judge::service::history::ROOT;
use crate::judge::service::{Fate, Roster, ServiceJudge};
use crate::judge::{self, MemberEvent, Origin, ServiceEvent};
use crate::schedule::Schedule;
use crate::service::{MAX_CALLS, MAX_MEMBERS, Request, Service};
use crate::story::Story;
use pasc_core::service::{Version, is_replicated, offered_version};
use pasc_core::settings::Resident;
use pasc_vm::Program;
use std::collections::BTreeMap;

/// The time between two rounds of the callers and the operator. All times are in microseconds.
const ROUND: u64 = 200_000;

/// Callers hurry through a long trace.
const MAX_CALLS_PER_ROUND: usize = 20;

#[derive(Default)]
pub(super) struct Member {
    /// What its next start gets: a version, and a wrong number of members.
    version: usize,
    wrong_list: Option<usize>,
    /// The former addresses that its list still has for members that have moved.
    stale_addresses: [Option<String>; MAX_MEMBERS],
    /// The version that it has been started with, and its index, if that is an upgrade of the user's.
    upgrade: Option<(usize, Version)>,
    /// When it gets which version.
    deploy: Option<(u64, usize)>,
    /// Whether the operator repeats `pasc members add` until it succeeds.
    must_join: bool,
    /// Whether its latest greeting ended in a refusal.
    is_refused: bool,
    /// Why it was not ready at the last look.
    pub(super) problems: Vec<String>,
    /// Its place in the history, once that is known.
    pub(super) point: Option<usize>,
    /// Where it has made the answers that have not left yet, by their ids.
    answers: BTreeMap<u64, Origin>,
    /// The call that its caller waits for, and since when.
    waits_for: Option<(u64, u64)>,
    /// The mailboxes that its worker has read, and up to which cursor.
    unacknowledged: Vec<(String, u64)>,
}

pub(super) struct Served<'c> {
    service: &'c Service,
    pub(super) members: [Member; MAX_MEMBERS],
    atlas: atlas::Atlas<'c>,
    /// The size of the largest state of any member.
    most_words: u64,
    calls: Vec<Request>,
    workers: workers::Workers,
    /// What the operator's next command will suffer.
    interruption: Option<operator::Interruption>,
    backups: Vec<backups::Backup>,
    /// Whether the operator's backup has any data.
    has_backup: bool,
    /// The point that the operator's dump holds.
    dump_point: usize,
    /// The restores that are unfinished. The operator works on the last.
    restorations: Vec<restores::Restoration>,
    orders: orders::Orders,
    directories: directories::Directories,
}

impl<'c> Served<'c> {
    pub(super) fn new(service: &'c Service, schedule: &Schedule, story: &Story) -> Served<'c> {
        Served {
            service,
            members: Default::default(),
            atlas: atlas::Atlas::new(service, &schedule.clocks),
            most_words: 0,
            calls: Vec::new(),
            workers: Default::default(),
            interruption: None,
            backups: Vec::new(),
            has_backup: false,
            dump_point: ROOT,
            restorations: Vec::new(),
            orders: orders::Orders::new(story),
            directories: Default::default(),
        }
    }

    fn unsent_calls(&self) -> usize {
        let trace = self.service.versions[0].calls.len().min(MAX_CALLS);
        trace.saturating_sub(self.calls.len())
    }
}

/// Only the run of a service gets to these.
impl<'c> World<'c> {
    fn served(&self) -> &Served<'c> {
        self.service.as_deref().expect("the run has a service")
    }

    fn served_mut(&mut self) -> &mut Served<'c> {
        self.service.as_deref_mut().expect("the run has a service")
    }

    fn service_judge(&self) -> &ServiceJudge<'c> {
        self.judge.service().expect("the run has a service")
    }

    fn roster(&self) -> &Roster {
        self.service_judge().roster()
    }

    fn list_of(&self, node: usize) -> usize {
        let list = self.served().members[node].wrong_list;
        list.unwrap_or(self.roster().listed).max(node + 1)
    }

    fn launch_with(&self, version: usize, members: usize) -> (&'c Config, &'c Program) {
        let version = &self.served().service.versions[version];
        let config = &version.lists[members - 1][usize::from(self.story.short_log)];
        (config, &version.replicated)
    }

    /// The process of a node that runs the program, and its gateway.
    fn replica_on(&self, node: usize) -> Option<(usize, usize)> {
        let cluster = self.cluster;
        let mut processes = self.members_of(node);
        let replica = processes.find(|process| cluster.kind_of(*process).is_replicated)?;
        let gateway = pasc_core::service::addresses::gateway_of(cluster.address(replica));
        Some((replica, *cluster.directory.get(&gateway)?))
    }

    pub(super) fn take_round(&mut self) -> Result<(), String> {
        self.queue.push(self.time + ROUND, Event::Round);
        // Sometimes all callers act at once.
        let spread = if self.chance.chance(0.3) {
            1_000
        } else {
            ROUND
        };
        let unsent = self.served().unsent_calls();
        let pace = unsent.div_ceil(100).clamp(1, MAX_CALLS_PER_ROUND);
        let callers = (0..MAX_MEMBERS).filter(|node| self.nodes[*node].listens());
        for node in callers.flat_map(|node| std::iter::repeat_n(node, pace)) {
            let time = self.time + self.chance.below(spread);
            self.queue.push(time, Event::Call { node: node as u16 });
        }
        self.continue_commands()?;
        self.watch_recovery()
    }
}

/// These do nothing in the run of a cluster file.
impl<'c> World<'c> {
    /// The cluster file and the program that a member gets.
    pub(super) fn launch(&self, node: usize) -> Option<(&'c Config, &'c Program)> {
        let version = self.service.as_ref()?.members[node].version;
        Some(self.launch_with(version, self.list_of(node)))
    }

    /// The same with the right list of members.
    pub(super) fn right_launch(&self, version: usize) -> Option<(&'c Config, &'c Program)> {
        let listed = self.judge.service()?.roster().listed;
        Some(self.launch_with(version, listed))
    }

    pub(super) fn note_member_start(&mut self, node: usize, residents: &[Resident]) {
        let Some(served) = &mut self.service else {
            return;
        };
        let member = &mut served.members[node];
        let is_upgrade = (1..=served.service.upgrades).contains(&member.version);
        let mut origins = residents.iter().map(|resident| &resident.origin);
        let replica = origins.find(|origin| is_upgrade && is_replicated(&origin.program));
        member.upgrade = Some(member.version).zip(replica.and_then(offered_version));
        member.point = None;
        member.waits_for = None;
        member.answers.clear();
        member.unacknowledged.clear();
        let list = self.list_of(node);
        if list != self.roster().listed {
            self.count("wrong_lists");
        }
        self.report(judge::Event::Member(node, MemberEvent::Started(list)));
    }

    /// Two nodes have shown each other their identities.
    pub(super) fn note_contact(&mut self, ends: [usize; 2], is_accepted: bool) {
        if self.service.is_none() {
            return;
        }
        if !is_accepted {
            self.count("refused_links");
        }
        let is_renewed =
            |world: &World, node: usize| world.roster().members[node].fate == Fate::Renewed;
        let were_renewed = ends.map(|node| is_renewed(self, node));
        self.report(judge::Event::Service(ServiceEvent::Contact {
            ends,
            is_accepted,
        }));
        for (node, was_renewed) in ends.into_iter().zip(were_renewed) {
            self.served_mut().members[node].is_refused = !is_accepted;
            if !was_renewed && is_renewed(self, node) {
                self.skip_restore_of(node);
            }
        }
    }
}
