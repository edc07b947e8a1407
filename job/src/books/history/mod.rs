//! The history of a job: a chain of [entries](Entry), and a [copy](copies) of each file that they name.
//!
//! Each entry has the digest of the one before it, and the state has the digest of the last. A run reads only that one.

mod attach;
pub(crate) mod copies;
mod entry;
mod released;
mod run;
mod timeline;

pub(crate) use attach::header_of;
pub use copies::is_sound;
pub use entry::{Action, Entry, Missing, Start};
pub(crate) use run::settings;
pub use run::{Run, RunInput, RunResult};
pub use timeline::Timeline;
pub(crate) use timeline::runs_text;

use crate::books::state::Places;
use crate::describe::job::history_of;
use copies::Copies;
use pasc_console::exit::Failed;
use pasc_host::guard::Damaged;
use pasc_host::sides::twice;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

pub(crate) const DAMAGED: Damaged = Damaged("the history");
pub use copies::sha256_of;

pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// One side's view of a history.
#[derive(Clone, PartialEq)]
pub struct History {
    pub places: Places,
    pub folder: PathBuf,
    pub(crate) copies: Copies,
    /// The highest number of a finished entry, or 0.
    pub(crate) finished: u64,
    /// The entry that has led to the state.
    pub(crate) last: Option<Entry>,
    /// If there is no entry yet: the start that the first one is to have.
    pub(crate) start: Option<Start>,
}

#[derive(Clone, Copy)]
pub(crate) enum Mark {
    Unfinished,
    Finished,
}

pub(crate) fn entry_path(folder: &Path, number: u64, mark: Mark) -> PathBuf {
    folder.join(match mark {
        Mark::Unfinished => format!("{number:06}.unfinished"),
        Mark::Finished => format!("{number:06}.json"),
    })
}

/// The names in a folder, which need not exist.
fn names_in(folder: &Path) -> Result<Vec<String>, Failed> {
    let name = |entry: std::io::Result<std::fs::DirEntry>| {
        Ok(entry?.file_name().to_string_lossy().into_owned())
    };
    match folder.read_dir().and_then(|all| all.map(name).collect()) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        names => names.map_err(|error| Failed::read(folder.display(), &error)),
    }
}

/// A time as entries have it. Such texts sort as their times do.
pub(crate) fn time_text(time: SystemTime) -> String {
    humantime::format_rfc3339_seconds(time.max(SystemTime::UNIX_EPOCH)).to_string()
}

/// Each side reads the clock. A fault campaign needs the same bytes in every run, so its clock stands still.
pub(crate) fn now(histories: &[History; 2]) -> Result<[String; 2], Damaged> {
    let read = || {
        twice("the clock", |side| {
            Ok(time_text(match histories[side].places.scratch() {
                Some(_) => SystemTime::UNIX_EPOCH,
                None => SystemTime::now(),
            }))
        })
    };
    // A second can end between the two readings.
    read().or_else(|_: Damaged| read()).or_else(|_| read())
}

impl History {
    /// Only looks at the names of the entries.
    pub(crate) fn list(places: &Places) -> Result<History, Failed> {
        let folder = history_of(&places.state);
        let number = |name: &String| name.strip_suffix(".json")?.parse().ok();
        Ok(History {
            finished: names_in(&folder)?
                .iter()
                .filter_map(number)
                .max()
                .unwrap_or(0),
            copies: Copies::of(&folder),
            places: places.clone(),
            folder,
            last: None,
            start: None,
        })
    }

    pub(crate) fn read(&self, number: u64) -> Result<Entry, Failed> {
        let path = |mark| entry_path(&self.folder, number, mark);
        // Another command can take the mark off at any time.
        let is_unfinished = number > self.finished && path(Mark::Unfinished).exists();
        let path = path(if is_unfinished {
            Mark::Unfinished
        } else {
            Mark::Finished
        });
        Entry::read(&path, number).map_err(|mut failed| {
            failed.text += format!(
                "\n   = restore it from a backup; or move {} away, and start a new history from the state with {}",
                self.folder.display(),
                self.places.command("run --new-history")
            );
            failed
        })
    }

    /// The last entry, if its command was killed before it could take the mark off.
    pub(crate) fn interrupted(&self) -> Option<&Entry> {
        self.last
            .as_ref()
            .filter(|entry| entry.number > self.finished)
    }

    /// The entries from the last to the first, each checked against the one after it.
    pub fn entries(&self) -> impl Iterator<Item = Result<Entry, Failed>> {
        let earlier = |later: &Result<Entry, Failed>| {
            let later = later.as_ref().ok().filter(|later| later.number > 1)?;
            Some(self.read(later.number - 1).and_then(|entry| {
                if later.previous.as_ref() == Some(&entry.sha256) {
                    return Ok(entry);
                }
                let path = entry_path(&self.folder, entry.number, Mark::Finished);
                let problem =
                    "this is not the entry that the next one follows; restore it from a backup";
                Err(Failed::file(path.display(), problem))
            }))
        };
        std::iter::successors(self.last.clone().map(Ok), earlier)
    }

    /// An entry that keeps the runs up to this one, and so far does nothing else.
    pub(crate) fn next_entry(
        &self,
        action: Action,
        summary: String,
        time: &str,
        keeps_runs: u64,
    ) -> Entry {
        let last = self.last.as_ref();
        Entry {
            format: entry::FORMAT,
            number: last.map_or(1, |last| last.number + 1),
            action,
            summary,
            time: time.to_owned(),
            pasc: VERSION.to_owned(),
            job: self.places.job_name(),
            previous: last.map(|last| last.sha256.clone()),
            start: self.start.clone(),
            keeps_runs,
            runs: Vec::new(),
            missing: last.and_then(|last| last.missing.clone()),
            sha256: String::new(),
        }
    }

    /// The bytes that its files take.
    pub fn size(&self) -> Result<u64, Failed> {
        let mut bytes = 0;
        for folder in [&self.folder, &self.copies.folder] {
            let files = names_in(folder)?
                .into_iter()
                .filter_map(|name| folder.join(name).metadata().ok());
            bytes += files
                .filter(|it| it.is_file())
                .map(|it| it.len())
                .sum::<u64>();
        }
        Ok(bytes)
    }
}
