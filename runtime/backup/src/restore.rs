//! Writes the data directories of nodes from a backup. State that is already there is never deleted, only moved aside.

use crate::archive::{Archive, Saved};
use crate::load::{is_subset, kinds_on, load_heirs, load_part};
use crate::pending::restore_each;
use crate::twice::{Setting, prepare_twice};
use pasc_cluster::{Plan, remote};
use pasc_console::exit::Failed;
use pasc_core::recovery::{Error, Lineage, Offline};
use pasc_node::has_state;
use std::fs::{File, TryLockError};
use std::path::PathBuf;

/// What to restore, and how.
pub struct Restore<'r> {
    /// The cluster, whose hosts and number of nodes may have changed since the backup.
    pub plan: &'r Plan,
    /// The backup.
    pub archive: &'r Archive,
    /// The nodes whose directories to write.
    pub nodes: &'r [usize],
    /// Whether they return to the cluster that the backup came from, instead of founding a new one.
    pub rejoins: bool,
    /// Whether to move existing state aside.
    pub replaces: bool,
}

/// A directory that was written.
pub struct Restored<'r> {
    /// The name of its node.
    pub node: &'r str,
    /// The node whose state it has; `None` if the backup has none for it.
    pub source: Option<&'r str>,
    /// The directory.
    pub directory: PathBuf,
    /// Where its earlier state is now.
    pub aside: Option<PathBuf>,
}

impl<'r> Restore<'r> {
    /// Restores the nodes, and calls `report` after each. All checks come before the first change.
    pub fn run(&self, report: impl FnMut(Restored<'r>)) -> Result<(), Failed> {
        let (plan, archive) = (self.plan, self.archive);
        let keeps_state = |node: &&usize| !kinds_on(plan, **node).is_empty();
        let nodes: Vec<usize> = self.nodes.iter().filter(keeps_state).copied().collect();
        self.check_parts()?;
        nodes.iter().try_for_each(|node| self.check_node(*node))?;
        let mut backup = String::new();
        for saved in &archive.parts {
            let offline = load_part(plan, saved).map_err(|error| archive.error(error))?;
            self.check_cluster(&offline)?;
            backup = offline.id().unwrap_or_default();
        }
        restore_each(plan, &nodes, |node| self.write(node, &backup), report)
    }

    fn directory(&self, node: usize) -> PathBuf {
        self.plan.directory().join(&self.plan.members.nodes[node])
    }

    /// The part that a node gets. All nodes that can take over a replica get the same one.
    fn source(&self, node: usize) -> Option<&'r Saved> {
        let (name, kinds) = (&self.plan.members.nodes[node], kinds_on(self.plan, node));
        let parts = || self.archive.parts.iter();
        parts()
            .rfind(|it| it.part.verdict.is_replica && is_subset(&kinds, &it.part.kinds))
            .or_else(|| parts().find(|it| it.part.node == *name && it.part.kinds == kinds))
    }

    /// Checks that all state in the backup has a place in the cluster, and that no two replicas compete for one.
    fn check_parts(&self) -> Result<(), Failed> {
        let nodes = 0..self.plan.members.nodes.len();
        let heirs = nodes.filter_map(|node| Some((kinds_on(self.plan, node), self.source(node)?)));
        let heirs: Vec<_> = heirs.collect();
        for Saved { part, .. } in &self.archive.parts {
            for (address, kind) in &part.kinds {
                let same = heirs.iter().filter(|it| it.0.values().any(|it| it == kind));
                let mut sources: Vec<_> = same.map(|(_, saved)| &saved.part.node).collect();
                sources.dedup();
                let fits = match part.verdict.is_replica {
                    true => sources.len() == 1,
                    false => sources.contains(&&part.node),
                };
                if fits {
                    continue;
                }
                let service = part
                    .kinds
                    .values()
                    .find_map(|it| pasc_service::addresses::replica_of_server(it));
                let kinds = &self.plan.config.process;
                let other = service.filter(|name| kinds.iter().all(|kind| kind.name != *name));
                return Err(self.archive.error(match other {
                    Some(name) => format!(
                        "it is a backup of another service, `{name}`. Nothing was changed. \
                         If it is the right one, name the program {name}.pasc, and use that service's directory or a new one"
                    ),
                    None => format!(
                        "the cluster file has no place for `{address}` of the node {}. Nothing was changed. \
                         Restore it to a cluster whose nodes run the same processes",
                        part.node
                    ),
                }));
            }
        }
        Ok(())
    }

