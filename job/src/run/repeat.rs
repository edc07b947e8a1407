//! Runs the plans of a replay. Nothing leaves it but its outcome.

use super::{Role, Watcher, agreed, start};
use crate::books::history::Run;
use crate::books::state::saved::Saved;
use crate::describe::plan::Plan;
use crate::run::machine::Process;
use crate::schedule::Schedule;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::clear_progress;
use pasc_host::guard::Damaged;
use pasc_vm::extension::observer;
use pasc_vm::process::{Failure, Handled};
use pasc_vm::record::stream::Image;

/// Each array has one item for each side.
pub(crate) struct Outcome {
    pub(crate) runs: [Run; 2],
    /// The bytes of each result, and of stdout.
    pub(crate) results: [Vec<Vec<u8>>; 2],
    pub(crate) stdout: [Vec<u8>; 2],
}

/// Also returns the state after the run.
pub(crate) fn repeat(plans: &[Plan; 2], image: Option<Image>) -> Result<(Saved, Outcome), Failed> {
    let drafts = plans[0].results.iter().map(|_| None).collect();
    let mut world = start::open(plans, image.into(), drafts)?;
    let (fed, _) = observer::collect(|| world.feed(&mut Unwatched));
    clear_progress();
    fed?;
    agreed(&mut world.sides, "the end of the run", |side| {
        side.require_completion()?;
        side.results
            .iter_mut()
            .chain([&mut side.stdout])
            .for_each(|it| it.close(Code::Done));
        Ok(())
    })?;
    (0..world.drafts.len()).try_for_each(|index| world.pack(index, true))?;
    world.show_notes(Code::Done);
    let (saved, runs) = world.conclude()?;
    let [first, second] = &mut world.sides[..] else {
        return Err(Damaged("the end of the run").into());
    };
    let stdout = [&mut *first, &mut *second].map(|side| std::mem::take(&mut side.stdout.printed));
    let results = [first, second].map(|side| side.results.drain(..).map(|it| it.printed).collect());
    Ok((
        saved,
        Outcome {
            runs,
            results,
            stdout,
        },
    ))
}

struct Unwatched;

impl<'a> Watcher<'a> for Unwatched {
    fn role(&self) -> Role {
        Role::default()
    }

    fn run<'m>(
        &mut self,
        schedule: &Schedule,
        machine: &'m mut Process<'a>,
    ) -> Result<Handled<'m>, Failure> {
        machine.run(&schedule.input.record)
    }
}
