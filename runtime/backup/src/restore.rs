//! A backup, or the directory of a stopped node, as the source of a restore.

use crate::archive::{Archive, Saved};
use crate::environment::ThisMachine;
use crate::install::{Choices, Installer, Restored, Source};
use crate::load::{is_subset, kinds_on, load_heirs, load_part};
use crate::stored::{Stored, has_cluster_facts};
use crate::twice::Setting;
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_core::recovery::{Error, Offline};
use std::path::Path;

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

impl<'r> Restore<'r> {
    /// Restores the nodes, and calls `report` after each. All checks come before the first change.
    pub fn run(&self, report: impl FnMut(Restored<'r>)) -> Result<(), Failed> {
        let choices = Choices {
            rejoins: self.rejoins,
            replaces: self.replaces,
            ..Choices::default()
        };
        let machine = ThisMachine::default();
        let restored = Installer::run(&machine, self.plan, self.nodes, choices, |installer| {
            let source = FromArchive::new(installer, self.archive)?;
            installer.install(&source, &|| Ok(()), report)
        });
        restored.map(drop).map_err(|stopped| stopped.failed)
    }
}

pub(crate) struct FromArchive<'r> {
    plan: &'r Plan,
    archive: &'r Archive,
    id: String,
    /// Whether any part may have. With several nodes, some may be empty.
    has_had_data: bool,
}

impl<'r> FromArchive<'r> {
    /// Checks that the archive fits the cluster.
    pub(crate) fn new(
        installer: &Installer<'_, 'r>,
        archive: &'r Archive,
    ) -> Result<FromArchive<'r>, Failed> {
        let plan = installer.plan;
        let mut source = FromArchive {
            plan,
            archive,
            id: String::new(),
            has_had_data: false,
        };
        source.check_parts()?;
        let lacking = installer
            .nodes()
            .into_iter()
            .find(|it| source.source(*it).is_none());
        if let Some(node) = lacking.filter(|_| installer.choices.rejoins) {
            let name = &plan.members.nodes[node];
            return Err(Failed::usage(format!(
                "the backup has no state for {name}. Nothing was changed"
            )));
        }
        for saved in &archive.parts {
            let mut offline = load_part(plan, saved).map_err(|error| archive.error(error))?;
            let has_had_data = offline.has_had_data();
            source.has_had_data |=
                has_had_data.map_err(|error| archive.error(error))? != Some(false);
            if installer.choices.rejoins {
                let checked = offline.check_rejoin(&plan.config.name, "");
                checked.map_err(|error| archive.error(error))?;
            }
            source.id = offline.id().unwrap_or_default();
        }
        Ok(source)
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
                    .find_map(|it| pasc_core::service::addresses::replica_of_server(it));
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
}

impl<'r> Source<'r> for FromArchive<'r> {
    fn path(&self) -> &Path {
        &self.archive.path
    }

    fn id(&self) -> String {
        self.id.clone()
    }

    fn stored(&self) -> Stored {
        let last = self.archive.parts.last();
        last.map_or_else(Stored::default, |saved| {
            let is_wanted =
                |address: &str| has_cluster_facts(self.plan, saved.part.kinds.get(address));
            Stored::read(&saved.files, is_wanted)
        })
    }

    fn has_had_data(&self, _: &mut Offline) -> Result<bool, Error> {
        Ok(self.has_had_data)
    }

    fn origin_of(&self, node: usize) -> Option<&'r str> {
        self.source(node).map(|saved| saved.part.node.as_str())
    }

    fn load(&self, node: usize, setting: &Setting) -> Result<Offline, Failed> {
        let saved = self
            .source(node)
            .ok_or_else(|| self.archive.error("it has no state for this node"))?;
        let (part, kinds, mut heirs) = (&saved.part, kinds_on(self.plan, node), Vec::new());
        for resident in &setting.residents {
            let own = resident.address();
            let mut same = part.kinds.iter().filter(|it| Some(it.1) == kinds.get(&own));
            let found = same.find(|(address, _)| part.verdict.is_replica || **address == own);
            heirs.extend(found.map(|(address, _)| (address.as_str(), resident.origin.clone())));
        }
        let loaded = load_heirs(&setting.system, saved, &heirs);
        loaded
            .map(|(offline, _)| offline)
            .map_err(|error| self.archive.error(error))
    }
}
