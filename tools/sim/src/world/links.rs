//! The greetings on the links between nodes. They take no time; each core decides whether it accepts the other.
//!
//! A member of a service reaches whoever listens at the address that it was told. Nodes of a cluster file always have the right ones.

use super::World;
use crate::cluster::Cluster;
use crate::judge::{Event, MemberEvent};
use pasc_core::identity::Identity;
use pasc_core::membership::Membership;
use pasc_core::node::Reach;
use pasc_core::refusal::Refusal;
use pasc_host::guard::Damaged;
use std::collections::BTreeMap;

/// How many silent links a node tries each second. One that carries a message is tried at once.
const GREETINGS_PER_TICK: usize = 8;

struct Link {
    /// How often the node at each end had started, and how often its identity had changed.
    lives: [u32; 2],
    changes: [u32; 2],
    is_accepted: bool,
}

pub(super) struct Links {
    /// By sender and receiver.
    all: BTreeMap<[usize; 2], Link>,
    changes: Vec<u32>,
    /// Whether a node runs a kind of process that faults can hit. The others play clients, which show no identity.
    servers: Vec<bool>,
    /// Where each node listens.
    addresses: Vec<String>,
    /// The address that each link of a service connects to, by sender and receiver.
    dialled: BTreeMap<[usize; 2], String>,
}

impl Links {
    pub(super) fn new(cluster: &Cluster) -> Links {
        let at_risk = cluster
            .members
            .iter()
            .filter(|it| cluster.at_risk.contains(&it.node));
        let kinds = Vec::from_iter(at_risk.map(|it| it.kind));
        let mut servers = vec![kinds.is_empty(); cluster.nodes.len()];
        cluster
            .members
            .iter()
            .for_each(|it| servers[it.node] |= kinds.contains(&it.kind));
        let address = |(node, name): (usize, &String)| {
            cluster.config.nodes.place(node, name).unwrap_or_default()
        };
        Links {
            addresses: cluster.nodes.iter().enumerate().map(address).collect(),
            dialled: BTreeMap::new(),
            all: BTreeMap::new(),
            changes: vec![0; cluster.nodes.len()],
            servers,
        }
    }

    pub(super) fn is_server(&self, node: usize) -> bool {
        self.servers[node]
    }

    pub(super) fn note_change(&mut self, node: usize) {
        self.changes[node] += 1;
    }

    pub(super) fn address(&self, node: usize) -> &str {
        &self.addresses[node]
    }

    /// The node must be down.
    pub(super) fn set_address(&mut self, node: usize, address: String) {
        self.addresses[node] = address;
    }

    /// The address that `from` has for `to`, if they are members of a service.
    pub(super) fn dialled(&self, from: usize, to: usize) -> Option<&str> {
        self.dialled.get(&[from, to]).map(String::as_str)
    }

    /// The node that listens at the address that `from` has for `to`.
    fn callee(&self, from: usize, to: usize) -> Option<usize> {
        match self.dialled(from, to) {
            Some(address) => self.addresses.iter().position(|own| own == address),
            None => Some(to),
        }
    }

    pub(super) fn leads_to(&self, from: usize, to: usize) -> bool {
        self.callee(from, to) == Some(to)
    }

    pub(super) fn has_wrong_address(&self, node: usize) -> bool {
        (0..self.addresses.len()).any(|peer| !self.leads_to(node, peer))
    }
}

