//! Repeats the runs of a history, one after the other, on a state in memory.

use crate::books::history::{DAMAGED, History, Run, Timeline, VERSION};
use crate::books::resume;
use crate::books::state::format::Flaw;
use crate::books::state::saved::Saved;
use crate::describe::job::numbered;
use crate::describe::options::mode::ModeName;
use crate::describe::plan::{Delivery, Plan};
use crate::read::as_seen;
use crate::run::{Outcome, repeat};
use pasc_console::exit::{Code, Failed, twice_with_files};
use pasc_console::progress::Shared;
use pasc_console::report::record;
use pasc_host::sides::twice;
use pasc_vm::Program;
use std::ops::Range;

pub(super) struct Replayer<'h> {
    histories: &'h [History; 2],
    /// The state after the last run so far.
    pub(super) saved: Saved,
    /// For each side: the last program, after its SHA-256.
    programs: [Option<(String, Program)>; 2],
    progress: Shared,
}

pub(super) struct Replayed {
    pub(super) outcome: Outcome,
    pub(super) plans: [Plan; 2],
    /// Its warnings and notes.
    pub(super) said: String,
}

/// Each side's copy of a run.
pub(super) fn run_at(timelines: &[Timeline; 2], index: usize) -> Result<[&Run; 2], Failed> {
    let [first, second] = timelines
        .each_ref()
        .map(|timeline| timeline.runs.get(index));
    Ok([first.ok_or(DAMAGED)?, second.ok_or(DAMAGED)?])
}

/// Fails if one of these copies is damaged or missing. `runs` help to say what it is a copy of.
pub(super) fn check_copies<'c>(
    history: &History,
    copies: impl IntoIterator<Item = &'c String>,
    runs: &[Run],
) -> Result<(), Failed> {
    for sha256 in copies
        .into_iter()
        .filter(|it| !history.copies.is_pending(it))
    {
        let Some(flaw) = history.copies.flaw(sha256)? else {
            continue;
        };
        let mut files = runs.iter().flat_map(Run::all_files);
        let file = files.find(|file| file.version.sha256 == *sha256);
        let mut text = match file {
            Some(file) => format!(
                "this copy of {0} is {flaw}\n   = restore it from a backup; or if you still have {0}, put it in its place, and use {1}",
                file.file,
                history.places.history_command("rebuild")
            ),
            None => format!("this copy is {flaw}\n   = restore it from a backup"),
        };
        let runs = history
            .last
            .as_ref()
            .map_or(0, |entry| entry.keeps_runs + entry.runs.len() as u64);
        let forget = history
            .places
            .history_command(&format!("forget {}", runs + 1));
        text += &format!("\n   = if the state is sound, {forget} gives up all kept runs");
        return Err(Failed::file(history.copies.path(sha256).display(), text));
    }
    Ok(())
}

