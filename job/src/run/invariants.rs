//! Checks the invariants of the programs.

use super::machine::{Machines, Process, ended};
use crate::schedule::{Schedule, limits};
use pasc_console::exit::Failed;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::phrase;
use pasc_vm::extension::observer;
use pasc_vm::limits::Limits;
use pasc_vm::process::Failure;
use pasc_vm::program::{HandlerId, HandlerKind};

/// The invariants that do not hold now, or cannot be checked even with limits that grow with the state.
pub fn final_invariants(
    schedule: &Schedule,
    machines: &mut Machines,
) -> Result<Vec<Doubt>, Failed> {
    let mut doubts = Vec::new();
    for (process, machine) in machines.iter_mut().enumerate() {
        let member = &schedule.members[process];
        if member.has_stopped {
            continue;
        }
        let limits = limits::grown(schedule.plan, process, machine);
        machine.vm.set_limits(&limits);
        let place = format!("{}: at the end of the run", member.whose.own);
        for invariant in invariants(member.whose.program) {
            let found = check_invariant(machine, invariant, &limits);
            if let Some(mut doubt) = found.map_err(|failure| ended(&place, &failure))? {
                doubt.finding = phrase!("{place}, {}", doubt.finding);
                doubts.push(doubt);
            }
        }
    }
    Ok(doubts)
}

pub fn invariants(program: &pasc_vm::Program) -> impl Iterator<Item = HandlerId> {
    let handlers = (0..).map(HandlerId).zip(&program.handlers);
    let invariants = handlers.filter(|(_, handler)| handler.kind == HandlerKind::Invariant);
    invariants.map(|(id, _)| id)
}

/// The doubt has no place yet.
pub fn check_invariant(
    machine: &mut Process,
    invariant: HandlerId,
    limits: &Limits,
) -> Result<Option<Doubt>, Failure> {
    let name = &machine.whose.program.handlers[invariant.0 as usize].name;
    let doubt = |cause, problem: &str| {
        Doubt::new(cause, None, format!("the invariant \"{name}\" {problem}"))
    };
    Ok(match observer::collect(|| machine.vm.probe(invariant)).0 {
        Ok((Some(1), _)) => None,
        Ok(_) => Some(doubt(Cause::BrokenInvariant, "does not hold")),
        Err(Failure::Error(error)) if let Some(hint) = limits::hint(error.code, limits) => {
            let problem = format!("is no longer checked: {}", error.code);
            Some(doubt(Cause::UncheckedInvariant, &problem).with_hints([hint]))
        }
        Err(Failure::Error(error)) => Some(doubt(
            Cause::BrokenInvariant,
            &format!("fails with {error}"),
        )),
        Err(failure) => return Err(failure),
    })
}