    fn check_node(&self, node: usize) -> Result<(), Failed> {
        check_directory(self.plan, node, self.replaces)?;
        if self.rejoins && self.source(node).is_none() {
            return Err(Failed::usage(format!(
                "the backup has no state for {}. Nothing was changed",
                self.plan.members.nodes[node]
            )));
        }
        Ok(())
    }

    /// Catches the choice of the wrong mode, as far as the other nodes answer. Otherwise, they refuse the node later.
    fn check_cluster(&self, offline: &Offline) -> Result<(), Failed> {
        let (plan, old) = (self.plan, offline.cluster_identity());
        if self.rejoins {
            let checked = offline.check_rejoin(&plan.config.name, "");
            checked.map_err(|error| self.archive.error(error))?;
        }
        for (node, name) in plan.members.nodes.iter().enumerate() {
            let endpoint = (!self.nodes.contains(&node)).then(|| plan.endpoint(node).ok());
            let status = endpoint.flatten().and_then(|it| remote::status(&it).ok());
            let Some(theirs) = status.as_ref().and_then(|it| it["identity"].as_str()) else {
                continue;
            };
            let text = match (self.rejoins, old == Some(theirs)) {
                (false, true) => format!(
                    "{name} is still running in the cluster that the backup came from. Nothing was changed. \
                     To restore one member into that cluster, add `--rejoin`. To restore the whole cluster, stop all its nodes first"
                ),
                (true, false) => format!(
                    "{name} is running in another cluster than the backup came from. Nothing was changed. \
                     Take a new backup, or start the node with an empty directory"
                ),
                _ => continue,
            };
            return Err(Failed::usage(text));
        }
        Ok(())
    }

    fn write(&self, node: usize, backup: &str) -> Result<Restored<'r>, Failed> {
        let (name, directory) = (&self.plan.members.nodes[node], self.directory(node));
        let source = self.source(node);
        let offline = prepare_twice(self.plan, node, |setting| {
            let offline = match self.source(node) {
                Some(saved) => self.take_over(setting, node, saved),
                None => Offline::start(&setting.system, &setting.residents),
            };
            offline.map_err(|error| self.archive.error(error))
        })?;
        let failed = |error| Failed::write(directory.display(), &error);

        let lineage = match self.rejoins {
            true => Lineage::Same,
            false => Lineage::Restored(backup),
        };
        let saved = offline.save(
            &directory,
            &self.plan.config.name,
            name,
            lineage,
            self.replaces,
        );
        let aside = saved.map_err(|error| failed(error.into()))?;
        Ok(Restored {
            node: name,
            source: source.map(|saved| saved.part.node.as_str()),
            directory,
            aside,
        })
    }

    fn take_over(&self, setting: &Setting, node: usize, saved: &Saved) -> Result<Offline, Error> {
        let part = &saved.part;
        let (kinds, mut heirs) = (kinds_on(self.plan, node), Vec::new());
        for resident in &setting.residents {
            let own = resident.address();
            let mut same = part.kinds.iter().filter(|it| Some(it.1) == kinds.get(&own));
            let found = same.find(|(address, _)| part.verdict.is_replica || **address == own);
            heirs.extend(found.map(|(address, _)| (address.as_str(), resident.origin.clone())));
        }
        let (mut offline, _) = load_heirs(&setting.system, saved, &heirs)?;
        offline.restore(!self.rejoins)?;
        Ok(offline)
    }
}

/// Refuses a directory that is in use, or that holds state which is not to be replaced.
pub(crate) fn check_directory(plan: &Plan, node: usize, replaces: bool) -> Result<(), Failed> {
    let (name, directory) = (
        &plan.members.nodes[node],
        plan.directory().join(&plan.members.nodes[node]),
    );
    let refuse = |why: String| Err(Failed::usage(format!("{why}. Nothing was changed")));
    let shown = directory.display();
    let lock = File::open(&directory).map(|directory| directory.try_lock());
    if let Ok(Err(TryLockError::WouldBlock)) = lock {
        return refuse(format!("{name} is running in {shown}; stop it first"));
    }
    if !replaces && has_state(&directory).map_err(|error| Failed::read(&shown, &error))? {
        return refuse(format!(
            "{shown} already holds state; add `--replace` to move it aside"
        ));
    }
    Ok(())
}
