//! Gives a trace to one process or several, and writes what they send.
//!
//! A runtime error or a refused input is reported and the run goes on; a trap ends it. A program with
//! `on start` is started first, unless the trace does it. Timer orders are not outputs: they wait until the trace,
//! or the time, fires their timer.

mod flip;
mod inspect;
mod settings;
mod side;
mod snapshot;
mod world;

pub use flip::find_process;
pub(crate) use inspect::{Question, Selector};
pub(crate) use pasc_job::{code_check, printer, prompt, stats, timeline};
pub(crate) use printer::{Format, Printing};
pub(crate) use settings::{Job, Plan};
pub use settings::{OutputForm, Settings, StateForm, StatsForm};
pub(crate) use snapshot::{Snapshots, Transcript};
pub(crate) use world::confirm_success;

use crate::process::{Process, Subject, resume};
use pasc_compare::{Builds, Comparison, Effort, Verdict};
use pasc_console::exit::{Code, Failed};
use pasc_console::interrupt::Deferred;
use pasc_console::output::Standard;
use pasc_console::review::Review;
use pasc_host::config::ModeName;
use pasc_host::guard::{Damaged, twice};
use pasc_traces::intake::{self, Opener};
use pasc_vm::extension::observer;
use pasc_vm::record::stream::Image;
use side::Side;
use snapshot::Snapshot;
use std::path::Path;
use std::rc::Rc;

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
    let plan = |()| {
        let mut job = Job {
            files: vec![trace.to_owned()],
            ..Job::default()
        };
        if settings.output == OutputForm::Frames {
            job.printing.format = Format::Frames;
        }
        let copy = |subject: &Subject| Subject {
            name: subject.name.clone(),
            program: subject.program.clone(),
            options: subject.options.clone(),
        };
        Plan {
            subjects: subjects.iter().map(copy).collect(),
            settings: settings.clone(),
            job,
            resumed_at: None,
        }
    };
    let snapshots = Snapshots {
        review: &Review::new(false, false),
        options: Vec::new(),
        command: None,
        transcript: None,
    };
    run_from(
        None,
        &[(); 2].map(plan),
        (builds, Effort::Unbounded),
        &snapshots,
    )
}

/// Like [`run_compared`], with a plan for each side. The first process can continue from a saved state.
pub(crate) fn run_from(
    state: Option<Image>,
    plans: &[Plan; 2],
    (builds, effort): (&[Builds], Effort),
    snapshots: &Snapshots,
) -> Result<Code, Failed> {
    let [plan, _] = plans;
    let out = prompt::Shared::new(Standard::unlocked().into());
    let sides = open_sides(plans, &out)?;
    let mut comparisons = Vec::new();
    for (subject, builds) in plan.subjects.iter().zip(builds) {
        let mut comparison = Comparison::new(*builds, &subject.options);
        if let Verdict::Differs(report) = comparison.initial_values() {
            let text = format!("{}: {report}", subject.name);
            return Err(Failed::new(Code::Found, text));
        }
        comparisons.push(comparison);
    }
    let machines = start_machines(plan, state);
    // The lanes have verified their copies of the first plan's programs and options.
    for (first, second) in plan.subjects.iter().zip(&plans[1].subjects) {
        if first.program != second.program
            || first.options.clone().sealed().digest != second.options.clone().sealed().digest
            || first.options.digest != second.options.digest
        {
            return Err(Damaged("the program or one of its options").into());
        }
    }
    let machines = machines?;
    let snapshot = plan
        .settings
        .expect
        .map(|path| Snapshot::open(path, plan.processes(), snapshots));
    let mut world = world::World::new(
        sides,
        machines,
        (comparisons, effort),
        out,
        snapshot.transpose()?,
    );
    let _deferred = plan.job.defers_interrupt.then(Deferred::begin);
    let ended = world.feed();
    Ok(world.finish(ended, snapshots.review.project_command.is_none()))
}

fn open_sides<'a>(plans: &'a [Plan; 2], out: &prompt::Shared) -> Result<Vec<Side<'a>>, Failed> {
    let out = out.clone();
    let open: Opener = Rc::new(move |path| prompt::open(path, &out));
    if plans[0].settings.mode == ModeName::Plain {
        return Ok(vec![Side::open(&plans[0], open)?]);
    }
    let open = intake::shared(open);
    let mut sides = Vec::new();
    twice("an input", |side| {
        Side::open(&plans[side], open.clone()).map(|opened| sides.push(opened))
    })?;
    Ok(sides)
}

fn start_machines<'a>(
    plan: &'a Plan,
    mut state: Option<Image>,
) -> Result<Vec<Box<dyn Process<'a> + 'a>>, Failed> {
    let mode = plan.settings.mode;
    let start = |subject: &'a Subject| {
        let mut machine = match state.take() {
            Some(state) => resume(mode, subject.whose(), &subject.options, state)
                .map_err(|why| Failed::file(&subject.name, why))?,
            // A failure counts only if it happens again.
            None => subject.start(mode).map_err(|failed| {
                match observer::collect(|| subject.start(mode)).0 {
                    Ok(_) => Damaged("the start of a process").into(),
                    Err(_) => failed,
                }
            })?,
        };
        if plan.settings.repairs {
            machine.enable_repair();
        }
        Ok(machine)
    };
    plan.subjects.iter().map(start).collect()
}
