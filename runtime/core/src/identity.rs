//! Which cluster a node belongs to.
//!
//! A cluster's *identity* keeps apart two clusters with the same name and addresses, such as a cluster and its restored copy. Each
//! new data directory draws a random *token*. When two nodes connect, they exchange the tokens that they know. Once a node knows the
//! tokens of a majority, the *founders*, it may *settle* its identity, and from then on takes no tokens from unsettled nodes.
//!
//! Any two majorities share a node, so two settled nodes belong to the same cluster exactly if they share a token. This needs no
//! coordinator, and nodes can start or upgrade in any order. Nodes that are restored from a backup found a new identity in the same
//! way, so the nodes of the old cluster refuse them.
//!
//! A node that is restored late joins those that have the same backup. But if that backup was restored before, the nodes of the earlier
//! restore have it too. So until it has settled, a restored node refuses every node that knew it under another token, and the cluster
//! that its directory belonged to. The unsettled nodes that it meets refuse these as well.
//!
//! An empty node may have met its peers before they were restored, while they were empty too. Those tokens stand for no restore, so
//! the node forgets them when it joins a restored cluster, and contributes only its own.
//!
//! A node that the earlier restore never reached would fit both. So for a moment after its start, a restored node joins a peer only if it
//! has itself heard the members that this peer knows, under the same tokens. It thus joins the later restore, whichever answers first.
//!
//! `membership.rs` decides when to settle, and `rivals.rs` what happens if two clusters meet.

use crate::refusal::Refusal;
use crate::roles::Room;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// What a node saves about itself, and sends on each link. The names of the fields are part of both formats.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Identity {
    pub cluster: String,
    pub node: String,
    token: String,
    /// Whether the directory held data before it had a token. That is the case after an upgrade from a release without identities.
    inherited: bool,
    /// Tokens, each with the name of the node that drew it.
    founders: BTreeSet<(String, String)>,
    settled: bool,
    /// The nodes that have sent an identity, with their tokens.
    met: BTreeMap<String, String>,
    /// The backup that the cluster was restored from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    backup: Option<String>,
    /// Whether this node got its state from that backup, and not from a peer.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_restored: bool,
    /// Until the identity is settled: the nodes that were restored into this cluster, with their tokens.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    restored: BTreeMap<String, String>,
    /// Until then too: the founders' tokens in the directories that these restores have replaced, each with the restored node.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    replaced: BTreeMap<String, String>,
    /// Whether the node has stopped because another cluster claims it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_disputed: bool,
    /// Sent, but never saved. It is absent if none of the node's processes votes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) standing: Option<Box<Standing>>,
    /// Sent, but never saved.
    #[serde(default, skip_serializing_if = "RollCall::is_over")]
    pub(crate) roll_call: RollCall,
}

/// While a restored node chooses its peers: each listed member, with its token once it has been heard.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct RollCall(BTreeMap<String, Option<String>>);

impl RollCall {
    pub(crate) fn new(own: &Identity, members: impl Iterator<Item = String>) -> RollCall {
        match own.is_continued() && !own.settled && !own.knows_peers() {
            true => RollCall(members.map(|member| (member, None)).collect()),
            false => RollCall::default(),
        }
    }

