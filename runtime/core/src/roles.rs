//! What the stored list of members says about each node, and how much room a majority of the members has.
//!
//! The node's settings only give addresses. Links, the status and limits follow this list, so a node that has left raises no alarm.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// What the node's Paxos server has last reported about the members, by the names of their nodes.
pub(crate) struct MemberReport {
    /// Whether it has neither votes nor data.
    pub(crate) is_empty: bool,
    pub(crate) has_data: bool,
    /// The members according to its saved state.
    pub(crate) voters: BTreeSet<String>,
    /// The members according to its settings.
    pub(crate) listed: BTreeSet<String>,
    /// According to its application: the nodes that follow the log without voting, and those that once did.
    pub(crate) observers: BTreeSet<String>,
    pub(crate) former: BTreeSet<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    Voter,
    Observer,
    /// It keeps data by a [`Placement`].
    Owner,
    /// It has left, or has not joined yet.
    Outside,
}

impl MemberReport {
    /// `None` for a node that was never meant to be a member, such as one with only clients. `is_added` says that a process has named it.
    pub(crate) fn role_of(&self, node: &str, is_added: bool) -> Option<Role> {
        if self.voters.contains(node) {
            Some(Role::Voter)
        } else if self.observers.contains(node) {
            Some(Role::Observer)
        } else {
            let is_known = is_added || self.listed.contains(node) || self.former.contains(node);
            is_known.then_some(Role::Outside)
        }
    }
}

/// Where a program without voters keeps its data, as it has said in `PascPlacement`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Placement {
    /// The nodes that keep data.
    pub owners: BTreeSet<String>,
    /// The nodes that once did.
    pub left: BTreeSet<String>,
    /// How many owners each part of the data has.
    pub copies: u64,
    /// Why some data may lack a copy, so that no node can be spared. Empty if nothing does.
    pub shortfall: String,
}

impl Placement {
    pub(crate) fn roles(&self) -> Vec<(&str, Role)> {
        let owners = self.owners.iter().map(|it| (it.as_str(), Role::Owner));
        let left = self.left.iter().map(|it| (it.as_str(), Role::Outside));
        owners.chain(left).collect()
    }

    /// Whether both give each node the same data.
    pub fn divides_like(&self, other: &Placement) -> bool {
        self.owners == other.owners && self.copies == other.copies
    }
}

/// What limits the data of a node.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Room {
    pub(crate) is_disk_full: bool,
    /// How large its memory lets the state of a service become, if that is less than the service's own limit.
    pub(crate) max_words: Option<u64>,
}

/// The room of this node, and what the others have last said about theirs.
#[derive(Default)]
pub(crate) struct Rooms {
    pub(crate) own: Room,
    /// Only those that have a limit.
    others: BTreeMap<String, Room>,
}

impl Rooms {
    pub(crate) fn note(&mut self, node: &str, room: Room) {
        match room == Room::default() {
            true => self.others.remove(node),
            false => self.others.insert(node.to_owned(), room),
        };
    }

    /// Whether a voter's disk is full, and the reachable ones with room are no majority.
    pub(crate) fn is_majority_full(
        &self,
        voters: &BTreeSet<String>,
        is_reached: impl Fn(&str) -> bool,
    ) -> bool {
        let is_full = |node: &&String| self.others.get(*node).is_some_and(|it| it.is_disk_full);
        let has_room = |node: &&String| !is_full(node) && is_reached(node);
        !self.others.is_empty()
            && voters.iter().any(|it| is_full(&it))
            && 2 * voters.iter().filter(has_room).count() <= voters.len()
    }

    /// The largest state that both this node and a majority of the voters can hold, if there is a limit.
    pub(crate) fn max_words(&self, voters: &BTreeSet<String>) -> Option<u64> {
        let limits = voters
            .iter()
            .filter_map(|it| self.others.get(it)?.max_words);
        let mut limits = Vec::from_iter(limits);
        limits.sort_unstable();
        // This many of the smallest can fail while a majority goes on.
        let spare = voters.len().saturating_sub(1) / 2;
        let both = [self.own.max_words, limits.get(spare).copied()];
        both.into_iter().flatten().min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(letters: &str) -> BTreeSet<String> {
        letters.chars().map(String::from).collect()
    }

    #[test]
    fn only_the_disks_of_a_needed_voter_count() {
        let is_full = |full: &str, down: &str| {
            let mut rooms = Rooms::default();
            let room = Room {
                is_disk_full: true,
                max_words: None,
            };
            names(full).iter().for_each(|it| rooms.note(it, room));
            rooms.is_majority_full(&names("abc"), |it| !down.contains(it))
        };
        assert!(is_full("bc", "") && is_full("b", "c"));
        assert!(!is_full("b", "") && !is_full("", "bc") && !is_full("bde", ""));
    }

    #[test]
    fn a_state_must_fit_a_majority() {
        let mut rooms = Rooms::default();
        for (node, words) in [("b", 10), ("c", 20), ("d", 1)] {
            let room = Room {
                is_disk_full: false,
                max_words: Some(words),
            };
            rooms.note(node, room);
        }
        let limits = ["abc", "ab", "abe", "a"].map(|it| rooms.max_words(&names(it)));
        assert_eq!(limits, [Some(20), Some(10), None, None]);
    }
}
