//! Saves the state of a job, and keeps the one before it.
//!
//! The first side writes, from the first copy of the state. What is read back must have the second side's header, and the checksum of the
//! second copy.

use super::{World, agreed};
use crate::job::previous;
use crate::machine::ended;
use crate::state::format::{self, CountedFile, Flaw, Header};
use crate::state::{self, Carried};
use pasc_console::draft::Draft;
use pasc_console::exit::Failed;
use pasc_host::guard::Damaged;
use std::fs::File;
use std::io::{self, BufReader};

const BUFFER_BYTES: usize = 1 << 20;
const DAMAGED: Damaged = Damaged("the new state");

impl<'a> World<'a> {
    /// What the first and the last side know of the state. In `plain` mode, they are the same side.
    fn carried(&self) -> Result<[&'a Carried; 2], Failed> {
        let [first, last] = self
            .schedules()
            .map(|schedule| schedule.plan.state.as_ref());
        Ok([first.ok_or(DAMAGED)?, last.ok_or(DAMAGED)?])
    }

    /// Writes the drafts of the new state and of its predecessor, and verifies them.
    pub(super) fn draft_state(&mut self) -> Result<(), Failed> {
        let mut headers = Vec::new();
        agreed(&mut self.sides, DAMAGED.0, |side| {
            let header = side.schedule.header()?;
            headers.push(header.clone());
            Ok(header)
        })?;
        let entries = &self.sides[0].schedule.feed.ledger().entries;
        let draft = self.state_draft.as_mut().ok_or(DAMAGED)?;
        let snapshot = self.machines[0].vm.snapshot_parts();
        let snapshot = snapshot.map_err(|failure| ended("the final state", &failure))?;
        for header in &mut headers {
            header.checksum = snapshot.2.checksum;
        }
        format::write(draft, &headers[0], entries, snapshot)
            .map_err(|error| draft.failed(&error))?;
        seal(draft, &headers[headers.len() - 1])?;
        if self.carried()?[0].places.starts_empty {
            return Ok(());
        }
        self.draft_previous([&headers[0], &headers[headers.len() - 1]])
    }

    /// Copies the old state. Its header learns of this run's files, so that none is forgotten if somebody goes back to it.
    fn draft_previous(&mut self, new: [&Header; 2]) -> Result<(), Failed> {
        let carried = self.carried()?;
        let [written, expected] = [0, 1].map(|side| Header {
            later_files: new[side]
                .files
                .iter()
                .skip(carried[side].old.files.len())
                .map(|file| CountedFile {
                    learned: None,
                    ..file.clone()
                })
                .collect(),
            ..carried[side].old.clone()
        });
        let old = &carried[0].places.old;
        let source = File::open(old).map_err(|error| Failed::read(old.display(), &error))?;
        let mut source = BufReader::with_capacity(BUFFER_BYTES, source);
        if format::read_header(&mut source).ok().as_ref() != Some(&carried[1].old) {
            return Err(state::replaced(old));
        }
        let paths = carried.map(|carried| previous(&carried.places.new));
        let draft = self
            .previous_draft
            .insert(Draft::create(paths.each_ref().map(|path| &**path), true)?);
        draft.model = Some(old.clone());
        let copied =
            format::write_header(draft, &written).and_then(|()| io::copy(&mut source, draft));
        copied.map_err(|error| draft.failed(&error))?;
        seal(draft, &expected)
    }

    /// The last step of a run.
    pub(super) fn install_state(&self) -> Result<(), Failed> {
        if let Some(previous) = &self.previous_draft {
            previous.install()?;
        }
        // A flipped bit can skip any step that led here, and a rerun would not make up for it.
        self.confirm_results()?;
        let is_kept = self
            .previous_draft
            .as_ref()
            .map(Draft::is_installed)
            .transpose()?;
        if is_kept != Some(true) && !self.carried()?[1].places.starts_empty {
            return Err(DAMAGED.into());
        }
        self.state_draft.as_ref().ok_or(DAMAGED)?.install()
    }

    /// Asks the file system whether the state is in place, if any side has meant to save it.
    pub(super) fn confirm_state(&self) -> Result<(), Failed> {
        let is_wanted = self
            .sides
            .iter()
            .any(|side| side.schedule.plan.saves_state());
        match &self.state_draft {
            Some(draft) if draft.is_installed()? => Ok(()),
            _ if is_wanted => Err(DAMAGED.into()),
            _ => Ok(()),
        }
    }
}

fn seal(draft: &mut Draft, expected: &Header) -> Result<(), Failed> {
    let found = draft.read_back(|file| match format::verify(file) {
        Err(Flaw::Unreadable(error)) => Err(error),
        found => Ok(found.ok()),
    })?;
    if found.as_ref() != Some(expected) {
        return Err(DAMAGED.into());
    }
    Ok(())
}
