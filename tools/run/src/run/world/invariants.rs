//! Checks the invariants during a run: after `--invariants`, and whenever the run has a file of expected outputs.

use super::World;
use pasc_console::exit::{Code, Failed};
use pasc_host::guard::Damaged;
use pasc_vm::error::ErrorCode;
use pasc_vm::extension::observer;
use pasc_vm::process::Failure;
use pasc_vm::program::{HandlerId, HandlerKind};

/// The instructions that advisory checks may use in any run, and those that each input adds. Beyond that, they leave out inputs.
const FREE_INSTRUCTIONS: u64 = 20_000_000;
const INSTRUCTIONS_PER_INPUT: u64 = 500;

/// What a file of expected outputs asks for.
#[derive(Clone, Copy, PartialEq)]
enum Invariants {
    /// A violation ends the run.
    Required,
    /// A violation is a warning, because earlier releases did not check.
    Advisory,
}

#[derive(Default)]
pub(super) struct Checked {
    instructions: u64,
    /// The invariants that have had their warning, each after its process.
    reported: Vec<(usize, HandlerId)>,
}

impl World<'_> {
    /// Looks at the process of the last input.
    #[inline]
    pub(super) fn check_invariants(&mut self) -> Result<(), Failed> {
        let side = &self.sides[0];
        if side.plan.settings.checks_invariants && self.inspector.is_none() {
            return self.check_with_state();
        }
        let allowed = FREE_INSTRUCTIONS + INSTRUCTIONS_PER_INPUT * side.counts.inputs;
        match self.level() {
            None => return Ok(()),
            Some(Invariants::Advisory) if self.checked.instructions > allowed => return Ok(()),
            Some(_) => {}
        }
        let cause = |world: &World| {
            let side = &world.sides[0];
            let cause = side.cause();
            let command = world
                .snapshot
                .as_ref()
                .map(|snapshot| snapshot.command("--explain", &cause.selector));
            let hint = format!(
                "\n   = {} shows what this input did",
                command.unwrap_or_default()
            );
            (
                format!("{}: after {}", cause.place, side.input_text()),
                hint,
            )
        };
        self.check_for_snapshot(side.input.process, &cause)
    }

    /// An advisory check must not change the result, as it would by finding a bit that `--flip` has flipped.
    fn level(&self) -> Option<Invariants> {
        if self.snapshot.as_ref()?.is_exact() {
            return Some(Invariants::Required);
        }
        self.sides[0]
            .plan
            .settings
            .flips
            .is_empty()
            .then_some(Invariants::Advisory)
    }

    /// Covers the inputs that advisory checks have left out, and a process that has had none.
    pub(super) fn check_final_invariants(&mut self) -> Result<(), Failed> {
        for process in 0..self.machines.len() {
            let member = &self.sides[0].members[process];
            if !member.has_stopped {
                let place = format!("{}: at the end of the run", member.whose.own);
                self.check_for_snapshot(process, &|_| (place.clone(), String::new()))?;
            }
        }
        Ok(())
    }

    /// `--invariants` shows the whole state, and the values of `debug`.
    fn check_with_state(&mut self) -> Result<(), Failed> {
        let violation = self.machines[self.sides[0].input.process].violation();
        self.show_debugged()?;
        if let (Some(second), Ok(Some(_))) = (self.sides.get(1), &violation)
            && observer::collect(|| self.machines[second.input.process].violation()).0 != violation
        {
            return Err(Damaged("the result of an invariant").into());
        }
        match violation {
            Err(failure) => self.stop_process(&failure),
            Ok(None) => Ok(()),
            Ok(Some(text)) => Err(self.violated(format!(
                "{}: after this message {text}",
                self.sides[0].place()
            ))),
        }
    }

    /// `cause` gives the start of a message, and its hint.
    fn check_for_snapshot(
        &mut self,
        process: usize,
        cause: &dyn Fn(&World) -> (String, String),
    ) -> Result<(), Failed> {
        use ErrorCode::{ArenaFull, CallDepth, OutOfFuel};
        let Some(level) = self.level() else {
            return Ok(());
        };
        let handlers = (0..)
            .map(HandlerId)
            .zip(&self.machines[process].whose().program.handlers);
        for (id, handler) in handlers.filter(|(_, handler)| handler.kind == HandlerKind::Invariant)
        {
            if self.checked.reported.contains(&(process, id)) {
                continue;
            }
            let machine = &mut self.machines[process];
            let (probed, _) = observer::collect(|| machine.probe(id));
            self.checked.instructions += machine.instructions_used();
            let (problem, is_broken) = match probed {
                Ok((Some(1), _)) => continue,
                Ok(_) => ("does not hold".to_owned(), true),
                Err(Failure::Error(error))
                    if matches!(error.code, OutOfFuel | ArenaFull | CallDepth) =>
                {
                    (
                        format!(
                            "is no longer checked: {}; `--limit` raises the limit",
                            error.code
                        ),
                        false,
                    )
                }
                Err(Failure::Error(error)) => (format!("fails with {error}"), true),
                Err(failure) => return self.stop_process(&failure),
            };
            let (place, hint) = cause(self);
            let text = format!("{place}, the invariant \"{}\" {problem}", handler.name);
            if is_broken && level == Invariants::Required {
                return Err(self.violated(text + &hint));
            }
            self.checked.reported.push((process, id));
            self.tell(format!("warning: {text}"))?;
        }
        Ok(())
    }

    fn violated(&mut self, text: String) -> Failed {
        self.sides
            .iter_mut()
            .for_each(|side| side.has_failed = true);
        Failed::new(self.code.max(Code::Found), text)
    }
}
