//! Gives a trace to one process or several, and writes what they send.
//!
//! A runtime error or a refused input is reported and the run goes on; a trap stops its process. A program with
//! `on start` is started first, unless the trace does it. Timer orders are not outputs: they wait until the trace,
//! or the time, fires their timer.

mod flip;
mod printer;
mod prompt;
mod settings;
mod sink;
mod snapshot;
mod stats;
mod timeline;
mod world;

pub use flip::find_process;
pub(crate) use printer::{Format, Printing};
pub(crate) use settings::Job;
pub use settings::{OutputForm, Settings, StateForm, StatsForm};
#[doc(hidden)]
pub use snapshot::Snapshots;

use crate::process::{Subject, resume};
use pasc_compare::{Builds, Comparison, Verdict};
use pasc_console::exit::{Code, Failed};
use pasc_console::interrupt::Deferred;
use pasc_console::output::Standard;
use pasc_console::review::Review;
use pasc_traces::{Files, Reader, Whose};
use pasc_vm::record::contents::Contents;
use std::path::Path;

/// Runs the processes to the end of the trace, and reports everything that goes wrong on the way.
pub fn run(subjects: &[Subject], trace: &Path, settings: &Settings) -> Result<Code, Failed> {
    run_compared(subjects, &[], trace, settings)
}

/// Like [`run`], but stops at the first input on which the builds of a process differ. `builds` has those of each subject,
/// or is empty.
#[doc(hidden)]
pub fn run_compared(
    subjects: &[Subject],
    builds: &[Builds],
    trace: &Path,
    settings: &Settings,
) -> Result<Code, Failed> {
    let (review, options) = (&Review::new(false, false), Vec::new());
    let mut job = Job {
        files: vec![trace.to_owned()],
        ..Job::default()
    };
    if settings.output == OutputForm::Frames {
        job.printing.format = Format::Frames;
    }
    run_from(
        None,
        subjects,
        builds,
        &job,
        settings,
        &Snapshots { review, options },
    )
}

/// Like [`run_compared`], but the first process can continue from a saved state.
pub(crate) fn run_from(
    mut state: Option<Contents>,
    subjects: &[Subject],
    builds: &[Builds],
    job: &Job,
    settings: &Settings,
    snapshots: &Snapshots,
) -> Result<Code, Failed> {
    let resumed_at = state.as_ref().map(Contents::time);
    let all: Vec<Whose> = subjects.iter().map(Subject::whose).collect();
    let printer = printer::Printer::new(&job.printing, &all)?;
    let out = printer::Shared::new(Standard::new().into());
    let flushed = out.clone();
    let mut files = Files::new(job.files.clone(), job.reading.clone());
    files.open = Box::new(move |path| prompt::open(path, &flushed));
    let mut trace = Reader::open_files(files, all.clone())?;
    let flips = flip::Flips::read(settings.flips, &all, settings.mode)?;
    let mut comparisons = Vec::new();
    for (subject, builds) in subjects.iter().zip(builds) {
        let mut comparison = Comparison::new(*builds, &subject.options);
        if let Verdict::Differs(report) = comparison.initial_values() {
            let text = format!("{}: {report}", subject.name);
            return Err(Failed::new(Code::Found, text));
        }
        comparisons.push(comparison);
    }
    let processes = subjects.iter().map(|subject| match state.take() {
        Some(state) => resume(
            settings.mode,
            subject.whose(),
            &subject.options,
            state.into_image(),
        )
        .map_err(|why| Failed::file(&subject.name, why)),
        None => subject.start(settings.mode),
    });
    let mut processes = processes.collect::<Result<Vec<_>, _>>()?;
    if settings.repairs {
        processes.iter_mut().for_each(|it| it.enable_repair());
    }
    let sink = sink::Sink::open(out, printer, settings.expect, all, snapshots)?;
    let mut world = world::World::new(settings, job, processes, comparisons, flips, sink);
    world.timeline = timeline::Timeline::new(resumed_at);
    let _deferred = job.defers_interrupt.then(Deferred::begin);
    let ended = world.feed(&mut trace);
    let ended = ended.and_then(|()| world.check_counts(&trace));
    Ok(world.finish(ended, &trace, snapshots.review.project_command.is_none()))
}
