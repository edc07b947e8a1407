//! Looks into kept runs without changing the books: it answers questions about them, and writes out their files.

use super::Books;
use super::replayer::{Replayer, run_at};
use crate::books::history::{DAMAGED, Run, Timeline};
use crate::books::resume::Start;
use crate::describe::plan::{Delivery, Plan};
use crate::run::apply;
use crate::run::effects::{Effect, NewFile};
use pasc_console::draft::Destination;
use pasc_console::duties::Duty;
use pasc_console::exit::{Failed, twice_with_files};
use pasc_vm::Program;
use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

/// `--explain` or `--changes`, for the runs of a history.
pub trait Question {
    fn is_about(&self, run: &Run) -> bool;

    /// The build of a run's program that can answer it, if any can.
    fn build(&mut self, run: &Run, program: &Program) -> Result<Option<Program>, Failed>;

    fn ask(&mut self, run: &Run, plans: &[Plan; 2], start: Start) -> Result<(), Failed>;
}

/// The runs in between are repeated with their own builds, so each answer starts from the true state.
pub fn ask(
    books: &Books,
    timelines: &[Timeline; 2],
    question: &mut dyn Question,
) -> Result<(), Failed> {
    let end = timelines[0]
        .runs
        .iter()
        .rposition(|run| question.is_about(run))
        .map_or(0, |last| last + 1);
    books.require_copies(&timelines[0])?;
    let mut replayer = Replayer::at_start(&books.histories, timelines)?;
    for index in 0..end {
        let runs = run_at(timelines, index)?;
        if question.is_about(runs[0]) {
            replayer.check_copies(runs[0])?;
            if let Some(program) = question.build(runs[0], replayer.programs(runs)?[0])? {
                let mut plans = replayer.plans(runs, Some(&program), false)?;
                for plan in &mut plans {
                    plan.delivery = Delivery::Withhold;
                    plan.policy.allow_all_that_read();
                }
                question.ask(runs[0], &plans, replayer.saved.copy_of_image().into())?;
            }
        }
        replayer.reproduce(runs)?;
    }
    Ok(())
}

/// Writes the results, the inputs and the program of a run into a folder, and returns their paths. It replaces no file.
pub fn export(
    books: &Books,
    timelines: &[Timeline; 2],
    index: usize,
    folders: [&Path; 2],
) -> Result<Vec<PathBuf>, Failed> {
    books.require_copies(&timelines[0])?;
    let mut replayer = Replayer::at_start(&books.histories, timelines)?;
    let outcome = replayer
        .reproduce_all(timelines, 0..index + 1)?
        .ok_or(DAMAGED)?
        .outcome;
    let histories = &books.histories;
    let files = twice_with_files(DAMAGED.0, |side| {
        let (run, copies) = (&outcome.runs[side], &histories[side].copies);
        let results = run.results.iter().zip(&outcome.results[side]);
        let mut files =
            Vec::from_iter(results.map(|(result, bytes)| (inside(&result.file), bytes.clone())));
        if !outcome.stdout[side].is_empty() {
            files.push(("stdout".into(), outcome.stdout[side].clone()));
        }
        for input in &run.inputs {
            for (number, file) in (1..).zip(&input.files) {
                let name = match file.file.strip_suffix(".gz").unwrap_or(&file.file) {
                    "-" => format!("stdin-{number}"),
                    name => name.to_owned(),
                };
                let bytes = copies.read(&file.version.sha256)?;
                let mut path = Path::new("inputs").join(inside(&name));
                if files.iter().any(|it| it.0 == path && it.1 != bytes) {
                    path = Path::new("inputs")
                        .join(inside(&input.name))
                        .join(inside(&name));
                }
                files.push((path, bytes));
            }
        }
        files.push(("program.pascb".into(), copies.read(&run.program_sha256)?));
        files
            .iter_mut()
            .for_each(|(path, _)| *path = folders[side].join(&*path));
        Ok(files)
    })?;
    apply(Vec::new(), |side| {
        let state = &histories[side].places.state;
        let mut effects = Vec::new();
        let mut drafted = BTreeMap::new();
        for (path, bytes) in &files[side] {
            let is_same = match drafted.insert(path, bytes) {
                Some(earlier) => earlier == bytes,
                None if path.symlink_metadata().is_ok() => {
                    std::fs::read(path).is_ok_and(|old| old == *bytes)
                }
                None => {
                    let destination = Destination::private_like(path, state);
                    effects.extend(NewFile::new(destination, bytes.as_slice()).effects());
                    true
                }
            };
            if !is_same {
                return Err(Failed::file(
                    path.display(),
                    "this file exists with other content; choose an empty folder",
                ));
            }
        }
        effects.push(Effect::TickOff(Duty::History));
        Ok(effects)
    })?;
    let [first, _] = files;
    Ok(first.into_iter().map(|(path, _)| path).collect())
}

/// A name without the parts that would lead out of a folder.
fn inside(name: &str) -> PathBuf {
    let parts = Path::new(name).components();
    parts
        .filter(|part| matches!(part, Component::Normal(_)))
        .collect()
}
