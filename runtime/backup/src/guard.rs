//! The checks that every restore must pass, whatever its source and its server. `--force` overrides these three:
//!
//! 1. It must not undo a cluster that still serves, or the writes that a running member of its own cluster holds.
//! 2. Its list of members must not be able to form a second cluster beside the members of a directory that it replaces.
//! 3. Its source must have had data, and must be more than one node's share of it.

use crate::archive::Archive;
use crate::environment::Environment;
use crate::load::kinds_on;
use crate::stored::Stored;
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_core::identity::Identity;
use pasc_core::refusal::UPGRADE;
use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::Path;

type Nodes = BTreeSet<String>;

/// The cluster as a restore finds it.
pub(crate) struct Guard {
    /// The nodes that are being restored.
    own: Nodes,
    /// What their directories hold now.
    replaced: Vec<Stored>,
    running: BTreeMap<String, Identity>,
    /// The nodes that were asked, and have not answered.
    silent: Nodes,
    /// The nodes whose release is too old to tell their cluster.
    outdated: Nodes,
}

/// Whether the members that a majority of `new` leaves out are a majority of `old`. Only old members count towards that majority, because
/// other machines in a list that is out of date usually do not exist.
pub(crate) fn may_split(old: &Nodes, new: &Nodes, restored: &Nodes) -> bool {
    let taken = (new.len() / 2 + 1).min(old.intersection(new).count());
    let left = old.len() - taken.max(old.intersection(restored).count());
    !new.is_empty() && 2 * left > old.len()
}

pub(crate) fn names<'n>(nodes: impl IntoIterator<Item = &'n String>) -> String {
    Vec::from_iter(nodes.into_iter().map(String::as_str)).join(", ")
}

/// Whether a running node is in the cluster with this identity.
fn belongs_to(running: &Identity, cluster: Option<&Identity>) -> bool {
    running.id().is_some()
        && cluster.is_some_and(|cluster| cluster.id().is_some() && running.shares_founder(cluster))
}

impl Guard {
    pub(crate) fn new(own: Nodes, replaced: Vec<Stored>) -> Guard {
        Guard {
            own,
            replaced,
            running: BTreeMap::new(),
            silent: Nodes::new(),
            outdated: Nodes::new(),
        }
    }

    /// Asks the other nodes in the cluster file, and those that only the replaced directories know.
    pub(crate) fn ask_others(&mut self, environment: &dyn Environment, plan: &Plan) {
        let mut places = BTreeSet::new();
        let mut skipped = self.own.clone();
        for (index, node) in plan.members.nodes.iter().enumerate() {
            places.extend(plan.place(index).map(|place| (node.clone(), place)));
            if kinds_on(plan, index).is_empty() {
                skipped.insert(node.clone());
            }
        }
        let stored = self.replaced.iter();
        places.extend(stored.flat_map(|stored| stored.options.places.clone()));
        for (node, place) in places {
            if skipped.contains(&node) || self.running.contains_key(&node) {
                continue;
            }
            match environment.look_at(&node, &place) {
                Ok(identity) => {
                    self.silent.remove(&node);
                    self.running.insert(node, identity);
                }
                Err(error) if error.kind() == ErrorKind::Unsupported => {
                    self.outdated.insert(node);
                }
                Err(_) => {
                    self.silent.insert(node);
                }
            }
        }
    }

    /// Refuses to work beside a running node that no other check can judge.
    pub(crate) fn check_releases(&self) -> Result<(), Failed> {
        match self.outdated.first() {
            Some(node) => Err(Failed::usage(format!(
                "{node} is still running, and does not tell its cluster. Nothing was changed. \
                 If it runs a release of pasc before 0.2.0, {UPGRADE}"
            ))),
            None => Ok(()),
        }
    }

    /// `new` are the members that the restore was given.
    pub(crate) fn check_members(
        &self,
        plan: &Plan,
        source: &Stored,
        new: &Nodes,
    ) -> Result<(), Failed> {
        for stored in &self.replaced {
            let mut old = stored.voting_nodes(plan);
            // The list of a restore that is now being corrected may have had members that never existed.
            if !stored.has_voted && !source.voters.is_empty() {
                old = &old & &source.voting_nodes(plan);
            }
            if may_split(&old, new, &self.own) {
                return Err(Failed::usage(format!(
                    "the directory belongs to a cluster of {}, but the given list has only {}, so the others could form a second cluster. \
                     Nothing was changed. Give this restore, and every later start, the whole list of members{}. \
                     If {} will never run again, add `--force`",
                    names(&old),
                    names(new),
                    describe_places(stored, &old),
                    names(old.difference(new)),
                )));
            }
        }
        Ok(())
    }

    /// `source` is the identity of the cluster that the backup came from.
    pub(crate) fn check_rejoin(&self, source: Option<&Identity>) -> Result<(), Failed> {
        let is_foreign =
            |running: &Identity| running.id().is_some() && !belongs_to(running, source);
        match self.running.iter().find(|(_, running)| is_foreign(running)) {
            Some((node, _)) => Err(Failed::usage(format!(
                "{node} is running in another cluster than the backup came from. Nothing was changed. \
                 Take a new backup, or start the node with an empty directory"
            ))),
            None => Ok(()),
        }
    }

