//! Which cluster a node belongs to.
//!
//! Each new data directory draws a random token. Nodes pool their tokens until they have those of a majority, the
//! founders; the identity is then settled. Any two majorities share a node, so two settled nodes belong to the same
//! cluster exactly if they share a token. This needs no coordinator, and nodes can start or upgrade in any order.

use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};

/// What a node saves about itself, and shows on each link.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Identity {
    pub(crate) cluster: String,
    pub(crate) node: String,
    /// Tokens, each with the name of the node that drew it.
    founders: BTreeSet<(String, String)>,
    settled: bool,
    /// The nodes that have shown an identity. Only the others may connect without one, as earlier releases do.
    met: BTreeSet<String>,
}

pub(crate) fn random() -> u64 {
    RandomState::new().hash_one(())
}

impl Identity {
    /// A node without a disk would forget its token, so it draws none.
    pub(crate) fn new(cluster: &str, node: &str, has_disk: bool) -> Identity {
        let token = has_disk.then(|| (format!("{:016x}", random()), node.to_owned()));
        Identity {
            cluster: cluster.to_owned(),
            node: node.to_owned(),
            founders: token.into_iter().collect(),
            settled: false,
            met: BTreeSet::new(),
        }
    }

    /// The short form for people, once it is settled.
    pub(crate) fn id(&self) -> Option<&str> {
        let (token, _) = self.founders.first().filter(|_| self.settled)?;
        Some(token)
    }

    pub(crate) fn has_met(&self, node: &str) -> bool {
        self.met.contains(node)
    }

    /// Checks that another node may belong to the same cluster. The error gives the cause and advice.
    pub(crate) fn check(&self, other: &Identity) -> Result<(), String> {
        let is_same = match self.settled && other.settled {
            true => !self.founders.is_disjoint(&other.founders),
            // An embedder need not name its cluster.
            false => {
                self.cluster == other.cluster || self.cluster.is_empty() || other.cluster.is_empty()
            }
        };
        if is_same {
            return Ok(());
        }
        let [theirs, ours] = [other, self].map(|identity| {
            format!(
                "`{}` (identity {})",
                identity.cluster,
                identity.id().unwrap_or("not settled")
            )
        });
        Err(format!(
            "it belongs to the cluster {theirs}, but this node belongs to {ours}. \
             Check the cluster file, address and data directory of both nodes"
        ))
    }

    /// Learns from a node that has passed [`Identity::check`].
    pub(crate) fn meet(&mut self, other: &Identity) {
        self.met.insert(other.node.clone());
        match (self.settled, other.settled) {
            (true, false) => {}
            (false, true) => (self.founders, self.settled) = (other.founders.clone(), true),
            _ => self.founders.extend(other.founders.iter().cloned()),
        }
    }

    /// How many of these nodes have contributed a token.
    pub(crate) fn count_founders(&self, nodes: &[String]) -> usize {
        let is_founder = |node: &&String| self.founders.iter().any(|(_, name)| name == *node);
        nodes.iter().filter(is_founder).count()
    }

    pub(crate) fn settle(&mut self) {
        self.settled = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn founded(nodes: &[Identity]) -> Identity {
        let mut identity = nodes[0].clone();
        nodes.iter().for_each(|other| identity.meet(other));
        identity.settle();
        identity
    }

    fn five() -> [Identity; 5] {
        ["a", "b", "c", "d", "e"].map(|node| Identity::new("prod", node, true))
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
    fn a_new_node_does_not_bridge_two_clusters_of_the_same_name() {
        let (mut ours, mut theirs) = (founded(&five()), founded(&five()));
        let mut new = Identity::new("prod", "a", true);
        ours.meet(&new);
        theirs.meet(&new);
        new.meet(&ours);
        assert_eq!(new.check(&ours), Ok(()));
        assert!(new.check(&theirs).is_err() && ours.check(&theirs).is_err());
        assert!(ours.check(&Identity::new("staging", "a", true)).is_err());
    }
}
