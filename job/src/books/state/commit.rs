//! The effects that replace the state of a job, and add an entry to its history.
//!
//! The copies and the entry reach the disk first, with the entry marked as unfinished. The state's rename is the commit. Then the entry
//! loses its mark. So an unfinished entry is a leftover unless the state links to it, and a finished one shows that an older state is
//! out of date.

use super::Places;
use super::format::Link;
use super::saved::NewState;
use crate::books::history::copies::Copies;
use crate::books::history::{Action, Entry, History, Mark, entry_path};
use crate::describe::job::history_of;
use crate::run::effects::{Commit, Effect, NewFile};
use pasc_console::draft::{Destination, Draft, real_disk};
use pasc_console::exit::Failed;
use pasc_host::guard::Damaged;
use std::collections::BTreeSet;
use std::path::Path;

/// The draft of a state is also its lock.
pub(crate) fn lock(places: &[Places; 2]) -> Result<Draft, Failed> {
    let destinations = places.each_ref().map(destination);
    Draft::create_with_folder(&real_disk()?, destinations.each_ref())
}

fn destination(places: &Places) -> Destination {
    Destination {
        is_private: true,
        ..Destination::new(&places.new)
    }
}

impl History {
    /// Adds an entry with the copies that it needs, and the state that it leads to.
    pub(crate) fn commit<'a>(
        &'a self,
        entry: &Entry,
        state: NewState<'a>,
    ) -> Result<Commit<'a>, Failed> {
        let (text, sha256) = entry.text().ok_or(Damaged("the new state"))?;
        let numbers = entry.runs.iter().map(|run| run.number);
        if !numbers.eq(entry.keeps_runs + 1..=state.header.runs)
            || entry.keeps_runs > state.header.runs
        {
            return Err(Damaged("the history").into());
        }
        let folder = history_of(&self.places.new);
        let unfinished = entry_path(&folder, entry.number, Mark::Unfinished);
        let mut additions = self.lacking_copies(&entry.copies())?;
        let destination = Destination::private_like(unfinished, &self.places.state);
        additions.push(NewFile::new(destination, text.into_bytes()));
        let [rename, sync] = finish(&folder, entry.number);
        let mut sequel = vec![rename];
        // An undo must not seem to fail once its entry is finished, because running it again would take back another run.
        if entry.action != Action::Undo {
            sequel.push(sync);
        }
        let link = Link {
            entry: entry.number,
            sha256,
        };
        Ok(Commit {
            additions,
            state: Some(self.state_after(link, state)),
            sequel,
            ..Commit::default()
        })
    }

    /// The file of the state that an entry leads to.
    pub(crate) fn state_after<'a>(&self, link: Link, mut state: NewState<'a>) -> NewFile<'a> {
        state.header.history = Some(link);
        state.header.job = self.places.job_name();
        NewFile::new(destination(&self.places), state)
    }

    /// A copy for each of these contents that is pending, and has no sound one.
    pub(crate) fn lacking_copies(
        &self,
        wanted: &BTreeSet<&String>,
    ) -> Result<Vec<NewFile<'_>>, Failed> {
        let target = Copies::of(&history_of(&self.places.new));
        let copies = self.copies.lacking(wanted)?.into_iter().map(|copy| {
            let path = target.path(&copy.sha256);
            NewFile::new(Destination::private_like(path, &self.places.state), copy)
        });
        Ok(copies.collect())
    }

    /// Finishes the entry of a command that was killed after its commit.
    pub(crate) fn finish_interrupted(&self) -> Vec<Effect<'static>> {
        match self.interrupted() {
            Some(entry) if self.places.scratch().is_none() => {
                finish(&self.folder, entry.number).into()
            }
            _ => Vec::new(),
        }
    }
}

/// Takes the mark off an entry.
fn finish(folder: &Path, number: u64) -> [Effect<'static>; 2] {
    let from = entry_path(folder, number, Mark::Unfinished);
    let to = entry_path(folder, number, Mark::Finished);
    let sync = Effect::SyncFolderOf(to.clone());
    [Effect::Rename { from, to }, sync]
}
