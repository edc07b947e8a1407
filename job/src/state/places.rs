//! Where a command finds the state of a job, and where it puts the new one.

use pasc_console::report::quoted;
use std::path::{Path, PathBuf};

#[derive(Clone, PartialEq)]
pub struct Places {
    /// The job file, and the state that it names.
    pub job: PathBuf,
    pub state: PathBuf,
    /// An experiment can start from another state, or write elsewhere.
    pub old: PathBuf,
    pub new: PathBuf,
    /// Whether the user has asked for an empty state.
    pub starts_empty: bool,
    /// Whether the user has asked for a history that starts from the state.
    pub starts_history: bool,
}

impl Places {
    pub fn new(job: &Path, state: &Path) -> Places {
        Places {
            job: job.to_owned(),
            state: state.to_owned(),
            old: state.to_owned(),
            new: state.to_owned(),
            starts_empty: false,
            starts_history: false,
        }
    }

    /// That of the job file.
    pub(crate) fn folder(&self) -> &Path {
        self.job.parent().unwrap_or(Path::new(""))
    }

    pub(crate) fn job_name(&self) -> String {
        let name = self.job.file_name().unwrap_or_default();
        name.to_string_lossy().into_owned()
    }

    /// The folder into which a fault campaign writes everything.
    pub(crate) fn scratch(&self) -> Option<&Path> {
        self.new.parent().filter(|_| self.new != self.state)
    }

    /// A command for this job, in backticks.
    pub fn command(&self, words: &str) -> String {
        if self.job == Path::new(crate::file::NAME) {
            return format!("`pasc {words}`");
        }
        format!(
            "`pasc {words} --job {}`",
            quoted(&self.job.to_string_lossy())
        )
    }

    pub fn history_command(&self, words: &str) -> String {
        self.command(&format!("history {words}"))
    }
}

/// Where 0.1.4 kept the state before its last run.
pub(super) fn previous(state: &Path) -> PathBuf {
    state.with_added_extension("previous")
}

/// The advice for a job of 0.1.4 that has lost its state before it got a history.
pub(super) fn way_back(state: &Path) -> String {
    let [state, previous] = [state, &previous(state)].map(|path| quoted(&path.to_string_lossy()));
    format!(
        "restore it from a backup, or go back one run with `cp {previous} {state}`; then run the job on the files since"
    )
}
