//! Opens the files of a run, and starts its machines.

use super::side::Side;
use super::{Role, Watcher, World, prompt, results};
use crate::books::resume::Start;
use crate::books::state::Carried;
use crate::describe::plan::Plan;
use crate::read::intake::Opener;
use crate::run::machine::{Process, Subject, not_started};
use pasc_console::draft::Draft;
use pasc_console::exit::{Code, Failed, twice_with_files};
use pasc_console::interrupt::Deferred;
use pasc_console::output::Standard;
use pasc_console::pause;
use pasc_console::progress::Progress;
use pasc_console::report::say;
use pasc_host::config::ModeName;
use pasc_host::guard::Damaged;
use pasc_vm::extension::observer;
use pasc_vm::process::Failure;
use pasc_vm::record::stream::Image;
use pasc_vm::recovery::{RecoverError, RecoveryError};
use pasc_vm::upgrade::WAYS_BACK;
use std::sync::Arc;
use std::time::Instant;

/// Runs a plan on each side, and reports everything that goes wrong on the way. The first process can continue from a saved state.
///
/// `watch` makes the watcher, once the inputs are open.
pub fn run<'a>(
    plans: &'a [Plan; 2],
    start: Start,
    watch: &dyn Fn() -> Result<Box<dyn Watcher<'a> + 'a>, Failed>,
) -> Result<Code, Failed> {
    let drafts = results::drafts(plans)?;
    let mut world = open(plans, start, drafts)?;
    let mut watcher = watch()?;
    world.role = watcher.role();
    let _deferred = world.role.defers_interrupt.then(Deferred::begin);
    pause::for_injector();
    let ended = world.feed(watcher.as_mut());
    pause::for_injector();
    Ok(world.finish(ended, watcher.as_mut()))
}

/// `drafts` has one place for each result.
pub(super) fn open<'a>(
    plans: &'a [Plan; 2],
    start: Start,
    drafts: Vec<Option<Draft>>,
) -> Result<World<'a>, Failed> {
    let [plan, _] = plans;
    let out = prompt::Shared::new(Standard::unlocked());
    let worded = |failed: Failed| Failed::new(failed.code, failed.text.worded(plan.policy.wording));
    let share = Arc::new(prompt::Share::of(plan.reading.files()));
    let sides = open_sides(plans, &out, &share).map_err(worded)?;
    let machines = start_machines(plan, start.image);
    // The lanes have verified their copies of the first plan's programs and options.
    for (first, second) in plan.subjects.iter().zip(&plans[1].subjects) {
        if first.program != second.program
            || first.options.clone().sealed().digest != second.options.clone().sealed().digest
            || first.options.digest != second.options.digest
        {
            return Err(Damaged("the program or one of its options").into());
        }
    }
    Ok(World {
        sides,
        machines: machines.map_err(worded)?,
        out,
        drafts,
        lock: start.lock,
        role: Role::default(),
        is_answered: false,
        was_full: false,
        is_abandoned: false,
        code: Code::Done,
        progress: Progress::of("input"),
        share,
        since: Instant::now(),
    })
}

fn open_sides<'a>(
    plans: &'a [Plan; 2],
    out: &prompt::Shared,
    share: &Arc<prompt::Share>,
) -> Result<Vec<Side<'a>>, Failed> {
    let (own_out, own_share) = (out.clone(), share.clone());
    let open: Opener = Arc::new(move |path| prompt::open(path, &own_out, &own_share));
    if plans[0].mode == ModeName::Plain {
        return Ok(vec![Side::open(&plans[0], open)?]);
    }
    let open = prompt::for_both_sides(open, out, share);
    let mut sides = Vec::new();
    twice_with_files("an input", |side| {
        Side::open(&plans[side], open[side].clone()).map(|opened| sides.push(opened))
    })?;
    Ok(sides)
}

/// The first process can continue from a saved state.
pub fn start_machines<'a>(
    plan: &'a Plan,
    mut state: Option<Image>,
) -> Result<Vec<Process<'a>>, Failed> {
    let mode = plan.mode;
    let start_empty = |subject: &'a Subject| {
        Process::start(mode, subject.whose(), &subject.options)
            .map_err(|error| not_started(&subject.name, &error))
    };
    let start = |subject: &'a Subject| {
        let mut machine = match state.take() {
            Some(state) if let Some(carried) = &plan.state => take_over(plan, carried, state)?,
            Some(state) => {
                let mut machine = Process::resume(mode, subject.whose(), &subject.options, state)
                    .map_err(|why| Failed::file(&subject.name, why))?;
                machine.reset_counts();
                machine
            }
            // A failure counts only if it happens again.
            None => start_empty(subject).map_err(|failed| {
                match observer::collect(|| start_empty(subject)).0 {
                    Ok(_) => Damaged("the start of a process").into(),
                    Err(_) => failed,
                }
            })?,
        };
        if plan.repairs {
            machine.vm.enable_repair();
        }
        Ok(machine)
    };
    plan.subjects.iter().map(start).collect()
}

/// Continues from the state of a job, which an earlier version of the program may have written.
fn take_over<'a>(plan: &'a Plan, carried: &Carried, state: Image) -> Result<Process<'a>, Failed> {
    let subject = &plan.subjects[0];
    let path = &carried.name;
    let refused = |error: RecoverError| {
        let code = match &error {
            RecoverError::Start(error) => return not_started(&subject.name, error),
            RecoverError::Failure(Failure::Error(_)) => Code::Runtime,
            RecoverError::Failure(_) => Code::Trap,
            // The file has passed its checksums.
            RecoverError::Data(RecoveryError::Damaged) => return Damaged("the saved state").into(),
            RecoverError::Data(_) | RecoverError::Upgrade(_) => Code::Io,
        };
        let ways_back =
            "undo the runs of that version, or correct the newer version of the program";
        let mut why = error.to_string().replace(WAYS_BACK, ways_back);
        if matches!(error, RecoverError::Upgrade(_)) {
            why += "\n   = a `migration` can convert old data; docs/operating/deploying-programs.md has the rules";
        }
        Failed::new(
            code,
            format!("{} cannot take over {path}: {why}", subject.name),
        )
    };
    let mut machine =
        Process::resume(plan.mode, subject.whose(), &subject.options, state).map_err(refused)?;
    for step in machine.vm.take_story() {
        say(format!("note: to take over {path}, the program {step}"));
    }
    Ok(machine)
}
