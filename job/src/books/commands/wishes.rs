//! What the user asks of a recount, and how that changes the program and the settings of a run.

use super::corrections::Corrector;
use crate::books::history::copies::Origin;
use crate::books::history::{Run, RunResult, settings};
use crate::books::resume::own_name;
use crate::describe::job::Job;
use crate::describe::options::settings::Settings;
use crate::describe::options::{JobArgs, words};
use crate::read::as_seen;
use clap::ValueEnum;
use pasc_console::exit::Failed;
use std::ops::RangeInclusive;
use std::path::Path;

/// Which runs a recount repeats, and with which program.
#[derive(Clone, Copy, PartialEq, ValueEnum)]
pub enum Extent {
    /// From the first corrected run on, each with its own program
    Corrected,
    /// All runs, with today's program
    All,
    /// The same from the start of a history that does not have run 1
    Kept,
}

#[derive(Clone, PartialEq)]
pub struct Wishes {
    pub extent: Extent,
    /// The runs that get the files and the parameters of the command line.
    pub runs: Option<RangeInclusive<u64>>,
    pub uses_todays_settings: bool,
    /// Those of the command line.
    pub options: JobArgs,
    pub is_dry: bool,
    /// Whether a result may replace a file that holds something else.
    pub replaces: bool,
}

fn edit(run: &mut Run, change: impl FnOnce(&mut JobArgs)) -> Result<(), Failed> {
    let mut args = settings(&run.settings)?;
    change(&mut args);
    run.settings = words::of(&args);
    Ok(())
}

/// Gives a run the results of today's job, and its way of printing.
fn use_todays_results(run: &mut Run, job: &Job) -> Result<(), Failed> {
    run.results = job
        .outputs
        .iter()
        .map(|output| RunResult::of(output, job, run.number))
        .collect();
    edit(run, |args| {
        args.output = job.args.output;
        args.print.clone_from(&job.args.print);
        args.recorded.only.clone_from(&job.args.recorded.only);
    })
}

