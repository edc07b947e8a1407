//! The one way in which a restore writes the directories of nodes, whether its source is a backup, a directory or a dump.
//!
//! It marks the directories, so that no node starts meanwhile (`pending.rs`). For each node, it then loads the processes from the source,
//! completes and converts the services among them, and verifies all that by a second run (`twice.rs`). The checks of `guard.rs` come before
//! the first change. One rename commits a directory. State that is already there is never deleted, only moved aside.

use crate::differences::{self, Difference, voters_of};
use crate::environment::{Environment, Place};
use crate::guard::{Guard, empty_source};
use crate::load::kinds_on;
use crate::owner::Owner;
use crate::pending::{Mark, directory_of};
use crate::released;
use crate::stored::{Stored, has_cluster_facts};
use crate::twice::{Programs, Seeds, Setting, prepare_twice};
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_core::error::is_full;
use pasc_core::identity::Identity;
use pasc_core::options::SavedOptions;
use pasc_core::recovery::{Completed, Error, Lineage, Offline};
use pasc_core::storage::aside;
use pasc_core::storage::directory::{has_state, own_files};
use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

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

/// The options of a restore that apply to every source.
#[derive(Clone, Copy, Default)]
pub struct Choices {
    /// Whether the nodes return to the cluster that the backup came from, instead of founding a new one.
    pub rejoins: bool,
    /// Whether to move existing state aside.
    pub replaces: bool,
    /// Whether a service stays with the program in the backup.
    pub keeps_program: bool,
    /// Whether to go ahead although the guard objects.
    pub forces: bool,
}

/// What the operator must know after a restore.
#[derive(Default)]
pub struct Findings {
    /// Whether a replica lacks slots that its server knew to be decided.
    pub(crate) is_behind: bool,
    /// Whether a service's state was converted for the given program.
    pub is_converted: bool,
    /// The nodes that still run in the cluster which the restore replaces.
    pub survivors: Vec<String>,
    /// The nodes that vote in the new cluster, if it has a list of members.
    pub members: BTreeSet<String>,
    /// How the given options differ from those of the source.
    pub differences: BTreeSet<Difference>,
}

/// Why a restore has ended early.
pub struct Stopped {
    /// The exit code and the message.
    pub failed: Failed,
    /// If not, it has changed nothing.
    pub is_unfinished: bool,
}

impl From<Failed> for Stopped {
    fn from(failed: Failed) -> Stopped {
        Stopped {
            failed,
            is_unfinished: false,
        }
    }
}

pub(crate) trait Source<'r> {
    fn path(&self) -> &Path;

    /// Tells this source from others.
    fn id(&self) -> String;

    /// What it says about the cluster that it came from.
    fn stored(&self) -> Stored {
        Stored::default()
    }

    /// `loaded` are the processes that [`Source::load`] has returned.
    fn has_had_data(&self, loaded: &mut Offline) -> Result<bool, Error> {
        Ok(loaded.has_had_data()? != Some(false))
    }

    /// Whose state a node gets, if any.
    fn origin_of(&self, node: usize) -> Option<&'r str>;

    /// The processes of a node that gets some state.
    fn load(&self, node: usize, setting: &Setting) -> Result<Offline, Failed>;
}

pub(crate) struct Installer<'e, 'p> {
    pub(crate) environment: &'e dyn Environment,
    pub(crate) plan: &'p Plan,
    pub(crate) choices: Choices,
    programs: Programs,
    /// The nodes that are still to be written, the next one first.
    pending: Vec<(usize, Mark)>,
    /// Whether any directory has its new state, or may have.
    has_changed: bool,
}

impl<'e, 'p> Installer<'e, 'p> {
    /// Marks the directories of the nodes that keep state, and lets `work` open a source and install it.
    pub(crate) fn run<T>(
        environment: &'e dyn Environment,
        plan: &'p Plan,
        nodes: &[usize],
        choices: Choices,
        work: impl FnOnce(&mut Installer<'e, 'p>) -> Result<T, Failed>,
    ) -> Result<T, Stopped> {
        let mut installer = Installer {
            environment,
            plan,
            choices,
            programs: Programs::of(plan),
            pending: Vec::new(),
            has_changed: false,
        };
        for &node in nodes.iter().filter(|it| !kinds_on(plan, **it).is_empty()) {
            let mark = installer.check_directory(node)?;
            installer.pending.push((node, mark));
        }
        let marked = installer.pending.iter().try_for_each(|(node, mark)| {
            mark.set()
                .map_err(|error| unwritable(&installer.directory(*node), &error))
        });
        marked
            .and_then(|()| work(&mut installer))
            .map_err(|failed| installer.give_up(failed))
    }