    pub(crate) fn is_over(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn note(&mut self, member: &Identity) {
        if let Some(token) = self.0.get_mut(&member.node) {
            *token = Some(member.token.clone());
        }
    }

    /// Checks that the other members whom a peer knows still have the same tokens.
    pub(crate) fn check(&self, peer: &Identity) -> Result<(), Refusal> {
        let is_unconfirmed = |(member, heard): &(&String, &Option<String>)| {
            let known = peer.tokens_of(member);
            let is_confirmed = heard.as_ref().is_some_and(|token| known.contains(&token));
            **member != peer.node && !known.is_empty() && !is_confirmed
        };
        match self.0.iter().find(is_unconfirmed) {
            Some((member, _)) if peer.is_continued() => Err(Refusal::RollCall {
                awaited: member.clone(),
            }),
            _ => Ok(()),
        }
    }
}

/// The members of a node's cluster as that node sees them, by the names of their nodes.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Standing {
    /// Empty while the node has neither votes nor data.
    pub(crate) voters: BTreeSet<String>,
    pub(crate) observers: BTreeSet<String>,
    /// Whether the node must not help to found a cluster, because it may belong to one that already exists.
    #[serde(default)]
    pub(crate) must_wait: bool,
    /// Random for each start of the node. This and the fields below have defaults, so that a node that is too old to send
    /// them is refused with advice.
    #[serde(default)]
    pub(crate) run: Option<u64>,
    /// Where it listens, for messages to the operator.
    #[serde(default)]
    pub(crate) place: String,
    #[serde(default)]
    pub(crate) room: Room,
    /// The processes that it refuses, because others answer for their members; see `claims.rs`.
    #[serde(default)]
    pub(crate) twins: Vec<Twin>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Twin {
    pub(crate) run: u64,
    /// Where the member answers.
    pub(crate) owner: String,
}

/// What a node has on disk when it gets its identity.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum DiskState {
    NoDisk,
    EmptyDirectory,
    Data,
}

impl Identity {
    /// A node without a disk would forget its token, so it is no founder.
    pub(crate) fn new(cluster: &str, node: &str, disk: DiskState, random: u64) -> Identity {
        let token = format!("{random:016x}");
        let founder = (disk != DiskState::NoDisk).then(|| (token.clone(), node.to_owned()));
        Identity {
            cluster: cluster.to_owned(),
            node: node.to_owned(),
            token,
            inherited: disk == DiskState::Data,
            founders: founder.into_iter().collect(),
            settled: false,
            met: BTreeMap::new(),
            backup: None,
            is_restored: false,
            restored: BTreeMap::new(),
            replaced: BTreeMap::new(),
            is_disputed: false,
            standing: None,
            roll_call: RollCall::default(),
        }
    }

    /// The identity of a node of a new cluster that continues from a backup.
    pub fn restored(
        cluster: &str,
        node: &str,
        backup: &str,
        has_state: bool,
        random: u64,
    ) -> Identity {
        let new = Identity::new(cluster, node, DiskState::EmptyDirectory, random);
        Identity {
            backup: Some(backup.to_owned()),
            is_restored: has_state,
            restored: [(node.to_owned(), new.token.clone())].into(),
            ..new
        }
    }

    /// Keeps a restored node out of the cluster that its directory had. It also stays out of those that an earlier restore has replaced.
    /// A cluster that was never restored needs no entry, because it lacks the backup.
    pub fn replace(&mut self, old: &Identity) {
        let founders = old.founders.iter().filter(|_| old.is_continued());
        let founders = founders.map(|(token, _)| token);
        let tokens = founders.chain(old.replaced.keys());
        self.replaced = tokens.map(|it| (it.clone(), self.node.clone())).collect();
    }

    /// Whether the cluster continues from a backup or a dump.
    pub fn is_continued(&self) -> bool {
        self.backup.is_some()
    }

    /// The identity of a node that returns to this cluster with old state. Its new token makes it no founder.
    pub(crate) fn rejoining(&self, node: &str, random: u64) -> Option<Identity> {
        self.settled.then(|| Identity {
            node: node.to_owned(),
            token: format!("{random:016x}"),
            is_restored: false,
            ..self.clone()
        })
    }

    /// The identity of a node that has lost some of its files, if this one is worth keeping. A restored node stays with its backup
    /// even before it has settled, because its state would not fit the log of any other cluster.
    pub(crate) fn after_damage(&self, node: &str, random: u64) -> Option<Identity> {
        self.rejoining(node, random).or_else(|| {
            self.is_continued().then(|| Identity {
                node: node.to_owned(),
                is_restored: false,
                ..self.clone()
            })
        })
    }

