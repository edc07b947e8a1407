//! Replaces the state of a job, and adds an entry to its history.
//!
//! The copies and the entry reach the disk first, with the entry marked as unfinished. The state's rename is the commit. Then the entry
//! loses its mark. So an unfinished entry is a leftover unless the state links to it, and a finished one shows that an older state is
//! out of date.

use super::Places;
use super::format::Link;
use super::saved::Saved;
use crate::books::history::copies::{Copies, is_sound};
use crate::books::history::{Entry, History, Mark, entry_path};
use crate::describe::job::history_of;
use pasc_console::draft::{Draft, create_folder_of, sync_folder_of};
use pasc_console::exit::{Failed, twice_with_files};
use pasc_console::sum::Sum;
use pasc_host::guard::Damaged;
use pasc_host::sides::twice;
use std::collections::BTreeSet;
use std::io::{ErrorKind, Write};
use std::path::PathBuf;

const DAMAGED: Damaged = Damaged("the new state");

/// Holds the lock of a state.
pub(crate) struct Commit {
    pub(crate) state: Draft,
    /// For each side: the history, and the number of the new entry.
    entry: Option<[(PathBuf, u64); 2]>,
}

impl Commit {
    pub(crate) fn lock(places: &[Places; 2]) -> Result<Commit, Failed> {
        create_folder_of(&places[0].new)?;
        Ok(Commit {
            state: Draft::create(places.each_ref().map(|places| &*places.new), true)?,
            entry: None,
        })
    }

    /// Writes an entry with the copies that it needs, and drafts the state that it leads to.
    pub(crate) fn add(
        &mut self,
        histories: [&History; 2],
        entries: [Entry; 2],
        saved: &mut Saved,
    ) -> Result<(), Failed> {
        let texts = twice(DAMAGED.0, |side| entries[side].text().ok_or(DAMAGED))?;
        let new = [0, 1].map(|side| {
            (
                history_of(&histories[side].places.new),
                entries[side].number,
            )
        });
        keep_copies(histories, entries.each_ref().map(Entry::copies))?;
        let mut draft = create(
            histories[0],
            new.each_ref()
                .map(|(folder, number)| entry_path(folder, *number, Mark::Unfinished)),
        )?;
        let written = draft.write_all(texts[0].0.as_bytes());
        written.map_err(|error| draft.failed(&error))?;
        draft.seal(&Sum::of(texts[1].0.as_bytes()))?;
        draft.install()?;
        if !draft.is_installed()? {
            return Err(DAMAGED.into());
        }
        self.entry = Some(new);
        let links = [0, 1].map(|side| Link {
            entry: entries[side].number,
            sha256: texts[side].1.clone(),
        });
        self.draft_state(histories, links, saved)
    }

    /// Drafts the state that an entry leads to, and reads it back.
    pub(crate) fn draft_state(
        &mut self,
        histories: [&History; 2],
        links: [Link; 2],
        saved: &mut Saved,
    ) -> Result<(), Failed> {
        for ((header, link), history) in saved.headers.iter_mut().zip(links).zip(histories) {
            header.history = Some(link);
            header.job = history.places.job_name();
        }
        saved.complete();
        let draft = &mut self.state;
        saved.write(draft).map_err(|error| draft.failed(&error))?;
        if !draft.read_back(|file| saved.is_in(file))? {
            return Err(DAMAGED.into());
        }
        Ok(())
    }

    pub(crate) fn has_entry(&self) -> bool {
        self.entry.is_some()
    }

    /// Takes the mark off the new entry, once the state is in place.
    pub(crate) fn finish(&self, durability: Durability) -> Result<(), Failed> {
        if !self.state.is_installed()? {
            return Err(DAMAGED.into());
        }
        self.entry
            .as_ref()
            .map_or(Ok(()), |entry| finish(entry, durability))
    }

    /// Asks the file system, because a flipped bit can skip any step.
    pub(crate) fn is_finished(&self) -> Result<bool, Failed> {
        let is_there = |[_, (folder, number)]: &[(PathBuf, u64); 2]| {
            entry_path(folder, *number, Mark::Finished).exists()
        };
        Ok(self.state.is_installed()? && self.entry.as_ref().is_some_and(is_there))
    }
}

/// A file of a history is as private as its state.
fn create(history: &History, paths: [PathBuf; 2]) -> Result<Draft, Failed> {
    create_folder_of(&paths[0])?;
    let mut draft = Draft::create(paths.each_ref().map(|path| &**path), true)?;
    draft.model = Some(history.places.state.clone());
    Ok(draft)
}

/// Gives each of these contents a sound copy, if it is pending. The first side writes it, and the second reads it back.
pub(crate) fn keep_copies(
    histories: [&History; 2],
    wanted: [BTreeSet<&String>; 2],
) -> Result<(), Failed> {
    let [first, second] = twice_with_files(DAMAGED.0, |side| {
        histories[side].copies.lacking(&wanted[side])
    })?;
    let targets = histories.map(|history| Copies::of(&history_of(&history.places.new)));
    for (own, other) in first.iter().zip(&second) {
        let mut draft = create(histories[0], [targets[0].path(own), targets[1].path(other)])?;
        histories[0].copies.write(own, &mut draft)?;
        if !draft.read_back(|file| is_sound(file, other))? {
            return Err(DAMAGED.into());
        }
        draft.install()?;
    }
    if second
        .iter()
        .any(|sha256| !targets[1].path(sha256).exists())
    {
        return Err(DAMAGED.into());
    }
    Ok(())
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Durability {
    Synced,
    /// For a command that must not seem to fail once its entry is finished, because running it again would do more.
    Unsynced,
}

fn finish(entry: &[(PathBuf, u64); 2], durability: Durability) -> Result<(), Failed> {
    let [[from, to], _] = twice(DAMAGED.0, |side| {
        let (folder, number) = &entry[side];
        let marks = [Mark::Unfinished, Mark::Finished];
        Ok::<_, Failed>(marks.map(|mark| entry_path(folder, *number, mark)))
    })?;
    match std::fs::rename(from, &to) {
        // The lock has ended with the state's rename, so the next command may have been faster.
        Err(error) if error.kind() == ErrorKind::NotFound && to.exists() => Ok(()),
        Err(error) => Err(Failed::write(to.display(), &error)),
        Ok(()) if durability == Durability::Synced => sync_folder_of(&to),
        Ok(()) => Ok(()),
    }
}

/// Finishes the entry of a command that was killed after its commit.
pub(crate) fn finish_interrupted(histories: &[History; 2]) -> Result<(), Failed> {
    let entries = twice_with_files(DAMAGED.0, |side| {
        let history = &histories[side];
        let entry = history
            .interrupted()
            .filter(|_| history.places.scratch().is_none());
        Ok(entry.map(|entry| (history.folder.clone(), entry.number)))
    })?;
    match entries {
        [Some(first), Some(second)] => finish(&[first, second], Durability::Synced),
        _ => Ok(()),
    }
}