impl Corrector<'_> {
    pub(super) fn correct_params(&mut self, index: usize, wishes: &Wishes) -> Result<(), Failed> {
        let given = &wishes.options.recorded.program.param;
        if given.is_empty() {
            return Ok(());
        }
        let mut run = self.runs[index].clone();
        let mut is_changed = false;
        edit(&mut run, |args| {
            let own = &mut args.recorded.program.param;
            is_changed = given.iter().any(|param| !own.contains(param));
            own.retain(|(name, _)| {
                given
                    .iter()
                    .all(|(other, _)| own_name(other) != own_name(name))
            });
            own.extend_from_slice(given);
        })?;
        run.passed_params
            .extend(self.job.passed_params.iter().cloned());
        if is_changed {
            self.runs[index] = run;
        }
        Ok(())
    }

    /// Each run keeps the parameters that it had, and gets today's values of new ones.
    pub(super) fn use_todays_program(&mut self, wishes: &Wishes) -> Result<(), Failed> {
        let subject = &self.plan.subjects[0];
        let sha256 = self
            .copies
            .add(Origin::program(&subject.name, &subject.program)?)?
            .sha256;
        let today = Run::of(self.job, 0);
        let is_declared = |name: &str| {
            subject
                .program
                .params
                .iter()
                .any(|it| it.name == own_name(name))
        };
        for (name, _) in &wishes.options.recorded.program.param {
            if wishes.runs.is_none()
                && self
                    .runs
                    .iter()
                    .all(|run| run.params.contains_key(own_name(name)))
            {
                return Err(Failed::usage(format!(
                    "each run keeps its own value of `{name}`; leave out `--param`, or name the runs that are to get it with `--in-run`"
                )));
            }
        }
        let last = self.timeline.last();
        for run in &mut self.runs {
            let has = |name: &String| run.inputs.iter().any(|own| own.name == *name);
            if let Some(table) = today
                .inputs
                .iter()
                .find(|input| input.is_table() && !has(&input.name))
            {
                let (number, name) = (run.number, &table.name);
                return Err(Failed::usage(format!(
                    "run {number} has no table `{name}`; give the runs one with `--in-run {number}-{last} --input {name}=FILE`"
                )));
            }
            run.program.clone_from(&today.program);
            run.program_sha256.clone_from(&sha256);
            let known = std::mem::take(&mut run.params);
            edit(run, |args| {
                let own = &mut args.recorded.program.param;
                own.retain(|(name, _)| is_declared(name));
                let is_new = |(name, _): &&(String, String)| {
                    !known.contains_key(own_name(name))
                        && own.iter().all(|(other, _)| other != name)
                };
                let new = Vec::from_iter(
                    self.job
                        .args
                        .recorded
                        .program
                        .param
                        .iter()
                        .filter(is_new)
                        .cloned(),
                );
                own.extend(new);
            })?;
            use_todays_results(run, self.job)?;
        }
        Ok(())
    }

    /// The run keeps its files, its parameters, and what it has allowed.
    pub(super) fn use_todays_settings(&mut self, index: usize) -> Result<(), Failed> {
        let today = Run::of(self.job, 0);
        let run = &mut self.runs[index];
        for input in &mut run.inputs {
            if let Some(same) = today.inputs.iter().find(|it| it.name == input.name) {
                input
                    .settings
                    .retain(|word| words::name_of(word) == "count");
                input.settings.splice(..0, same.settings.iter().cloned());
            }
        }
        let place = |name: &String| today.inputs.iter().position(|it| it.name == *name);
        if run.inputs.iter().all(|input| place(&input.name).is_some()) {
            run.inputs.sort_by_key(|input| place(&input.name));
        }
        let mut new: JobArgs = settings(&today.settings)?;
        edit(run, |args| {
            new.recorded.program.param = std::mem::take(&mut args.recorded.program.param);
            new.recorded.doubts = args.recorded.doubts.clone().under(&new.recorded.doubts);
            *args = new;
        })?;
        use_todays_results(run, self.job)
    }

    /// A recount writes the results of the last run, so they go where the job file now has them.
    pub(super) fn use_todays_result_names(&mut self) {
        let Some(run) = self.runs.last_mut() else {
            return;
        };
        for output in &self.job.outputs {
            let today = RunResult::of(output, self.job, run.number);
            let own = run
                .results
                .iter_mut()
                .find(|it| it.message == today.message);
            if let Some(own) =
                own.filter(|it| it.declared != today.declared && !today.is_numbered())
            {
                *own = today;
            }
        }
    }

    /// Applies `--allow`, `--limit` and `--count` to a run that is counted again.
    pub(super) fn add_options(&mut self, index: usize, wishes: &Wishes) -> Result<(), Failed> {
        let (folder, given) = (self.job.folder(), &wishes.options.recorded);
        let mut added = JobArgs::default();
        added.recorded.doubts = given.doubts.clone();
        added
            .recorded
            .program
            .limit
            .clone_from(&given.program.limit);
        for allowance in &mut added.recorded.doubts.allow {
            *allowance = allowance.for_replay(folder, self.job.files());
        }
        edit(&mut self.runs[index], |args| {
            *args = args.clone().under(&added)
        })?;
        let is_named = wishes
            .runs
            .as_ref()
            .is_some_and(|runs| runs.contains(&self.runs[index].number));
        for name in &given.files.count {
            let path = as_seen(folder, Path::new(name));
            // If several runs have a file of this name, only `--in-run` can say which is meant.
            let readers = self
                .runs
                .iter()
                .filter(|run| run.all_files().any(|file| file.path() == path));
            if !is_named && readers.count() > 1 {
                continue;
            }
            for input in &mut self.runs[index].inputs {
                if input.files.iter().any(|file| file.path() == path) {
                    input.settings.push(format!("--count={}", path.display()));
                }
            }
        }
        Ok(())
    }
}