    /// Whether this directory is as old as the cluster's identity. If so, it holds every vote that this node has ever cast in the
    /// cluster: a node that loses its disk draws a new token, and is then no founder.
    pub(crate) fn is_founder(&self) -> bool {
        let own = self.founders.iter().filter(|(_, node)| *node == self.node);
        self.settled && !self.inherited && own.map(|(token, _)| token).eq([&self.token])
    }

    /// Whether the processes may start the cluster with a majority. After a restore, only nodes with the data may.
    pub(crate) fn may_found(&self, bootstraps: bool) -> bool {
        self.is_founder() && (self.is_restored || bootstraps && self.backup.is_none())
    }

    /// The short form for people, once it is settled.
    pub fn id(&self) -> Option<&str> {
        let (token, _) = self.founders.first().filter(|_| self.settled)?;
        Some(token)
    }

    pub(crate) fn token(&self) -> &str {
        &self.token
    }

    /// The members that its node counts, as far as it says. They are none while the node has neither votes nor data.
    pub fn voters(&self) -> Option<&BTreeSet<String>> {
        self.standing.as_ref().map(|standing| &standing.voters)
    }

    /// Where its node listens, as far as it says.
    pub(crate) fn place(&self) -> &str {
        let place = self.standing.as_ref().map(|it| it.place.as_str());
        place
            .filter(|it| !it.is_empty())
            .unwrap_or("another address")
    }

    pub(crate) fn has_met(&self, node: &str) -> bool {
        self.met.contains_key(node)
    }

    /// Whether another node still has the directory with which this one has met it last.
    pub(crate) fn knows_directory(&self, other: &Identity) -> bool {
        self.met.get(&other.node) == Some(&other.token)
    }

    pub(crate) fn knows_peers(&self) -> bool {
        !self.met.is_empty()
    }

    /// Whether it began with an empty directory, and not with older data or a backup.
    pub(crate) fn is_fresh(&self) -> bool {
        !self.inherited && self.backup.is_none()
    }

    /// Whether it has adopted the identity of a restored cluster, without getting the data from the restore.
    pub(crate) fn has_joined_restore(&self) -> bool {
        self.is_continued() && !self.is_restored
    }

    pub(crate) fn has_founder(&self, token: &str) -> bool {
        self.founders.iter().any(|(own, _)| own == token)
    }

    pub(crate) fn has_founder_outside(&self, nodes: &[String]) -> bool {
        self.founders.iter().any(|(_, node)| !nodes.contains(node))
    }

    /// How many founders are voters, not counting the given nodes.
    pub(crate) fn count_voting_founders_outside(&self, nodes: &[String]) -> usize {
        let observes = |node: &String| {
            self.standing
                .as_ref()
                .is_some_and(|it| it.observers.contains(node))
        };
        let founders = self.founders.iter().map(|(_, node)| node);
        BTreeSet::from_iter(founders.filter(|node| !nodes.contains(node) && !observes(node))).len()
    }

    pub fn shares_founder(&self, other: &Identity) -> bool {
        !self.founders.is_disjoint(&other.founders)
    }

    /// Checks that another node may belong to the same cluster.
    pub fn check(&self, other: &Identity) -> Result<(), Refusal> {
        self.check_backup(other).and(other.check_backup(self))?;
        self.check_restores(other)?;
        let is_same = match self.settled && other.settled {
            true => self.shares_founder(other),
            // An embedder need not name its cluster.
            false => {
                self.cluster == other.cluster || self.cluster.is_empty() || other.cluster.is_empty()
            }
        };
        if is_same {
            return self.check_data(other).and(other.check_data(self));
        }
        let [theirs, ours] = [other, self].map(|identity| {
            format!(
                "`{}` (identity {})",
                identity.cluster,
                identity.id().unwrap_or("not settled")
            )
        });
        Err(Refusal::OtherCluster { theirs, ours })
    }

    /// Checks a node that has connected in order to reach the node `wanted`.
    pub(crate) fn check_caller(&self, other: &Identity, wanted: &str) -> Result<(), Refusal> {
        self.check(other).and(self.check_name(wanted))
    }

