//! Where a command finds the state of a job, and where it puts the new one.

use pasc_console::report::quoted;
use std::path::{Path, PathBuf};

#[derive(Clone, PartialEq)]
pub struct Places {
    /// The job file, and the state that it names.
    pub job: PathBuf,
    pub state: PathBuf,
    /// The folder for the job's files, if that is not the job file's.
    pub data: Option<PathBuf>,
    /// An experiment can start from another state, or write elsewhere.
    pub old: PathBuf,
    pub new: PathBuf,
    /// Whether the user has asked for an empty state.
    pub starts_empty: bool,
    /// Whether the user has asked for a history that starts from the state.
    pub starts_history: bool,
}

impl Places {
    pub fn new(job: &Path, data: Option<&Path>, state: &Path) -> Places {
        Places {
            job: job.to_owned(),
            state: state.to_owned(),
            data: data.map(Path::to_owned),
            old: state.to_owned(),
            new: state.to_owned(),
            starts_empty: false,
            starts_history: false,
        }
    }

    /// That of the job's inputs and results.
    pub(crate) fn folder(&self) -> &Path {
        (self.data.as_deref().or(self.job.parent())).unwrap_or(Path::new(""))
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
        let job = Some(&self.job).filter(|it| *it != Path::new(crate::describe::file::NAME));
        let options = [("job", job), ("data", self.data.as_ref())].map(|(name, path)| {
            let path = path.map(|it| {
                if it.as_os_str().is_empty() {
                    ".".to_owned()
                } else {
                    quoted(&it.to_string_lossy())
                }
            });
            path.map(|path| format!(" --{name} {path}"))
                .unwrap_or_default()
        });
        format!("`pasc {words}{}`", options.concat())
    }

    pub fn history_command(&self, words: &str) -> String {
        self.command(&format!("history {words}"))
    }
}

/// Where 0.1.4 kept the state before its last run.
pub(crate) fn previous(state: &Path) -> PathBuf {
    state.with_added_extension("previous")
}

/// The advice for a job of 0.1.4 that has lost its state before it got a history.
pub(crate) fn way_back(state: &Path) -> String {
    let [state, previous] = [state, &previous(state)].map(|path| quoted(&path.to_string_lossy()));
    format!(
        "restore it from a backup, or go back one run with `cp {previous} {state}`; then run the job on the files since"
    )
}