impl<'h> Replayer<'h> {
    /// `starts` are each side's SHA-256 of the first state, unless that is empty.
    pub(super) fn new(
        histories: &'h [History; 2],
        starts: [Option<&String>; 2],
    ) -> Result<Replayer<'h>, Failed> {
        let saved = match starts {
            [None, None] => Saved::default(),
            [Some(first), Some(second)] => {
                let path = histories[0].copies.path(first);
                let refuse = |flaw| match flaw {
                    Flaw::Unreadable(error) => Failed::read(path.display(), &error),
                    _ => Failed::file(path.display(), "this is a copy of a damaged state"),
                };
                let read = Saved::read(
                    |side| histories[side].copies.open([first, second][side]),
                    refuse,
                );
                read.or_else(|failed| check_copies(&histories[0], [first], &[]).and(Err(failed)))?
            }
            _ => return Err(DAMAGED.into()),
        };
        Ok(Replayer {
            histories,
            saved,
            programs: [None, None],
            progress: Shared::new(),
        })
    }

    pub(super) fn at_start(
        histories: &'h [History; 2],
        timelines: &[Timeline; 2],
    ) -> Result<Replayer<'h>, Failed> {
        Replayer::new(
            histories,
            timelines.each_ref().map(|it| it.start.state.as_ref()),
        )
    }

    /// Each side's copy of a run's program.
    pub(super) fn programs(&mut self, runs: [&Run; 2]) -> Result<[&Program; 2], Failed> {
        twice_with_files(DAMAGED.0, |side| {
            let sha256 = &runs[side].program_sha256;
            if self.programs[side]
                .as_ref()
                .is_none_or(|(last, _)| last != sha256)
            {
                self.programs[side] =
                    Some((sha256.clone(), self.histories[side].copies.program(sha256)?));
            }
            Ok(())
        })?;
        match &self.programs {
            [Some((_, first)), Some((_, second))] => Ok([first, second]),
            _ => Err(DAMAGED.into()),
        }
    }

    /// The plans for a run from the present state. With `program`, they have that instead of the run's own.
    pub(super) fn plans(
        &mut self,
        runs: [&Run; 2],
        program: Option<&Program>,
        is_changed: bool,
    ) -> Result<[Plan; 2], Failed> {
        self.programs(runs)?;
        let mut plans = Vec::new();
        twice_with_files(DAMAGED.0, |side| {
            let history = &self.histories[side];
            let mut run = runs[side].clone();
            let old = (
                self.saved.headers[side].clone(),
                self.saved.entries[side].clone(),
            );
            let own = self.programs[side].as_ref().map(|(_, program)| program);
            let program = program
                .or(own)
                .filter(|_| old.0.runs + 1 == run.number)
                .ok_or(DAMAGED)?;
            let job = run.job(&history.places)?;
            let mut plan = Plan::new(
                &job,
                std::slice::from_ref(program),
                ModeName::Hardened,
                run.hash_key,
            )?;
            plan.delivery = Delivery::Keep;
            for (result, output) in run.results.iter_mut().zip(&job.outputs) {
                let file = numbered(&output.file, run.number);
                result.file = as_seen(history.places.folder(), &file)
                    .display()
                    .to_string();
            }
            run.pasc = VERSION.to_owned();
            resume::replay(&mut plan, run, old, &history.copies, is_changed)?;
            plans.push(plan);
            Ok(())
        })?;
        Ok(plans.try_into().map_err(|_| DAMAGED)?)
    }

    pub(super) fn run(&mut self, plans: [Plan; 2]) -> Result<Replayed, Failed> {
        let number = self.saved.headers[0].runs + 1;
        self.progress.show(|_| format!("replaying run {number}"));
        let (ended, said) = record(false, || repeat(&plans, self.saved.image.take()));
        let (saved, outcome) = ended?;
        self.saved = saved;
        Ok(Replayed {
            outcome,
            plans,
            said,
        })
    }

    /// Repeats a run as it was, and fails unless it has the same outcome.
    pub(super) fn reproduce(&mut self, runs: [&Run; 2]) -> Result<Replayed, Failed> {
        let replayed = self
            .plans(runs, None, false)
            .and_then(|plans| self.run(plans));
        let problem = match replayed {
            Ok(replayed) => {
                let compare = |side: usize| {
                    Ok::<_, Failed>(difference(runs[side], &replayed.outcome.runs[side]))
                };
                match twice(DAMAGED.0, compare)? {
                    [Some(difference), _] => difference,
                    _ => return Ok(replayed),
                }
            }
            Err(failed) if failed.code == Code::Trap => return Err(failed),
            Err(failed) => {
                self.check_copies(runs[0])?;
                format!("it fails now: {}", failed.text.plain())
            }
        };
        let Run { number, pasc, .. } = runs[0];
        let recount = self.histories[0].places.command("run --recount=all");
        Err(Failed::new(
            Code::Found,
            format!(
                "run {number} does not reproduce: {problem}\n   \
             = pasc {pasc} has recorded it, and this is pasc {VERSION}; use that version, or count all runs again with {recount}"
            ),
        ))
    }

    pub(super) fn check_copies(&self, run: &Run) -> Result<(), Failed> {
        check_copies(&self.histories[0], run.copies(), std::slice::from_ref(run))
    }

    /// Reproduces the runs with these indices. Returns the last, if there is one.
    pub(super) fn reproduce_all(
        &mut self,
        timelines: &[Timeline; 2],
        indices: Range<usize>,
    ) -> Result<Option<Replayed>, Failed> {
        let mut last = None;
        for index in indices.clone() {
            drop(last);
            last = Some(self.reproduce(run_at(timelines, index)?)?);
        }
        if self.saved.headers[1].runs != timelines[1].start.runs + indices.end as u64 {
            return Err(DAMAGED.into());
        }
        Ok(last)
    }
}

/// Another version of pasc may print the same messages in another way.
fn difference(recorded: &Run, replayed: &Run) -> Option<String> {
    if recorded.messages_sha256 != replayed.messages_sha256 {
        return Some("it sends other messages".to_owned());
    }
    if recorded.variables_sha256 != replayed.variables_sha256 {
        return Some("it leaves other variables".to_owned());
    }
    let mut results = recorded.results.iter().zip(&replayed.results);
    let (other, _) = results.find(|(old, new)| {
        old.sha256 != new.sha256 && recorded.pasc == replayed.pasc && !old.is_workbook()
    })?;
    Some(format!("it writes another {}", other.file))
}