    /// The nodes that this restore writes.
    pub(crate) fn nodes(&self) -> Vec<usize> {
        self.pending.iter().map(|(node, _)| *node).collect()
    }

    fn directory(&self, node: usize) -> Place {
        directory_of(self.environment, self.plan, node)
    }

    /// Refuses a directory that is in use, or that holds state which is not to be replaced.
    fn check_directory(&self, node: usize) -> Result<Mark, Failed> {
        let (name, directory) = (&self.plan.members.nodes[node], self.directory(node));
        let refuse = |why: String| Err(Failed::usage(format!("{why}. Nothing was changed")));
        let shown = directory.path.display();
        let unreadable = |error| Failed::read(&shown, &error);
        if directory.is_locked() {
            return refuse(format!("{name} is running in {shown}; stop it first"));
        }
        if !self.choices.replaces && has_state(&directory.files()).map_err(unreadable)? {
            return refuse(format!(
                "{shown} already holds state; add `--replace` to move it aside"
            ));
        }
        Mark::new(&directory).map_err(unreadable)
    }

    fn give_up(self, mut failed: Failed) -> Stopped {
        let is_unfinished = self.has_changed
            || self
                .pending
                .iter()
                .any(|(_, mark)| mark.withdraw().is_err());
        if is_unfinished {
            let names = self
                .pending
                .iter()
                .map(|(node, _)| self.plan.members.nodes[*node].as_str());
            failed.text += format!(
                "\nThe restore of {} is unfinished. It is safe to repeat it with `--replace`",
                Vec::from_iter(names).join(", ")
            );
        }
        Stopped {
            failed,
            is_unfinished,
        }
    }

    /// Writes the directories. Calls `before_change` once the first state is ready, and `report` after each directory.
    pub(crate) fn install<'r>(
        &mut self,
        source: &dyn Source<'r>,
        before_change: &dyn Fn() -> Result<(), Failed>,
        mut report: impl FnMut(Restored<'r>),
    ) -> Result<Findings, Failed>
    where
        'p: 'r,
    {
        let plan = self.plan;
        let stored = source.stored();
        let mut guard = self.begin_guard(&stored)?;
        let mut findings = Findings {
            members: voters_of(plan),
            differences: differences::find(plan, &stored, &self.names()),
            ..Findings::default()
        };
        for node in self.nodes() {
            let directory = self.directory(node);
            let seeds = Seeds::draw(plan, node, &directory.system);
            let setting = || Setting::new(plan, node, &directory.system, &seeds);
            let (mut offline, (id, completed)) =
                prepare_twice(|| self.prepare(source, node, &setting()))?;
            self.programs.check(plan)?;
            if !self.has_changed {
                if !self.choices.forces {
                    differences::check_nothing_is_dropped(plan, &stored, &completed)?;
                }
                self.finish_guard(&mut guard, &stored, node, &id)?;
                findings.survivors = guard.survivors();
                before_change()?;
            }
            offline.options = Some(SavedOptions {
                source: (!self.choices.rejoins).then_some(source.id()),
                ..SavedOptions::of(&plan.config, &plan.members)
            });
            let aside = self
                .commit(offline, node, &id)
                .map_err(|error| unwritable(&directory, &error))?;
            for (name, version) in &completed.versions {
                findings
                    .differences
                    .extend(differences::of_service(plan, name, version));
            }
            findings.is_behind |= completed.is_behind;
            findings.is_converted |= completed.is_converted;
            report(Restored {
                node: &plan.members.nodes[node],
                source: source.origin_of(node),
                directory: directory.path,
                aside,
            });
        }
        Ok(findings)
    }

    /// Reads the directories that are to be replaced, and checks the list of members against theirs.
    fn begin_guard(&self, source: &Stored) -> Result<Guard, Failed> {
        let plan = self.plan;
        let replaced = self.nodes().into_iter().map(|node| {
            let kinds = kinds_on(plan, node);
            let is_wanted = |address: &str| has_cluster_facts(plan, kinds.get(address));
            Stored::read(&self.directory(node).files(), is_wanted)
        });
        let guard = Guard::new(self.names(), replaced.collect());
        if !self.choices.forces && !self.choices.rejoins {
            guard.check_members(plan, source, &voters_of(plan))?;
        }
        Ok(guard)
    }