    /// Checks the node that has answered on a link to the node `wanted`.
    pub(crate) fn check_callee(&self, other: &Identity, wanted: &str) -> Result<(), Refusal> {
        self.check(other).and(other.check_name(wanted))
    }

    /// Checks that a link has reached the node that it is meant for.
    fn check_name(&self, wanted: &str) -> Result<(), Refusal> {
        match &self.node {
            found if found == wanted => Ok(()),
            found => Err(Refusal::WrongNode {
                wanted: wanted.to_owned(),
                found: found.clone(),
            }),
        }
    }

    /// A restored node accepts only nodes from the same backup, and empty ones that belong to no cluster yet.
    fn check_backup(&self, other: &Identity) -> Result<(), Refusal> {
        let (restored, node) = (&self.node, &other.node);
        match (&self.backup, &other.backup) {
            (None, _) => Ok(()),
            (Some(_), None) if !other.settled && !other.inherited => Ok(()),
            (Some(ours), Some(theirs)) if ours == theirs => Ok(()),
            (Some(ours), Some(theirs)) => Err(Refusal::OtherBackup {
                restored: restored.clone(),
                ours: ours.clone(),
                node: node.clone(),
                theirs: theirs.clone(),
            }),
            (Some(ours), None) => Err(Refusal::NotRestored {
                restored: restored.clone(),
                backup: ours.clone(),
                node: node.clone(),
            }),
        }
    }

    /// Keeps two restores of the same backup apart.
    fn check_restores(&self, other: &Identity) -> Result<(), Refusal> {
        if self.backup.is_none() || other.backup.is_none() {
            return Ok(());
        }
        let orders = [(self, other), (other, self)];
        // A replaced directory shows which restore is the later one. Different tokens may only show that there are two.
        let by_directory = orders.iter().filter_map(|(later, earlier)| {
            let mut tokens = earlier.founders.iter().map(|(token, _)| token);
            Some((tokens.find_map(|it| later.replaced.get(it))?, earlier))
        });
        let by_token = orders.iter().filter_map(|(one, another)| {
            let (node, _) = one.restored.iter().find(|(node, token)| {
                let known = another.tokens_of(node);
                !known.is_empty() && !known.contains(token)
            })?;
            Some((node, if *node == another.node { one } else { another }))
        });
        match by_directory.chain(by_token).next() {
            None => Ok(()),
            Some((restored, earlier)) => Err(Refusal::EarlierRestore {
                restored: restored.clone(),
                node: earlier.node.clone(),
            }),
        }
    }

    /// The tokens under which this node has known another, or itself.
    fn tokens_of(&self, node: &str) -> Vec<&String> {
        let founders = self.founders.iter().filter(|(_, name)| name == node);
        let own = (self.node == node).then_some(&self.token);
        let tokens = founders.map(|(token, _)| token).chain(own);
        tokens.chain(self.met.get(node)).collect()
    }

    /// A node may bring data without an identity only once, when it is upgraded from a release without identities. If it does so
    /// again, someone has replaced its directory, and the data could come from any cluster.
    fn check_data(&self, other: &Identity) -> Result<(), Refusal> {
        let is_replaced = self
            .met
            .get(&other.node)
            .is_some_and(|token| *token != other.token);
        match is_replaced && other.inherited && !other.settled {
            false => Ok(()),
            true => Err(Refusal::UnknownData {
                node: other.node.clone(),
            }),
        }
    }

