//! Liveness while faults last: a healthy majority answers requests, and ends the sessions of dead clients.
//!
//! Deadlines count from the last time that a crash, partition or outage began or ended.

use super::World;
use crate::check::history::Wrong;
use crate::cluster::template::Path;
use pasc_vm::Value;
use std::collections::BTreeMap;

/// How often the checks run within the shortest deadline.
const POLLS: u64 = 8;

/// After a Paxos server has logged this, an election waits this long for running servers that cannot hear it; see `recovery.pasc`.
pub(super) const RESUMED: &str = "voting again with what the disk has";
pub(super) const DOUBT_LIFETIME: u64 = 10_000_000;

/// What the checks remember.
#[derive(Default)]
pub(super) struct Liveness {
    next_poll: u64,
    /// For each process and session, since when the session has had no client.
    orphans: BTreeMap<(usize, Value), u64>,
}

impl Liveness {
    /// Skips the checks until an election has had its time, and a little more.
    pub(super) fn excuse_until(&mut self, time: u64) {
        self.next_poll = self.next_poll.max(time + 2_000_000);
    }
}

impl World<'_> {
    /// Runs the checks if they are due.
    pub(super) fn check_liveness(&mut self) {
        if self.time < self.liveness.next_poll || self.over {
            return;
        }
        let Some(deadline) = self.cluster.config.checks.shortest_deadline() else {
            return;
        };
        self.liveness.next_poll = self.time + deadline / POLLS;
        let Some(healthy) = self.healthy_majority() else {
            return;
        };
        let found = self
            .late_request(&healthy)
            .map(|text| (Wrong::Available, text));
        let found = found.or_else(|| Some((Wrong::Sessions, self.late_session(&healthy)?)));
        if let Some((wrong, text)) = found {
            let names: Vec<&str> = healthy
                .iter()
                .map(|node| &*self.cluster.nodes[*node])
                .collect();
            let (names, since) = (names.join(", "), seconds(self.changed));
            self.violate(
                wrong,
                format!("{text}, though a majority ({names}) has been healthy since {since}"),
            );
        }
    }

    /// More than half of the nodes at risk that work, and reach each other and all nodes that are not at risk.
    fn healthy_majority(&self) -> Option<Vec<usize>> {
        let at_risk = &self.cluster.at_risk;
        let others: Vec<usize> = (0..self.nodes.len())
            .filter(|node| !at_risk.contains(node))
            .collect();
        let cuts = |node: usize, among: &[usize]| {
            let is_cut = |other: &&usize| self.is_parted(node, **other);
            among.iter().filter(is_cut).count()
        };
        let works = |node: &usize| !self.is_out(*node) && cuts(*node, &others) == 0;
        let mut healthy: Vec<usize> = at_risk.iter().copied().filter(works).collect();
        // This may miss a majority in a tangle of partitions, but never finds one that does not exist.
        while let Some((1.., worst)) = healthy
            .iter()
            .map(|node| (cuts(*node, &healthy), *node))
            .max()
        {
            healthy.retain(|node| *node != worst);
        }
        let needed = if self.has_begun() {
            at_risk.len() / 2 + 1
        } else {
            at_risk.len().max(1)
        };
        (others.iter().all(works) && healthy.len() >= needed).then_some(healthy)
    }

    /// Until it has answered once, a new cluster may be waiting for all of its members.
    fn has_begun(&self) -> bool {
        let history = &self.outcome.history;
        history.is_empty() || history.iter().any(|it| it.answered.is_some())
    }

    fn is_healthy(&self, endpoint: usize, healthy: &[usize]) -> bool {
        let node = usize::from(self.homes[endpoint]);
        let at_risk = &self.cluster.at_risk;
        // If only one link is cut, the cluster may give up either of its ends.
        let is_rival = |other: &usize| {
            self.is_parted(node, *other)
                && healthy.iter().any(|third| !self.is_parted(*other, *third))
        };
        !at_risk.contains(&node) || healthy.contains(&node) && !at_risk.iter().any(is_rival)
    }

    pub(super) fn is_parted(&self, one: usize, other: usize) -> bool {
        self.net.is_cut(one, other) || self.net.is_cut(other, one)
    }

    fn late_request(&self, healthy: &[usize]) -> Option<String> {
        let within = self.cluster.config.checks.available?.0;
        let clients = self.cluster.clients.as_ref()?;
        self.clients.iter().enumerate().find_map(|(index, client)| {
            let done = &self.outcome.history[client.waits_for()?];
            let targets = clients.targets[index]
                .iter()
                .filter(|to| self.is_healthy(**to, healthy));
            let can_be_served = self.is_healthy(self.hosts.len() + index, healthy)
                && targets.count() >= clients.written.votes as usize;
            (can_be_served && self.time > done.asked.max(self.changed) + within).then(|| {
                format!(
                    "client {} has no answer to `{}`, sent at {}",
                    index + 1,
                    done.text(),
                    seconds(done.asked)
                )
            })
        })
    }

    fn late_session(&mut self, healthy: &[usize]) -> Option<String> {
        let cluster = self.cluster;
        let sessions = cluster.sessions.as_ref()?;
        let of_kind = |kind| {
            (0..cluster.members.len()).filter(move |member| cluster.members[*member].kind == kind)
        };
        let ids = of_kind(sessions.client).map(|client| self.value_at(client, &sessions.id));
        let held: Vec<Value> = ids.flatten().collect();
        let before = std::mem::take(&mut self.liveness.orphans);
        for server in of_kind(sessions.server) {
            if self.is_healthy(server, healthy)
                && !self.hosts[server].spoilt
                && let Some(Value::Map(open)) = self.value_at(server, &sessions.open)
            {
                for (id, _) in open.into_iter().filter(|(id, _)| !held.contains(id)) {
                    let key = (server, id);
                    let since = before.get(&key).copied().unwrap_or(self.time);
                    self.liveness.orphans.insert(key, since);
                }
            }
        }
        let mut orphans = self.liveness.orphans.iter();
        let ((server, id), since) =
            orphans.find(|(_, since)| self.time > self.changed.max(**since) + sessions.within)?;
        let id = id.display(&cluster.kind_of(*server).program.types, sessions.key);
        Some(format!(
            "{} still has session {id}, whose client was gone at {}",
            cluster.address(*server),
            seconds(*since)
        ))
    }

    fn value_at(&mut self, member: usize, path: &Path) -> Option<Value> {
        let program = &self.cluster.kind_of(member).program;
        let state = self.state(member)?;
        let (_, value) = path.find(&program.types, program.state_record, &state)?;
        Some(value.clone())
    }
}

fn seconds(time: u64) -> String {
    format!("{:.3} s", time as f64 / 1e6)
}
