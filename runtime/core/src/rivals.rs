//! Decides whether this node has become a second cluster beside the one that it belongs to.
//!
//! Refusing links keeps two clusters apart, but both could go on serving. The evidence for stopping always comes from a majority, so a
//! single wrong node never stops a healthy one.

use crate::identity::{Identity, Standing};
use std::collections::{BTreeMap, BTreeSet};

/// A node counts for this many microseconds after it has been refused. Links try again each second.
const PRESENCE: u64 = 5_000_000;
const MOST_RIVALS: usize = 128;

/// The nodes of other established clusters that have recently been refused, each with its uptime then.
#[derive(Default)]
pub(crate) struct Rivals(BTreeMap<String, (Identity, u64)>);

/// Whether another node has votes or data under its identity. One of an earlier release does not say, but has once accepted `node`.
pub(crate) fn is_established(other: &Identity, node: &str) -> bool {
    other.id().is_some()
        && other
            .standing
            .as_ref()
            .map_or(other.has_met(node), |it| !it.voters.is_empty())
}

/// Whether the cluster of another node counts `node` among its members. Earlier releases call only their members, past or present.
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
        self.0.retain(|_, (_, seen)| uptime < *seen + PRESENCE);
        if self.0.len() < MOST_RIVALS {
            self.0.insert(other.node.clone(), (other.clone(), uptime));
        }
    }

    /// The nodes to which this one must give way, if any. `voters` are those of its own cluster, and `listed` those in its settings.
    pub(crate) fn superior(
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
            // Two clusters with the same members, as after a restore, have the same claim on each other.
            let is_splinter = |theirs: &Standing| {
                is_majority(&group, &theirs.voters)
                    && rival.has_met(node)
                    && voters.iter().all(|it| claims(rival, it))
                    && !voters.is_superset(&theirs.voters)
            };
            // A node that needs those nodes for its own majority serves nobody, and recovers if only an address was wrong.
            let can_serve = is_majority(&(voters - &group), voters);
            // If one of them is a voter here, it has lost its disk, and they are the second cluster.
            let is_outvoted = is_majority(&group, listed) && group.is_disjoint(voters);
            (can_serve && (is_outvoted || rival.standing.as_deref().is_some_and(is_splinter)))
                .then_some(group)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::Holdings;

    fn names(letters: &str) -> BTreeSet<String> {
        letters.chars().map(String::from).collect()
    }

    /// Whether `a` stops. Each cluster has its voters, and those of them that `a` hears.
    fn stops(voters: &str, listed: &str, clusters: &[(&str, &str)]) -> bool {
        let mut rivals = Rivals::default();
        for (token, (theirs, heard)) in (0..).zip(clusters) {
            let mut identity = Identity::new("prod", "z", Holdings::EmptyDirectory, token);
            identity.settle();
            identity.meet(&Identity::new("prod", "a", Holdings::EmptyDirectory, 99));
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
            .superior("a", &names(voters), &names(listed))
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