    /// Asks the other nodes, right before the first change. The node `first` is about to get the state with this id.
    fn finish_guard(
        &self,
        guard: &mut Guard,
        source: &Stored,
        first: usize,
        id: &str,
    ) -> Result<(), Failed> {
        let plan = self.plan;
        let source = source.identity.as_ref();
        guard.ask_others(self.environment, plan);
        if !self.choices.forces {
            guard.check_releases()?;
        }
        if self.choices.rejoins {
            return guard.check_rejoin(source);
        }
        if self.choices.forces {
            return Ok(());
        }
        let random = self.directory(first).system.random();
        let restored = Identity::restored(
            &plan.config.name,
            &plan.members.nodes[first],
            id,
            true,
            random,
        );
        guard.check_nobody_serves(&restored, source)
    }

    fn names(&self) -> BTreeSet<String> {
        let names = &self.plan.members.nodes;
        self.nodes()
            .into_iter()
            .map(|node| names[node].clone())
            .collect()
    }

    /// The new state of a node, and the id by which the nodes of the new cluster recognise each other.
    fn prepare(
        &self,
        source: &dyn Source,
        node: usize,
        setting: &Setting,
    ) -> Result<(Offline, (String, Completed)), Failed> {
        let failed = |error| explain(source.path(), error);
        if source.origin_of(node).is_none() {
            let offline = Offline::start(&setting.system, &setting.residents).map_err(failed)?;
            return Ok((offline, (source.id(), Completed::default())));
        }
        let (mut offline, mut completed, mut id) =
            (source.load(node, setting)?, Completed::default(), None);
        if !self.choices.rejoins {
            let has_had_data = source.has_had_data(&mut offline).map_err(failed)?;
            completed = offline
                .complete_services(self.choices.keeps_program)
                .map_err(failed)?;
            id = offline.content_id().map_err(failed)?;
            // A service knows best, because it has just executed its log.
            let is_empty = if id.is_some() {
                completed.is_empty
            } else {
                !has_had_data
            };
            if is_empty && !self.choices.forces {
                return Err(empty_source(source.path()));
            }
        }
        offline.restore(!self.choices.rejoins).map_err(failed)?;
        if self.choices.forces {
            offline.announce_force().map_err(failed)?;
        }
        // Members that get different states, as from different programs, then refuse each other.
        let id = id.filter(|_| are_nodes_alike(self.plan) && !completed.is_empty);
        Ok((offline, (id.unwrap_or_else(|| source.id()), completed)))
    }

    /// Returns where the old state is now.
    fn commit(&mut self, offline: Offline, node: usize, id: &str) -> io::Result<Option<PathBuf>> {
        let lineage = match self.choices.rejoins {
            true => Lineage::Same,
            false => Lineage::Restored(id),
        };
        let (cluster, name) = (&self.plan.config.name, &self.plan.members.nodes[node]);
        let directory = self.directory(node);
        let owner = self.environment.owner_of(&directory.path);
        let saved = offline.save(
            &directory.path,
            cluster,
            name,
            lineage,
            self.choices.replaces,
        );
        self.has_changed |= matches!(saved, Ok(_) | Err(Error::Commit(_)));
        let aside = saved?;
        if let Some(owner) = owner {
            hand_over(owner, &directory)?;
            let aside = aside.iter().map(|path| Place::new(&directory.system, path));
            aside
                .into_iter()
                .try_for_each(|aside| hand_over(owner, &aside))?;
        }
        released::remove_mark(self.environment, self.plan, node)?;
        self.pending[0].1.remove()?;
        self.pending.remove(0);
        Ok(aside)
    }
}

/// Gives a directory and the node's files in it to their owner.
fn hand_over(owner: Owner, directory: &Place) -> io::Result<()> {
    for name in own_files(&directory.files())? {
        owner.take(&directory.path.join(name))?;
    }
    owner.take(&directory.path)
}

/// Whether all nodes that keep state have the same kinds of processes.
fn are_nodes_alike(plan: &Plan) -> bool {
    let kinds = (0..plan.members.nodes.len())
        .map(|node| BTreeSet::from_iter(kinds_on(plan, node).into_values()));
    BTreeSet::from_iter(kinds.filter(|it| !it.is_empty())).len() == 1
}

fn explain(source: &Path, error: Error) -> Failed {
    let advice = match error {
        Error::Conversion(..) => {
            ". Nothing was changed. To restore with the program that the backup holds, add `--keep-program`"
        }
        _ => "",
    };
    Failed::file(source.display(), format!("{error}{advice}"))
}

fn unwritable(directory: &Place, error: &io::Error) -> Failed {
    let mut failed = Failed::write(directory.path.display(), error);
    if is_full(error) {
        failed.text += aside::describe(&aside::list(&directory.files()));
    }
    failed
}
