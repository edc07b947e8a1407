//! Checks that a state and a history belong together, so that neither an old copy nor an empty state passes for the books.

use super::copies::Origin;
use super::{Action, DAMAGED, History, Start};
use crate::books::state::format::{self, Header};
use crate::books::state::places::{previous, way_back};
use pasc_console::exit::Failed;
use std::fs::File;
use std::io::ErrorKind;
use std::path::Path;

fn exists(path: &Path) -> Result<bool, Failed> {
    match path.symlink_metadata() {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        found => found
            .map(|_| true)
            .map_err(|error| Failed::read(path.display(), &error)),
    }
}

pub(crate) fn header_of(path: &Path) -> Option<Header> {
    format::read_header(&mut File::open(path).ok()?).ok()
}

impl History {
    fn refused<T>(&self, problem: impl std::fmt::Display) -> Result<T, Failed> {
        Err(Failed::file(self.places.old.display(), problem))
    }

    /// Returns false if there is no state, and the user has asked for an empty one.
    pub(crate) fn find_state(&self) -> Result<bool, Failed> {
        let places = &self.places;
        let (path, folder) = (&places.old, self.folder.display());
        if exists(path)? {
            if places.starts_empty && header_of(path).is_none_or(|header| header.runs > 0) {
                let recount = places.command("run --recount=all");
                return self.refused(format!(
                    "the state exists, so leave out `--new-state`\n   \
                     = {recount} counts the kept files again; to start from nothing, move the state and {folder} away first"
                ));
            }
            Ok(true)
        } else if *path != places.state {
            self.refused("there is no such state")
        } else if self.finished > 0 {
            let rebuild = places.history_command("rebuild");
            self.refused(format!(
                "the state is missing, but {folder} is there\n   = {rebuild} builds the state again; to start from nothing, move that folder away"
            ))
        } else if exists(&previous(path))? {
            self.refused(format!(
                "the state is missing, but the one before it is there\n   = {}",
                way_back(path)
            ))
        } else if places.starts_empty {
            Ok(false)
        } else {
            self.refused(
                "there is no such state; if this is the job's first run, add `--new-state`",
            )
        }
    }

    /// Finds the entry that has led to a state. With `may_write`, a state that has none becomes the start of the history.
    pub(crate) fn follow(&mut self, header: &Header, may_write: bool) -> Result<(), Failed> {
        if header.job.is_empty() {
            self.start = Some(Start::default());
            let is_meant = self.places.starts_empty && !exists(&self.places.old)?;
            return if is_meant {
                Ok(())
            } else {
                Err(DAMAGED.into())
            };
        }
        self.check_job(&header.job)?;
        if self.places.old != self.places.state {
            return Ok(());
        }
        let Some(link) = &header.history else {
            return self.adopt(header, may_write);
        };
        let entry = self.read(link.entry);
        let is_linked = entry
            .as_ref()
            .is_ok_and(|entry| entry.sha256 == link.sha256);
        if self.finished == 0 && !is_linked {
            return if self.places.starts_history {
                self.adopt(header, may_write)
            } else {
                Err(self.lost())
            };
        }
        let entry = entry?;
        let folder = self.folder.display();
        if !is_linked {
            let rebuild = self.places.history_command("rebuild");
            let start = self.places.command("run --new-history");
            return self.refused(format!(
                "this state does not come from {folder}, whose entry {} is another\n   \
                 = if the history is right, move the state away, and use {rebuild}; if the state is right, move the history away, and use {start}",
                link.entry
            ));
        }
        if self.finished > link.entry {
            return self.old_copy(header);
        }
        if self.places.starts_history && entry.action != Action::Start {
            return self.refused(format!("{folder} is there, so leave out `--new-history`"));
        }
        self.last = Some(entry);
        Ok(())
    }

    pub(crate) fn check_job(&self, job: &str) -> Result<(), Failed> {
        if job == self.places.job_name() {
            return Ok(());
        }
        self.refused(format!(
            "this is the state of the job file {job}; give this job a `state` of its own, or if it is the same job, name its file {job} again"
        ))
    }

    fn lost(&self) -> Failed {
        let start = self.places.command("run --new-history");
        let problem = format!(
            "the history of {} is missing\n   = restore it from a backup, or start a new one from the state with {start}; that one cannot correct or prove the earlier runs",
            self.places.state.display()
        );
        Failed::file(self.folder.display(), problem)
    }

    fn old_copy(&self, header: &Header) -> Result<(), Failed> {
        let [rebuild, undo] = ["rebuild", "undo"].map(|it| self.places.history_command(it));
        self.refused(format!(
            "this is an old copy of the state, from after run {}; {} has later entries\n   \
             = {rebuild} brings the state up to date; after that, {undo} can take runs back",
            header.runs,
            self.folder.display()
        ))
    }

    fn adopt(&mut self, header: &Header, may_write: bool) -> Result<(), Failed> {
        if self.finished > 0 {
            let first = self.read(1)?.start.map_or(0, |start| start.runs);
            if header.runs <= first {
                return self.old_copy(header);
            }
            return self.refused(format!(
                "an earlier version of pasc has counted runs in this state that {} lacks\n   = to go on from this state, move that folder away",
                self.folder.display()
            ));
        }
        let state = self.places.state.clone();
        let previous = previous(&state);
        let runs_before = header_of(&previous)
            .filter(|it| it.job == header.job)
            .map(|it| it.runs);
        if header.history.is_none() && runs_before.is_some_and(|runs| runs > header.runs) {
            return self.refused(format!(
                "this is an old copy of the state, because the one before the last run is newer\n   = {}",
                way_back(&state)
            ));
        }
        let mut start = Start {
            runs: header.runs,
            ..Start::default()
        };
        if may_write {
            start.state = Some(self.copies.add(Origin::file(&state))?.sha256);
            if runs_before.is_some_and(|runs| runs + 1 == header.runs) {
                start.previous_state = Some(self.copies.add(Origin::file(&previous))?.sha256);
            }
        }
        self.start = Some(start);
        Ok(())
    }
}
