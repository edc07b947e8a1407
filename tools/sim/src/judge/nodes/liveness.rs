//! The checks `available` and `sessions`: even while faults last, a healthy majority answers requests in time, and ends the sessions of
//! dead clients.

use super::health::Health;
use crate::check::history::{Done, Wrong};
use crate::judge::{Context, Excuse, Finding, Question, Ruling, seconds, violation};
use pasc_vm::Value;
use std::collections::{BTreeMap, BTreeSet};

/// A Paxos server that has lost power waits 5 s for the others before it votes again, and candidates distrust its disk for another
/// 10 s; see `servers/paxos/server/recovery.pasc`. The election itself gets 2 s.
const RESUME_DELAY: u64 = 5_000_000;
const DOUBT_LIFETIME: u64 = 12_000_000;

#[derive(Default)]
pub(super) struct Liveness {
    /// The healthy nodes at the latest poll, if they are a majority.
    majority: Option<Vec<usize>>,
    /// Whether a new cluster lacks a member, and has not answered anything yet.
    is_founding: bool,
    /// The nodes that have lost power, and may still be unsure of their votes.
    unsure: BTreeSet<usize>,
    /// Until when others may distrust them after that.
    doubt_ends: u64,
    /// For each server and session, since when the session has had no client.
    orphans: BTreeMap<(usize, Value), u64>,
}

impl Liveness {
    pub(super) fn note_power_cut(&mut self, node: usize) {
        self.unsure.insert(node);
    }

    /// A node is sure again once it has been part of a majority that has answered a new request, or has had the time to resume.
    fn end_doubt(&mut self, now: u64, health: &Health, history: &[Done]) {
        let majority = self.majority.as_deref().unwrap_or_default();
        let mut recent = history
            .iter()
            .rev()
            .take_while(|done| done.asked > health.changed);
        if self.unsure.iter().any(|node| majority.contains(node))
            && (now > health.changed + RESUME_DELAY || recent.any(|done| done.answered.is_some()))
        {
            self.unsure.retain(|node| !majority.contains(node));
            self.doubt_ends = now + DOUBT_LIFETIME;
        }
    }

    pub(super) fn poll(
        &mut self,
        context: &mut Context,
        health: &Health,
        history: &[Done],
        waiting: &[usize],
    ) -> Ruling {
        let cluster = context.cluster;
        // Then no nodes are known to be the servers.
        if cluster.at_risk.is_empty() {
            return Ok(());
        }
        self.majority = health.majority(cluster);
        self.is_founding = self.majority.as_ref().map_or(0, Vec::len) < cluster.at_risk.len()
            && !history.is_empty()
            && history.iter().all(|done| done.answered.is_none());
        self.end_doubt(context.now, health, history);
        for index in waiting {
            self.check_request(context, health, &history[*index])?;
        }
        if let (Some(sessions), Some(majority)) = (&cluster.sessions, &self.majority) {
            let servers = (0..cluster.members.len()).filter(|process| {
                cluster.members[*process].kind == sessions.server
                    && health.is_served(cluster, *process, majority)
            });
            context.ask(Question::Sessions(servers.collect()));
        }
        Ok(())
    }

    fn check_request(&self, context: &mut Context, health: &Health, request: &Done) -> Ruling {
        let cluster = context.cluster;
        let (Some(within), Some(clients)) = (cluster.config.checks.available, &cluster.clients)
        else {
            return Ok(());
        };
        let client = request.client as usize;
        let targets = &clients.targets[client];
        let votes = clients.written.votes as usize;
        let can_be_served = self.majority.as_ref().is_some_and(|majority| {
            let is_served = |endpoint: &&usize| health.is_served(cluster, **endpoint, majority);
            is_served(&&(cluster.members.len() + client))
                && targets.iter().filter(is_served).count() >= votes
        });
        if context.now <= request.asked + within.0
            || !can_be_served && context.excuses.claim(Excuse::Disturbance)
            || self.is_excused(context, health, within.0)
        {
            return Ok(());
        }
        let text = format!(
            "client {} has no answer to `{}`, sent at {}",
            client + 1,
            request.text(),
            seconds(request.asked)
        );
        Err(self.lateness(context, health, Wrong::Available, &text))
    }

    /// `held` are the sessions that clients have, and `kept` those that each healthy server has.
    pub(super) fn check_sessions(
        &mut self,
        context: &mut Context,
        health: &Health,
        held: &[Value],
        kept: &[(usize, Value)],
    ) -> Ruling {
        let cluster = context.cluster;
        let Some(sessions) = &cluster.sessions else {
            return Ok(());
        };
        let before = std::mem::take(&mut self.orphans);
        for orphan in kept.iter().filter(|(_, id)| !held.contains(id)) {
            let since = before.get(orphan).copied().unwrap_or(context.now);
            self.orphans.insert(orphan.clone(), since);
        }
        let mut orphans = self.orphans.iter();
        let late = orphans.find(|(_, since)| context.now > **since + sessions.within);
        let Some(((server, id), since)) = late else {
            return Ok(());
        };
        if self.is_excused(context, health, sessions.within) {
            return Ok(());
        }
        let text = format!(
            "{} still has session {}, whose client was gone at {}",
            cluster.address(*server),
            id.display(&cluster.kind_of(*server).program.types, sessions.key),
            seconds(*since)
        );
        Err(self.lateness(context, health, Wrong::Sessions, &text))
    }

    /// Whether a healthy majority may miss a deadline of this length now.
    fn is_excused(&self, context: &mut Context, health: &Health, within: u64) -> bool {
        let is_unsure = self
            .majority
            .iter()
            .flatten()
            .any(|node| self.unsure.contains(node));
        let excuse = if context.now <= health.changed + within {
            Excuse::Disturbance
        } else if self.is_founding {
            Excuse::Founding
        } else if is_unsure || context.now < self.doubt_ends {
            Excuse::ElectionAfterPowerCut
        } else {
            return false;
        };
        context.excuses.claim(excuse)
    }

    fn lateness(&self, context: &Context, health: &Health, wrong: Wrong, text: &str) -> Finding {
        let Some(majority) = &self.majority else {
            return violation(wrong, text.to_owned());
        };
        let names = Vec::from_iter(majority.iter().map(|node| context.name(*node))).join(", ");
        let since = seconds(health.changed);
        let text = format!("{text}, though a majority ({names}) has been healthy since {since}");
        violation(wrong, text)
    }
}

/// A node that the operator waits for gets ready in time, once nothing else is wrong.
pub(super) fn check_unready(context: &Context, health: &Health, node: usize) -> Ruling {
    let cluster = context.cluster;
    if context.now <= health.changed + cluster.config.checks.progress.0
        || !health.is_sound_around(cluster, node)
    {
        return Ok(());
    }
    let text = format!(
        "{} is not ready, though all servers have been running since {}",
        context.name(node),
        seconds(health.changed)
    );
    Err(violation(Wrong::Progress, text))
}
