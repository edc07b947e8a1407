//! Opens the files of a run, and starts its machines.

use super::side::Side;
use super::{Watcher, World, prompt, results};
use crate::machine::{Process, Subject, not_started, resume, start};
use crate::plan::Plan;
use pasc_console::exit::{Code, Failed};
use pasc_console::interrupt::Deferred;
use pasc_console::output::Standard;
use pasc_console::progress::Progress;
use pasc_host::config::ModeName;
use pasc_host::guard::{Damaged, twice};
use pasc_traces::intake::{self, Opener};
use pasc_vm::extension::observer;
use pasc_vm::record::stream::Image;
use std::rc::Rc;
use std::time::Instant;

/// Runs a plan on each side, and reports everything that goes wrong on the way. The first process can continue from a saved state.
///
/// `watch` makes the watcher, once the inputs are open.
pub fn run<'a>(
    plans: &'a [Plan; 2],
    state: Option<Image>,
    watch: &dyn Fn() -> Result<Box<dyn Watcher<'a> + 'a>, Failed>,
) -> Result<Code, Failed> {
    let [plan, _] = plans;
    let drafts = results::drafts(plans)?;
    let out = prompt::Shared::new(Standard::unlocked().into());
    let respell = |failed: Failed| Failed::new(failed.code, plan.policy.respell(failed.text));
    let sides = open_sides(plans, &out).map_err(respell)?;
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
    let machines = machines.map_err(respell)?;
    let mut watcher = watch()?;
    let mut world = World {
        sides,
        machines,
        out,
        drafts,
        role: watcher.role(),
        is_answered: false,
        was_full: false,
        code: Code::Done,
        progress: Progress::of("input"),
        since: Instant::now(),
    };
    let _deferred = world.role.defers_interrupt.then(Deferred::begin);
    let ended = world.feed(watcher.as_mut());
    Ok(world.finish(ended, watcher.as_mut()))
}

fn open_sides<'a>(plans: &'a [Plan; 2], out: &prompt::Shared) -> Result<Vec<Side<'a>>, Failed> {
    let out = out.clone();
    let open: Opener = Rc::new(move |path| prompt::open(path, &out));
    if plans[0].mode == ModeName::Plain {
        return Ok(vec![Side::open(&plans[0], open)?]);
    }
    let open = intake::shared(open);
    let mut sides = Vec::new();
    twice("an input", |side| {
        Side::open(&plans[side], open.clone()).map(|opened| sides.push(opened))
    })?;
    Ok(sides)
}

/// The first process can continue from a saved state.
pub fn start_machines<'a>(
    plan: &'a Plan,
    mut state: Option<Image>,
) -> Result<Vec<Box<dyn Process<'a> + 'a>>, Failed> {
    let mode = plan.mode;
    let start_empty = |subject: &'a Subject| {
        start(mode, subject.whose(), &subject.options)
            .map_err(|error| not_started(&subject.name, &error))
    };
    let start = |subject: &'a Subject| {
        let mut machine = match state.take() {
            Some(state) => resume(mode, subject.whose(), &subject.options, state)
                .map_err(|why| Failed::file(&subject.name, why))?,
            // A failure counts only if it happens again.
            None => start_empty(subject).map_err(|failed| {
                match observer::collect(|| start_empty(subject)).0 {
                    Ok(_) => Damaged("the start of a process").into(),
                    Err(_) => failed,
                }
            })?,
        };
        if plan.repairs {
            machine.enable_repair();
        }
        Ok(machine)
    };
    plan.subjects.iter().map(start).collect()
}
