//! Takes the state that a run leaves out of its machine, and describes its commit.

use super::World;
use super::effects::Commit;
use crate::books::history::{Action, Run};
use crate::books::state::saved::{NewState, Saved};
use crate::describe::doubts::some_of;
use crate::describe::plan::Plan;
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
}

/// One side's commit of the state that a run has left.
pub(super) fn commit<'a>(
    plan: &'a Plan,
    run: &Run,
    state: NewState<'a>,
) -> Result<Commit<'a>, Failed> {
    let history = plan.state.as_ref().and_then(|state| state.history.as_ref());
    let history = history.ok_or(DAMAGED)?;
    let mut entry = history.next_entry(Action::Run, summary(run), &run.time, run.number - 1);
    entry.runs = vec![run.clone()];
    entry.missing = None;
    history.commit(&entry, state)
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