    /// `restored` is the identity that a node is about to get. A late node may join a cluster that was restored from the same source.
    pub(crate) fn check_nobody_serves(
        &self,
        restored: &Identity,
        source: Option<&Identity>,
    ) -> Result<(), Failed> {
        let mut restored = restored.clone();
        let mut replaced = self.replaced.iter().flat_map(|stored| &stored.identity);
        if let Some(old) = replaced.find(|old| old.node == restored.node) {
            restored.replace(old);
        }
        let running = self.running.iter();
        let undone = running.filter(|(_, running)| {
            let would_refuse = running.id().is_some() && running.check(&restored).is_err();
            belongs_to(running, source)
                || would_refuse && (self.is_fellow_member(running) || self.may_serve(running))
        });
        let undone = Vec::from_iter(undone.map(|(node, _)| node));
        let verb = match undone.len() {
            0 => return Ok(()),
            1 => "is",
            _ => "are",
        };
        let mut running = self.running.values();
        let one_member = if running.any(|running| belongs_to(running, source)) {
            "To restore one member into that cluster, add `--rejoin`"
        } else {
            "To bring one member back into that cluster, start it as it is, or with an empty directory"
        };
        Err(Failed::usage(format!(
            "{} {verb} still running in a cluster that this restore would undo. Nothing was changed. {one_member}. \
             To restore the whole cluster, stop all its nodes first. To restore while they run, add `--force`",
            names(undone)
        )))
    }

    /// The running nodes of the clusters that the replaced directories belong to.
    pub(crate) fn survivors(&self) -> Vec<String> {
        let running = self.running.iter();
        let survivors = running.filter(|(_, running)| self.is_replaced(running));
        survivors.map(|(node, _)| node.clone()).collect()
    }

    fn is_replaced(&self, running: &Identity) -> bool {
        let mut replaced = self.replaced.iter();
        replaced.any(|stored| belongs_to(running, stored.identity.as_ref()))
    }

    /// Whether it has data of a cluster that a restored node is a member of. It holds acknowledged writes even without a quorum.
    fn is_fellow_member(&self, running: &Identity) -> bool {
        running
            .voters()
            .is_some_and(|voters| !voters.is_disjoint(&self.own))
    }

    /// A cluster may be between two leaders, so this counts the members that may be running instead of asking whether it is ready.
    fn may_serve(&self, running: &Identity) -> bool {
        let voters = running.voters();
        let may_run = |node: &&String| !self.own.contains(*node) && !self.silent.contains(*node);
        voters.is_none_or(|voters| 2 * voters.iter().filter(may_run).count() > voters.len())
    }
}

/// The addresses of these nodes as the end of a sentence, if all are known.
fn describe_places(stored: &Stored, nodes: &Nodes) -> String {
    let entry = |node| Some(format!("{node} at {}", stored.options.places.get(node)?));
    let entries: Option<Vec<String>> = nodes.iter().map(entry).collect();
    entries.map_or_else(String::new, |entries| format!(": {}", entries.join(", ")))
}

/// Refuses the files of a single node if other nodes run the same kind of process with data of their own.
pub(crate) fn check_whole(plan: &Plan, archive: &Archive) -> Result<(), Failed> {
    let [saved] = &archive.parts[..] else {
        return Ok(());
    };
    let part = &saved.part;
    if part.verdict.is_replica || archive.gaps.is_empty() {
        return Ok(());
    }
    let is_shared = |kind: &String| part.kinds.values().any(|own| own == kind);
    let nodes = plan.members.nodes.iter().enumerate();
    let others = nodes.filter(|(index, node)| {
        **node != part.node && kinds_on(plan, *index).values().any(is_shared)
    });
    let others = names(others.map(|(_, node)| node));
    if others.is_empty() {
        return Ok(());
    }
    Err(archive.error(format!(
        "it holds only {}'s share of the data, so {others} would start empty. Nothing was changed. \
         Use a backup of all nodes, or put each node's own directory back and start them without a restore. \
         To give up the rest of the data, add `--force`",
        part.node
    )))
}

pub(crate) fn empty_source(source: &Path) -> Failed {
    let problem = "it has never had any data, as with a member that has just started empty. Nothing was changed. \
                   Use the files of another member, or a backup. To restore it all the same, add `--force`";
    Failed::file(source.display(), problem)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_may_split_a_cluster_if_its_majority_leaves_an_old_majority() {
        let nodes = |letters: &str| Nodes::from_iter(letters.chars().map(String::from));
        let splits = |old, new, restored| may_split(&nodes(old), &nodes(new), &nodes(restored));
        assert!(
            splits("abc", "a", "a") && splits("abcde", "abc", "a") && splits("abc", "axy", "a")
        );
        for (old, new) in [("abc", "abc"), ("abc", "ab"), ("ab", "a"), ("a", "abc")] {
            assert!(!splits(old, new, "a"), "{old} to {new}");
        }
        assert!(!splits("abc", "abcde", "a") && !splits("abd", "abc", "a"));
        assert!(!splits("abcde", "abc", "abc") && !splits("", "a", "a"));
    }
}