impl World<'_> {
    /// A node starts with links to these peers.
    pub(super) fn dial_listed(&mut self, node: usize, peers: &[Option<usize>]) {
        self.links.dialled.retain(|[from, _], _| *from != node);
        for &peer in peers.iter().flatten() {
            if let Some(address) = self.listed_address(node, peer) {
                self.links.dialled.insert([node, peer], address);
            }
        }
    }

    /// A running node gives a link an address. If that is another one, the connections in both directions end.
    pub(super) fn dial(&mut self, from: usize, to: usize, address: &str) {
        let was_connected = self.reach(from, to) == Reach::Connected;
        let before = self.links.dialled.insert([from, to], address.to_owned());
        if before.is_some_and(|before| before != address) {
            self.links.all.remove(&[from, to]);
            self.links.all.remove(&[to, from]);
            if was_connected {
                self.report(Event::Member(from, MemberEvent::Abandons(to)));
            }
        }
    }

    pub(super) fn greet_peers(&mut self, node: usize) {
        let links = self.nodes[node]
            .running
            .iter()
            .flat_map(|it| it.ports.links.iter().flatten());
        let due = links.copied().filter(|peer| {
            let callee = self.links.callee(node, *peer);
            callee.is_some_and(|callee| self.can_talk(node, callee))
                && (self.needs_greeting([node, *peer]) || self.reach(node, *peer) == Reach::Refused)
        });
        for peer in Vec::from_iter(due.take(GREETINGS_PER_TICK)) {
            match self.links.callee(node, peer) {
                Some(callee) if callee != peer => self.greet_wrong_node(node, peer, callee),
                _ => self.greet(node, peer),
            };
        }
    }

    pub(super) fn can_talk(&self, one: usize, other: usize) -> bool {
        self.nodes[one].listens() && self.nodes[other].listens() && !self.is_parted(one, other)
    }

    pub(super) fn is_parted(&self, one: usize, other: usize) -> bool {
        self.net.is_cut(one, other) || self.net.is_cut(other, one)
    }

    fn needs_greeting(&self, ends: [usize; 2]) -> bool {
        let is_current = |link: &Link| {
            link.lives == ends.map(|it| self.nodes[it].life())
                && link.changes == ends.map(|it| self.links.changes[it])
        };
        ends.iter().all(|it| self.links.servers[*it])
            && !self.links.all.get(&ends).is_some_and(is_current)
    }

    /// Whether a message from this run of a node gets in.
    pub(super) fn is_accepted(&mut self, from: usize, life: u32, to: usize) -> bool {
        if !self.links.servers[from] || !self.links.servers[to] {
            return true;
        }
        if !self.links.leads_to(from, to) {
            return false;
        }
        if self.nodes[from].life() == life && self.needs_greeting([from, to]) {
            self.greet(from, to);
        }
        let mut receiver = self.nodes[to].running.iter();
        let link = self.links.all.get(&[from, to]);
        link.is_some_and(|link| link.is_accepted && link.lives == [life, self.nodes[to].life()])
            && receiver.all(|it| it.core.membership.displacement().is_none())
    }

    pub(super) fn reach(&self, from: usize, to: usize) -> Reach {
        match self.links.callee(from, to) {
            Some(callee) if callee == to => {}
            Some(callee) if self.can_talk(from, callee) => return Reach::Refused,
            _ => return Reach::Down,
        }
        match self
            .links
            .all
            .get(&[from, to])
            .filter(|link| link.lives[0] == self.nodes[from].life())
        {
            Some(link) if !link.is_accepted => Reach::Refused,
            Some(_) if self.can_talk(from, to) => Reach::Connected,
            _ => Reach::Down,
        }
    }

    pub(super) fn identity_of(&self, node: usize) -> Option<Identity> {
        self.nodes[node]
            .running
            .as_ref()?
            .core
            .membership
            .introduction()
            .ok()
    }

    /// `Hello`, and then `Welcome` or `Refused`.
    fn greet(&mut self, from: usize, to: usize) -> Option<()> {
        let name = &self.cluster.nodes[to];
        // A real node accepts connections only after its first turn has begun.
        for node in [from, to] {
            self.drive(node, |core, wires| core.finish_start(wires))?;
        }
        let mut is_welcome = self.take_call(to, from, &self.identity_of(from)?)?;
        if !is_welcome {
            // The callee may have confirmed the caller meanwhile.
            is_welcome = self.take_call(to, from, &self.identity_of(from)?)?;
        }
        let answer = self.identity_of(to)?;
        let place = self.links.dialled(from, to).unwrap_or(name).to_owned();
        let is_accepted = self.drive(from, |core, wires| {
            let checked = core.membership.check_callee(&answer, name, &place)?;
            if let Err(why) = &checked {
                if !why.is_brief() {
                    core.membership.note_refusal(name, &why.to_string());
                }
                wires.world.nudge(from);
            } else if is_welcome {
                wires.world.learn(from, &mut core.membership, &answer)?;
            }
            Ok(checked.is_ok() && is_welcome)
        })?;
        let (lives, changes) = (
            [from, to].map(|it| self.nodes[it].life()),
            [from, to].map(|it| self.links.changes[it]),
        );
        self.links.all.insert(
            [from, to],
            Link {
                lives,
                changes,
                is_accepted,
            },
        );
        self.note_contact([from, to], is_accepted);
        Some(())
    }

    /// The link to the node `wanted` reaches the node `callee`. Both ends refuse it.
    fn greet_wrong_node(&mut self, from: usize, wanted: usize, callee: usize) -> Option<()> {
        let name = &self.cluster.nodes[wanted];
        for node in [from, callee] {
            self.drive(node, |core, wires| core.finish_start(wires))?;
        }
        let (caller, answer) = (self.identity_of(from)?, self.identity_of(callee)?);
        self.count("refused_links");
        self.drive(callee, |core, _| {
            if let Err(why) = core.membership.check_caller(&caller, name)? {
                core.membership.note_refused_caller(&caller.node, &why);
            }
            Ok(())
        })?;
        self.drive(from, |core, _| {
            if let Err(why) = core.membership.check_callee(&answer, name, name)? {
                core.membership.note_refusal(name, &why.to_string());
            }
            Ok(())
        })
    }

    /// Returns whether a node accepts a caller that names itself after the node `claimed`.
    pub(super) fn take_call(
        &mut self,
        node: usize,
        claimed: usize,
        caller: &Identity,
    ) -> Option<bool> {
        let (name, wanted) = (&self.cluster.nodes[node], &self.cluster.nodes[claimed]);
        let place = self
            .links
            .dialled(node, claimed)
            .unwrap_or(wanted)
            .to_owned();
        let answer = self.identity_of(claimed);
        let answer = answer.filter(|_| self.links.leads_to(node, claimed));
        self.drive(node, |core, wires| {
            let own = &mut core.membership;
            let Err(why) = own.check_caller(caller, name)? else {
                return Ok(wires.world.learn(node, own, caller).map(|()| true)?);
            };
            own.note_refused_caller(&caller.node, &why);
            if let Some(answer) = answer.filter(|_| why.needs_answer()) {
                // The link's own greeting logs any refusal.
                let _ = own.check_callee(&answer, wanted, &place)?;
            }
            if !matches!(why, Refusal::Unconfirmed { .. }) {
                wires.world.nudge(node);
            }
            Ok(false)
        })
    }

    fn learn(
        &mut self,
        node: usize,
        own: &mut Membership,
        other: &Identity,
    ) -> Result<(), Damaged> {
        if own.update(Some(other))? {
            self.links.note_change(node);
            self.nudge(node);
        }
        Ok(())
    }
}
