//! Decides whether this node's cluster refuses it, so that a program which needs no quorum can stop serving too.
//!
//! A node is refused if most of its cluster refuses it, for any reason. It is also refused if a peer has another history under the
//! same cluster name, and the nodes on its own side are no majority. So a wrong node never stops a healthy majority.

use crate::refusal::Refusal;
use std::collections::BTreeMap;

/// A minority counts for this many microseconds after its last refusal. Nodes try to connect once a second.
const EXPIRY_MICROS: u64 = 5_000_000;

/// The peers whose latest answer was a lasting refusal.
#[derive(Default)]
pub(crate) struct Refusers(BTreeMap<String, Refuser>);

pub(crate) struct Refuser {
    pub(crate) why: Refusal,
    /// Whether it is the expected node of a cluster with the same name, and not just a stranger at its address.
    pub(crate) is_namesake: bool,
    pub(crate) uptime: u64,
}

impl Refusers {
    pub(crate) fn add(&mut self, node: &str, refuser: Refuser) {
        self.0.insert(node.to_owned(), refuser);
    }

    pub(crate) fn remove(&mut self, node: &str) {
        self.0.remove(node);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Why this node is refused, if it is. `peers` has each other member, and whether the link to it is up.
    pub(crate) fn verdict(&self, peers: &[(&str, bool)], uptime: u64) -> Option<String> {
        let down = peers.iter().filter(|(_, is_linked)| !is_linked);
        let reached = 1 + peers.len() - down.clone().count();
        let refusers = Vec::from_iter(down.filter_map(|(node, _)| self.0.get_key_value(*node)));
        let nodes = 1 + peers.len();
        let (node, refuser) = if 2 * refusers.len() > nodes {
            refusers.first()?
        } else if 2 * reached <= nodes {
            let mut all = refusers.iter();
            all.find(|(_, it)| it.is_namesake && uptime < it.uptime + EXPIRY_MICROS)?
        } else {
            return None;
        };
        Some(format!("{node} refuses this node: {}", refuser.why))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each letter is a peer: `+` is linked, `-` is down, `n` is a namesake that refuses, and `s` a stranger.
    fn is_refused(peers: &str, uptime: u64) -> bool {
        let names = ["a", "b", "c", "d"].into_iter().zip(peers.chars());
        let mut refusers = Refusers::default();
        for (node, kind) in names.clone().filter(|(_, kind)| kind.is_alphabetic()) {
            let refuser = Refuser {
                why: Refusal::Unlisted,
                is_namesake: kind == 'n',
                uptime: 0,
            };
            refusers.add(node, refuser);
        }
        let peers = Vec::from_iter(names.map(|(node, kind)| (node, kind == '+')));
        refusers.verdict(&peers, uptime).is_some()
    }

    #[test]
    fn a_node_is_refused_by_a_majority_or_for_lack_of_one() {
        for peers in ["nn", "ss", "n", "n-", "nn+"] {
            assert!(is_refused(peers, 0), "{peers}");
        }
        for peers in ["", "--", "n+", "s", "s-", "nn++"] {
            assert!(!is_refused(peers, 0), "{peers}");
        }
    }

    #[test]
    fn only_the_refusal_of_a_majority_outlasts_its_silence() {
        assert!(is_refused("nn", EXPIRY_MICROS) && !is_refused("n-", EXPIRY_MICROS));
    }
}
