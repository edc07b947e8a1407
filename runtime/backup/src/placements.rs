//! Checks a backup against the placement that its cluster has stored, which the cluster file may not match.
//!
//! Each node vouches for its own share of the data. The shares add up to the whole only if every owner is saved, and all of them have
//! divided the data in the same way, both before and after they sent their files.

use crate::guard::names;
use crate::load::kinds_on;
use pasc_cluster::Plan;
use pasc_core::roles::Placement;
use pasc_node::backup::format::Part;
use std::io;

/// What the nodes have answered so far, each with the node's name.
#[derive(Default)]
pub(crate) struct Placements(Vec<(String, io::Result<Option<Placement>>)>);

impl Placements {
    pub(crate) fn add(&mut self, node: &str, answer: io::Result<Option<Placement>>) {
        self.0.push((node.to_owned(), answer));
    }

    fn known(&self) -> impl Iterator<Item = (&String, &Placement)> {
        let answers = self.0.iter();
        answers.filter_map(|(node, answer)| Some((node, answer.as_ref().ok()?.as_ref()?)))
    }

    /// Whether a node keeps nothing, because its only process has left the placement or has never joined it.
    pub(crate) fn excludes(&self, plan: &Plan, node: usize) -> bool {
        let (nodes, kinds) = (&plan.members.nodes, kinds_on(plan, node));
        let is_alike = |witness: &String| {
            let index = nodes.iter().position(|name| name == witness);
            index.is_some_and(|index| kinds_on(plan, index).values().eq(kinds.values()))
        };
        let is_owner = |placement: &Placement| placement.owners.contains(&nodes[node]);
        kinds.len() == 1
            && self.known().any(|(witness, _)| is_alike(witness))
            && !self.known().any(|(_, placement)| is_owner(placement))
    }

    /// Why these parts may not add up to all data.
    pub(crate) fn gaps(&self, plan: &Plan, parts: &[Part]) -> Vec<String> {
        if parts.iter().all(|part| part.verdict.is_replica) {
            return Vec::new();
        }
        let (mut gaps, mut placements) = (Vec::new(), Vec::new());
        let is_saved = |node: &String| parts.iter().any(|part| part.node == *node);
        for (node, answer) in self.0.iter().filter(|(node, _)| is_saved(node)) {
            match answer {
                Ok(placement) => placements.extend(placement),
                Err(error) => gaps.push(format!("{node} did not say who keeps the data: {error}")),
            }
        }
        let Some(first) = placements.first() else {
            return gaps;
        };
        if !placements.iter().all(|other| other.divides_like(first)) {
            gaps.push("the nodes or the number of copies are changing; try again".to_owned());
        }
        let owners = first.owners.iter();
        let unlisted = names(owners.filter(|node| !plan.members.nodes.contains(node)));
        if !unlisted.is_empty() {
            gaps.push(format!(
                "some data is on {unlisted}, which the cluster file lacks; use a file that lists all nodes"
            ));
        }
        gaps
    }
}
