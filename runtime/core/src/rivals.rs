//! Decides whether this node has become a second cluster beside the one that it belongs to.
//!
//! Refusing links keeps two clusters apart, but both could go on serving, and clients would see two histories. So a node remembers
//! the *rivals* that it has refused: nodes with the same cluster name, another identity, and data of their own. It stops if it could
//! serve without a group of rivals, and either of these holds:
//!
//! - It is *outvoted*: the rivals are a majority of the nodes in its own settings, and none of them is one of its voters.
//! - It is a *splinter*: the rivals are a majority of a larger cluster, which counts all of this node's voters as its members.
//!
//! The evidence always comes from a majority, so a single wrong node never stops a healthy one.

use crate::identity::{Identity, Standing};
use std::collections::{BTreeMap, BTreeSet};

/// A rival counts for this many microseconds after it was last refused. Nodes try to connect once a second.
const EXPIRY_MICROS: u64 = 5_000_000;
const MAX_RIVALS: usize = 128;

/// The nodes of other established clusters that have recently been refused, each with this node's uptime at the refusal.
#[derive(Default)]
pub(crate) struct Rivals(BTreeMap<String, (Identity, u64)>);

/// Whether another node has votes or data under a settled identity. A node without voting processes does not say so. It counts as
/// established if it has met `node` before.
pub(crate) fn is_established(other: &Identity, node: &str) -> bool {
    other.id().is_some()
        && other
            .standing
            .as_ref()
            .map_or(other.has_met(node), |it| !it.voters.is_empty())
}

/// Whether the cluster of another node counts `node` among its members. A node without voting processes does not say so, but
/// it connects only to nodes that are or were members.
pub(crate) fn claims(other: &Identity, node: &str) -> bool {
    is_established(other, node)
        && other
            .standing
            .as_ref()
            .is_none_or(|it| it.voters.contains(node) || it.observers.contains(node))
}

fn is_majority(some: &BTreeSet<String>, all: &BTreeSet<String>) -> bool {
    2 * some.intersection(all).count() > all.len()
}

impl Rivals {
    pub(crate) fn note(&mut self, other: &Identity, uptime: u64) {
        self.0.retain(|_, (_, seen)| uptime < *seen + EXPIRY_MICROS);
        if self.0.len() < MAX_RIVALS {
            self.0.insert(other.node.clone(), (other.clone(), uptime));
        }
    }

    /// The rivals because of which `node` must stop, if any. `voters` are the members of its own cluster, and `listed` the nodes in
    /// its settings.
    pub(crate) fn winning_rivals(
        &self,
        node: &str,
        voters: &BTreeSet<String>,
        listed: &BTreeSet<String>,
    ) -> Option<BTreeSet<String>> {
        let all = || self.0.values().map(|(identity, _)| identity);
        all().find_map(|rival| {
            let group = all()
                .filter(|it| it.shares_founder(rival))
                .map(|it| it.node.clone())
                .collect();
            // If both clusters have the same members, as after a restore, neither is a splinter of the other.
            let is_splinter = |theirs: &Standing| {
                is_majority(&group, &theirs.voters)
                    && rival.has_met(node)
                    && voters.iter().all(|it| claims(rival, it))
                    && !voters.is_superset(&theirs.voters)
            };
            // A node that needs the rivals for its own majority cannot serve anyway. It keeps running, in case only an address was wrong.
            let can_serve = is_majority(&(voters - &group), voters);
            // If a rival is one of our voters, it has lost its disk, and the rivals are the second cluster.
            let is_outvoted = is_majority(&group, listed) && group.is_disjoint(voters);
            (can_serve && (is_outvoted || rival.standing.as_deref().is_some_and(is_splinter)))
                .then_some(group)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::DiskState;

    fn names(letters: &str) -> BTreeSet<String> {
        letters.chars().map(String::from).collect()
    }

    /// Whether `a` stops. Each cluster has its voters, and those of them that `a` hears.
    fn stops(voters: &str, listed: &str, clusters: &[(&str, &str)]) -> bool {
        let mut rivals = Rivals::default();
        for (token, (theirs, heard)) in (0..).zip(clusters) {
            let mut identity = Identity::new("prod", "z", DiskState::EmptyDirectory, token);
            identity.settle();
            identity.meet(&Identity::new("prod", "a", DiskState::EmptyDirectory, 99));
            identity.standing = Some(Box::new(Standing {
                voters: names(theirs),
                ..Standing::default()
            }));
            for node in names(heard) {
                identity.node = node;
                rivals.note(&identity, 0);
            }
        }
        rivals
            .winning_rivals("a", &names(voters), &names(listed))
            .is_some()
    }

    #[test]
    fn a_splinter_gives_way_to_a_majority() {
        assert!(stops("a", "abc", &[("bc", "bc")]));
        assert!(stops("a", "a", &[("abc", "bc")]));
        assert!(stops("ab", "ab", &[("abcde", "cde")]));
    }

    #[test]
    fn a_healthy_node_never_gives_way() {
        // One or two members have founded their own clusters.
        assert!(!stops("abc", "abc", &[("b", "b")]));
        assert!(!stops("a", "abc", &[("b", "b"), ("c", "c")]));
        // A rebuilt member has founded one with two new members.
        assert!(!stops("abc", "abcde", &[("cde", "cde")]));
        // It has been removed, or only a survivor of its old cluster calls.
        assert!(!stops("a", "a", &[("bc", "bc")]));
        assert!(!stops("a", "a", &[("abc", "c")]));
        // The cluster from before a restore is back, or addresses lead to another one.
        assert!(!stops("abc", "abc", &[("abc", "bc")]));
        assert!(!stops("abc", "abc", &[("ade", "de")]));
    }
}
