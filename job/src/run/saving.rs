//! Takes the state that a run leaves out of its machine, and commits it with an entry of the history.

use super::World;
use crate::books::history::{Action, Run};
use crate::books::state::commit::Durability;
use crate::books::state::saved::Saved;
use crate::describe::doubts::some_of;
use crate::run::machine::ended;
use pasc_console::exit::{Failed, twice_with_files};
use pasc_console::report::count_grouped;
use pasc_host::guard::Damaged;
use pasc_host::sides::both;
use pasc_traces::shown;
use std::path::Path;

const DAMAGED: Damaged = Damaged("the new state");

impl World<'_> {
    /// The new state, and each side's record of the run. All results must have been packed.
    pub(super) fn conclude(&mut self) -> Result<(Saved, [Run; 2]), Failed> {
        let machine = self.machines.pop().ok_or(DAMAGED)?;
        let image = machine
            .vm
            .into_image()
            .map_err(|failure| ended("the final state", &failure))?;
        // In `plain` mode, one side stands for both.
        let last = self.sides.len() - 1;
        let sides = &mut self.sides;
        let [(first, first_run), (second, second_run)] = twice_with_files(DAMAGED.0, |index| {
            let side = &mut sides[index.min(last)];
            let mut header = side.schedule.header()?;
            header.checksum = image.tail.checksum;
            let run = side.outcome(&header)?;
            Ok((header, run))
        })?;
        let mut saved = Saved {
            headers: [first, second],
            entries: both(|index| {
                let side = &mut sides[index.min(last)];
                side.schedule.feed.ledger().entries.stored()
            }),
            image: Some(image),
        };
        let mut runs = [first_run, second_run];
        for (run, digest) in runs.iter_mut().zip(saved.variables_sha256()?) {
            run.variables_sha256 = digest;
        }
        Ok((saved, runs))
    }

    /// Writes the history, and the draft of the new state.
    pub(super) fn draft_state(&mut self) -> Result<(), Failed> {
        let (mut saved, runs) = self.conclude()?;
        let [first, last] = self
            .schedules()
            .map(|schedule| schedule.plan.state.as_ref()?.history.as_ref());
        let histories = [first.ok_or(DAMAGED)?, last.ok_or(DAMAGED)?];
        let entries = [0, 1].map(|side| {
            let run = &runs[side];
            let mut entry =
                histories[side].next_entry(Action::Run, summary(run), &run.time, run.number - 1);
            entry.runs = vec![run.clone()];
            entry.missing = None;
            entry
        });
        self.commit
            .as_mut()
            .ok_or(DAMAGED)?
            .add(histories, entries, &mut saved)
    }

    /// The last step of a run.
    pub(super) fn install_state(&self) -> Result<(), Failed> {
        // A flipped bit can skip any step that led here, and a rerun would not make up for it.
        self.confirm_results()?;
        let commit = self
            .commit
            .as_ref()
            .filter(|commit| commit.has_entry())
            .ok_or(DAMAGED)?;
        commit.state.install()?;
        commit.finish(Durability::Synced)
    }

    /// Asks the file system whether the state is in place, if any side has meant to save it.
    pub(super) fn confirm_state(&self) -> Result<(), Failed> {
        let is_wanted = self
            .sides
            .iter()
            .any(|side| side.schedule.plan.saves_state());
        match &self.commit {
            Some(commit) if commit.is_finished()? => Ok(()),
            _ if is_wanted => Err(DAMAGED.into()),
            _ => Ok(()),
        }
    }
}

fn summary(run: &Run) -> String {
    let files = run.counted_files();
    let names = Vec::from_iter(
        files
            .iter()
            .map(|file| shown(Path::new(&file.file), "stdin")),
    );
    let records = count_grouped(run.records, "record");
    match some_of(&names) {
        Some(names) => format!("run {}: {records} from {names}", run.number),
        None => format!("run {}: {records}", run.number),
    }
}