    /// Merges in what another node knows. That node must have passed [`Identity::check`].
    pub(crate) fn meet(&mut self, other: &Identity) {
        if other.is_continued() && !self.is_continued() {
            self.met.clear();
            self.founders.retain(|(token, _)| *token == self.token);
        }
        let is_other_joining = self.is_continued() && !other.is_continued();
        self.met.insert(other.node.clone(), other.token.clone());
        self.backup = self.backup.take().or_else(|| other.backup.clone());
        if other.settled {
            for (node, token) in &other.met {
                self.met
                    .entry(node.clone())
                    .or_insert_with(|| token.clone());
            }
        }
        match (self.settled, other.settled) {
            (true, false) => {}
            (false, true) => {
                self.founders = other.founders.clone();
                self.settle();
            }
            _ => {
                let founders = other.founders.iter().cloned();
                let counts = |token: &String| !is_other_joining || *token == other.token;
                self.founders
                    .extend(founders.filter(|(token, _)| counts(token)));
                self.restored.extend(other.restored.clone());
                self.replaced.extend(other.replaced.clone());
            }
        }
    }

    /// How many of these nodes have contributed a token.
    pub(crate) fn count_founders(&self, nodes: &[String]) -> usize {
        let is_founder = |node: &&String| self.founders.iter().any(|(_, name)| name == *node);
        nodes.iter().filter(is_founder).count()
    }

    pub(crate) fn settle(&mut self) {
        self.settled = true;
        self.restored.clear();
        self.replaced.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicU64, Ordering};

    fn token() -> u64 {
        static LAST: AtomicU64 = AtomicU64::new(0);
        LAST.fetch_add(1, Ordering::Relaxed)
    }

    fn founded(nodes: &[Identity]) -> Identity {
        let mut identity = nodes[0].clone();
        nodes.iter().for_each(|other| identity.meet(other));
        identity.settle();
        identity
    }

    fn five() -> [Identity; 5] {
        ["a", "b", "c", "d", "e"]
            .map(|node| Identity::new("prod", node, DiskState::EmptyDirectory, token()))
    }

    #[test]
    fn majorities_that_settle_separately_agree_when_they_meet() {
        let nodes = five();
        let (mut one, mut other) = (founded(&nodes[..3]), founded(&nodes[2..]));
        assert_eq!(one.check(&other), Ok(()));
        one.meet(&other);
        other.meet(&one);
        assert_eq!(one.id(), other.id());
    }

    #[test]
    fn data_without_an_identity_is_accepted_only_at_the_upgrade() {
        let mut ours = founded(&five()[..3]);
        let [upgraded, stray] =
            [(); 2].map(|()| Identity::new("prod", "d", DiskState::Data, token()));
        for _ in 0..2 {
            assert_eq!(ours.check(&upgraded), Ok(()));
            ours.meet(&upgraded);
        }
        let mut late = Identity::new("prod", "e", DiskState::EmptyDirectory, token());
        late.meet(&ours);
        assert!(late.check(&stray).is_err() && stray.check(&ours).is_err());
    }

    #[test]
    fn a_node_that_lost_its_disk_is_no_founder() {
        let nodes = five();
        let cluster = founded(&nodes[..3]);
        assert!(cluster.may_found(true) && !cluster.may_found(false));
        let mut empty = Identity::new("prod", "b", DiskState::EmptyDirectory, token());
        let mut early = empty.clone();
        empty.meet(&cluster);
        // A peer that has pooled the lost token, but has not heard that the identity is settled.
        let mut unsettled = nodes[0].clone();
        nodes[1..3].iter().for_each(|other| unsettled.meet(other));
        early.meet(&unsettled);
        early.settle();
        for node in [
            empty,
            early,
            cluster.rejoining("a", token()).expect("it is settled"),
        ] {
            assert!(node.check(&cluster).is_ok() && !node.may_found(true));
        }
    }

    #[test]
    fn a_restored_cluster_takes_in_only_empty_nodes_and_those_of_its_backup() {
        let restored = |node, backup| Identity::restored("prod", node, backup, true, token());
        let (first, old) = (restored("a", "1"), founded(&five()));
        let new = founded(&[first.clone(), restored("b", "1")]);
        assert!(new.may_found(false) && new.check(&restored("c", "1")).is_ok());
        for stranger in [old, restored("c", "2")] {
            for ours in [&first, &new] {
                assert!(ours.check(&stranger).is_err() && stranger.check(ours).is_err());
            }
        }
        assert!(new.check(&founded(&[restored("c", "1")])).is_err());
        let empty = Identity::new("prod", "c", DiskState::EmptyDirectory, token());
        assert_eq!(first.check(&empty), Ok(()));
        assert!(!founded(&[empty, first]).may_found(true));
    }

