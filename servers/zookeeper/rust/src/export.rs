//! Writes the tree of our server as ZooKeeper's files.
//!
//! This code is not hardened, so the files count only if they match a second reading of the tree. A running ensemble just pauses
//! until then, and serves again if anything fails.

use crate::directories::{remove_unfinished, rename};
use crate::files::tree::Tree;
use crate::files::{self, VERSION};
use crate::source::{Source, Summary, Wish};
use pasc_backup::owner::Owner;
use pasc_console::exit::Failed;
use std::fs;
use std::path::{Path, PathBuf};

/// What to tell the operator after an export.
pub struct Report {
    /// What was written and moved.
    pub text: String,
    /// What ZooKeeper will not keep.
    pub warnings: Vec<String>,
}

/// Writes the tree of a stopped server to a new `version-2` in this directory.
pub fn export_to(source: &mut Source, directory: &Path) -> Result<Report, Failed> {
    let version = directory.join(VERSION);
    if version.exists() {
        return Err(Failed::file(version.display(), "it exists already"));
    }
    Draft::prepare(source, directory)?.install()
}

/// A checked `version-2` that does not have its name yet.
pub(crate) struct Draft {
    version: PathBuf,
    pub(crate) summary: Summary,
    report: Report,
}

impl Draft {
    /// If the server is running, its ensemble is frozen after this has succeeded.
    pub(crate) fn prepare(source: &mut Source, data_dir: &Path) -> Result<Draft, Failed> {
        let version = data_dir.join(VERSION);
        let prepared = Draft::write(source, &version).and_then(|draft| {
            let last = source.settle(Wish::Freeze)?;
            // A member that has missed the pause may have taken more writes.
            match (last.zxid, &last.sessions) == (draft.summary.zxid, &draft.summary.sessions) {
                true => Ok(draft),
                false => Draft::write(source, &version),
            }
        });
        prepared.map_err(|mut failed| {
            let _ = remove_unfinished(&unfinished(&version));
            if source.is_running() && source.summary(Wish::Resume, 0).is_ok_and(|it| it.is_frozen) {
                failed.text += ". The ensemble is already frozen, so repeat the export";
            }
            failed
        })
    }

    fn write(source: &mut Source, version: &Path) -> Result<Draft, Failed> {
        let failed = |error| Failed::write(version.display(), &error);
        let directory = unfinished(version);
        remove_unfinished(&directory).map_err(failed)?;
        fs::create_dir_all(version.with_file_name("")).map_err(failed)?;
        pasc_node::create_directory(&directory).map_err(failed)?;
        let first = source.settle(Wish::Pause)?;
        files::write(&source.read(&first)?, &directory).map_err(failed)?;
        let summary = source.settle(Wish::Pause)?;
        let tree = source.read(&summary)?;
        if !files::holds(&directory, &tree) {
            return Err(Failed::io(
                "the snapshot differs from a second reading of the tree, so nothing was exported. Try again; \
                 this machine's memory or disk may be faulty",
            ));
        }
        give_to_owner(&directory).map_err(failed)?;
        let text = format!("exported to {}: {tree}\n", version.display());
        Ok(Draft {
            version: version.to_owned(),
            report: Report {
                text,
                warnings: warnings(&tree, &summary),
            },
            summary,
        })
    }

    pub(crate) fn install(self) -> Result<Report, Failed> {
        let renamed = rename(&unfinished(&self.version), &self.version);
        renamed.map_err(|error| Failed::write(self.version.display(), &error))?;
        Ok(self.report)
    }
}

/// Only the owner can read an export, so that must be the user whose ZooKeeper has the directory above it.
fn give_to_owner(directory: &Path) -> std::io::Result<()> {
    let Some(owner) = Owner::of(&[&directory.with_file_name(".")]) else {
        return Ok(());
    };
    for file in fs::read_dir(directory)? {
        owner.take(&file?.path())?;
    }
    owner.take(directory)
}

fn unfinished(version: &Path) -> PathBuf {
    version.with_added_extension("exporting")
}

fn warnings(tree: &Tree, summary: &Summary) -> Vec<String> {
    let mut warnings = Vec::new();
    if summary.random_passwords > 0 {
        warnings.push(format!(
            "ZooKeeper will end {} sessions, because their passwords are random; only the parameter `portable_sessions` avoids that",
            summary.random_passwords
        ));
    }
    if tree.has_ttl_nodes() {
        let text =
            "ZooKeeper deletes the nodes with a time to live unless `extendedTypesEnabled` is true";
        warnings.push(text.to_owned());
    }
    warnings
}
