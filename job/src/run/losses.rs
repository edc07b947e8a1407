//! The doubts that come from the machines: inputs that commit nothing, caught limits, and invariants at the end.

use super::{Rejection, World, agreed};

use crate::describe::plan::Delivery;
use crate::run::machine::{Process, ended};
use crate::schedule::limits;
use pasc_console::exit::{Code, Failed};
use pasc_host::guard::Damaged;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::literal::error_text;
use pasc_traces::phrase;

use pasc_vm::error::{ErrorCode, Refusal};
use pasc_vm::extension::observer;
use pasc_vm::limits::Limits;
use pasc_vm::process::{Failure, Handled};
use pasc_vm::program::{HandlerId, HandlerKind};

impl World<'_> {
    /// Fails the run, or warns.
    pub fn doubt(&mut self, doubt: &Doubt) -> Result<(), Failed> {
        if agreed(&mut self.sides, "a doubt", |side| side.judge(doubt))? {
            self.tell(phrase!("warning: {}", doubt.text()))?;
        }
        Ok(())
    }

    /// The machine may turn a fault into a lost message. A protocol would send that again, but in a run nobody else does.
    pub(super) fn confirm_loss(&mut self, refusal: Option<Refusal>) -> Result<(), Failed> {
        let Some(input) = self.sides.get(1).map(|side| &side.schedule.input) else {
            return Ok(());
        };
        // `debug` and coverage have already seen this input.
        let (is_same, _) =
            observer::collect(|| match self.machines[input.process].run(&input.record) {
                Ok(Handled::Unhandled(_)) => refusal.is_none(),
                again => again.ok() == refusal.map(Handled::Refused) && refusal.is_some(),
            });
        if is_same {
            Ok(())
        } else {
            Err(Damaged("an input").into())
        }
    }

    /// Reports a rejection that nobody has expected.
    #[cold]
    pub(super) fn reject(&mut self, rejection: &Rejection, limits: &Limits) -> Result<(), Failed> {
        let doubt = match rejection {
            Rejection::Refused(refusal) => {
                let finding = format!("refused {}: {refusal}", refusal.code());
                self.schedule().doubt(Cause::Refused, finding)
            }
            Rejection::Failed(error) => {
                let doubt = self.schedule().doubt(Cause::Failed, error_text(error));
                let doubt = doubt.with_hints(limits::hint(error.code, limits));
                if self.schedule().is_end_of_job() {
                    // No setting accepts this, because the whole report would be missing.
                    return agreed(&mut self.sides, "a doubt", |side| {
                        side.tally.add(Cause::Failed);
                        Err(Failed::new(Code::Runtime, doubt.text()))
                    });
                }
                // Once the state is full, every later record may find it so.
                if error.code == ErrorCode::StateFull
                    && self.schedule().plan.policy.allows_everywhere(Cause::Failed)
                    && std::mem::replace(&mut self.was_full, true)
                {
                    self.sides
                        .iter_mut()
                        .for_each(|side| side.tally.count(Cause::Failed));
                    return Ok(());
                }
                doubt
            }
        };
        let is_shown = agreed(&mut self.sides, "a doubt", |side| {
            match side.schedule.plan.delivery {
                // A test goes on, so that it can save the error as expected.
                Delivery::Withhold => Ok(side.tally.add(doubt.cause)),
                Delivery::Commit | Delivery::Print | Delivery::Keep => side.judge(&doubt),
            }
        })?;
        let is_allowed = self.schedule().plan.policy.allows(&doubt);
        let code = if is_allowed {
            Code::Done
        } else {
            doubt.cause.code()
        };
        self.code = self.code.max(code);
        if is_shown {
            let severity = if code == Code::Done {
                "warning"
            } else {
                "error"
            };
            self.tell(phrase!("{severity}: {}", doubt.text()))?;
        }
        Ok(())
    }

    #[cold]
    pub(super) fn doubt_caught_limit(
        &mut self,
        code: ErrorCode,
        limits: &Limits,
    ) -> Result<(), Failed> {
        let finding = format!("an `attempt` skipped its work, because {code}");
        let doubt = self.schedule().doubt(Cause::CaughtLimit, finding);
        self.doubt(&doubt.with_hints(limits::hint(code, limits)))
    }

    /// The invariants that do not hold now, or cannot be checked even with limits that grow with the state.
    pub fn final_invariants(&mut self) -> Result<Vec<Doubt>, Failed> {
        self.agree_on("the result of an invariant", |schedule, machines| {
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
        })
    }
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