    #[test]
    fn a_restored_node_stays_out_of_the_old_cluster_after_damage() {
        let restored = |node| Identity::restored("prod", node, "1", true, token());
        let damaged = restored("a")
            .after_damage("a", token())
            .expect("it is kept");
        assert!(damaged.check(&founded(&five())).is_err());
        let new = founded(&[damaged, restored("b")]);
        assert!(new.check(&restored("c")).is_ok() && !new.may_found(true));
    }

    #[test]
    fn a_second_restore_of_a_backup_stays_apart_from_the_first() {
        let restored = |node| Identity::restored("prod", node, "1", true, token());
        let first = founded(&[restored("a"), restored("b")]);
        // The first cluster has never heard of `c`, but `c` has belonged to it.
        let (mut member, mut replacing) = (restored("c"), restored("c"));
        member.meet(&first);
        replacing.replace(&member);
        let mut repeated = restored("c");
        repeated.replace(&replacing);
        // This one knows only from `b` that there is an earlier cluster.
        let mut told = restored("d");
        told.meet(&restored("b"));
        for second in [restored("b"), replacing, repeated, told] {
            assert!(second.check(&first).is_err() && first.check(&second).is_err());
            assert_eq!(second.check(&restored("e")), Ok(()));
        }
        assert_eq!(restored("c").check(&first), Ok(()));
    }

    #[test]
    fn tokens_of_empty_directories_do_not_count_as_an_earlier_restore() {
        let empty = |node| Identity::new("prod", node, DiskState::EmptyDirectory, token());
        let (mut missed, mut old) = (empty("c"), empty("b"));
        missed.meet(&old);
        old.meet(&missed);
        let restored = |node| Identity::restored("prod", node, "1", true, token());
        let (mut first, mut late) = (restored("a"), restored("b"));
        late.replace(&old);

        let mut joined_later = missed.clone();
        joined_later.meet(&founded(&[first.clone(), restored("d")]));
        first.meet(&missed);
        missed.meet(&first);
        for node in [first, missed, joined_later] {
            assert_eq!(late.check(&node), Ok(()), "{node:?}");
        }
    }

    #[test]
    fn a_node_that_fits_two_restores_joins_the_later_one() {
        let restored = |node| Identity::restored("prod", node, "1", true, token());
        let (mut earlier, first, again) = (restored("a"), restored("b"), restored("b"));
        earlier.meet(&first);
        let refusal = Err(Refusal::EarlierRestore {
            restored: "b".to_owned(),
            node: "a".to_owned(),
        });
        assert_eq!(earlier.check(&again), refusal);
        assert_eq!(again.check(&earlier), refusal);

        let mut roll_call = RollCall::new(&restored("c"), ["a", "b"].map(String::from).into_iter());
        assert!(roll_call.check(&earlier).is_err());
        roll_call.note(&again);
        assert!(roll_call.check(&earlier).is_err() && roll_call.check(&again).is_ok());
        roll_call.note(&first);
        assert_eq!(roll_call.check(&earlier), Ok(()));
    }

    #[test]
    fn a_new_node_does_not_bridge_two_clusters_of_the_same_name() {
        let (mut ours, mut theirs) = (founded(&five()), founded(&five()));
        let mut new = Identity::new("prod", "a", DiskState::EmptyDirectory, token());
        ours.meet(&new);
        theirs.meet(&new);
        new.meet(&ours);
        assert_eq!(new.check(&ours), Ok(()));
        assert!(new.check(&theirs).is_err() && ours.check(&theirs).is_err());
        assert!(
            ours.check(&Identity::new(
                "staging",
                "a",
                DiskState::EmptyDirectory,
                token()
            ))
            .is_err()
        );
    }
}
