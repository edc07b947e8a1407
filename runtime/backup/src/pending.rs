//! Keeps nodes from starting while their restore is unfinished.
//!
//! Each directory is replaced atomically, but a command can be interrupted before that, or between two nodes. A new directory would then
//! start empty, and nodes with the old state could form a majority and serve it. So a restore first puts a mark into every directory,
//! and removes each mark once that directory has its new state. If it fails before it has changed any, it takes the marks back.

use crate::environment::{Environment, Place, ThisMachine};
use crate::released;
use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_core::storage::directory::{RESTORING, unfinished_restore};
use pasc_core::storage::files::{Files, found, parent};
use std::io;

pub(crate) fn directory_of(environment: &dyn Environment, plan: &Plan, node: usize) -> Place {
    environment.locate(&plan.directory().join(&plan.members.nodes[node]))
}

pub(crate) struct Mark {
    files: Files,
    /// Whether this command has made the mark, or found that of an earlier one.
    is_new: bool,
    is_directory_new: bool,
}

impl Mark {
    /// Changes nothing yet.
    pub(crate) fn new(directory: &Place) -> io::Result<Mark> {
        let files = directory.files();
        Ok(Mark {
            is_new: unfinished_restore(&files)?.is_none(),
            is_directory_new: found(directory.metadata())?.is_none(),
            files,
        })
    }

    pub(crate) fn set(&self) -> io::Result<()> {
        let above = self.files.at(parent(self.files.path()));
        if self.is_directory_new {
            above.create_directory()?;
            self.files.system().create_directory(self.files.path())?;
        }
        if self.is_new {
            self.files.create_file(RESTORING)?;
        }
        self.files.sync()?;
        // This syncs the name of the directory.
        self.files.create_directory()
    }

    pub(crate) fn remove(&self) -> io::Result<()> {
        found(self.files.remove(RESTORING))?;
        found(self.files.sync()).map(drop)
    }

    /// Leaves the directory as this command has found it.
    pub(crate) fn withdraw(&self) -> io::Result<()> {
        let (system, path) = (self.files.system(), self.files.path());
        if self.is_new && found(self.files.metadata(RESTORING))?.is_some() {
            self.remove()?;
        }
        if self.is_directory_new && found(system.list(path))?.is_some_and(|it| it.is_empty()) {
            system.remove_directory(path)?;
        }
        Ok(())
    }
}

/// Refuses a node whose restore has not finished. The node does so itself, but a command may have work to do before it starts one.
pub fn check_no_restore_is_pending(plan: &Plan, node: usize) -> Result<(), Failed> {
    let machine = ThisMachine::default();
    let files = directory_of(&machine, plan, node).files();
    // If the directory cannot be read, the node will say so.
    let own = unfinished_restore(&files).ok().flatten();
    let earlier = released::unfinished_restore(&machine, plan, node, &files);
    let earlier = earlier.map_err(|error| Failed::read(files.path().display(), &error))?;
    own.or(earlier)
        .map_or(Ok(()), |why| Err(Failed::usage(why)))
}
