//! Checks the invariants during a run: after `--invariants`, and whenever the run has a file of expected outputs.

use super::input::PresentInput;
use super::snapshot::Snapshot;
use pasc_console::exit::Failed;
use pasc_host::guard::Damaged;
use pasc_job::run::{World, check_invariant, final_invariants, invariants};
use pasc_traces::doubt::Cause;
use pasc_traces::phrase;
use pasc_vm::extension::observer;
use pasc_vm::program::HandlerId;
use std::collections::BTreeMap;

/// The instructions that the checks may use in any run, and those that each input adds, before they count as slow.
const FREE_INSTRUCTIONS: u64 = 20_000_000;
const INSTRUCTIONS_PER_INPUT: u64 = 500;

/// When to check the invariants, besides at the end.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum When {
    Always,
    /// After each input of a run that has a file of expected outputs.
    InTests,
    Never,
}

pub(super) struct Invariants {
    when: When,
    has_flips: bool,
    /// What the checks may use before they count as slow.
    budget: u64,
    /// The instructions of each invariant, by its process and its number.
    costs: BTreeMap<(usize, u32), u64>,
    has_named_slow: bool,
    /// The invariants whose doubt was allowed, each after its process.
    reported: Vec<(usize, HandlerId)>,
}

impl Invariants {
    pub(super) fn new(when: When, has_flips: bool) -> Invariants {
        Invariants {
            when,
            has_flips,
            budget: FREE_INSTRUCTIONS,
            costs: BTreeMap::new(),
            has_named_slow: false,
            reported: Vec::new(),
        }
    }

    /// A loose file has no state, so a check must not change the result, as it would by finding a bit that `--flip` has flipped.
    fn applies_to(&self, snapshot: &Snapshot) -> bool {
        snapshot.is_exact() || !self.has_flips
    }

    /// Looks at the process of the last input.
    pub(super) fn check_input(
        &mut self,
        world: &mut World,
        snapshot: &Snapshot,
    ) -> Result<(), Failed> {
        let (schedule, machines) = world.parts();
        let process = schedule.input.process;
        let subject = &schedule.plan.subjects[process];
        self.budget += INSTRUCTIONS_PER_INPUT + machines[process].vm.instructions_used();
        let is_slow = self.costs.values().sum::<u64>() > self.budget;
        if self.when == When::Never || !self.applies_to(snapshot) {
            return Ok(());
        }
        if is_slow && !std::mem::replace(&mut self.has_named_slow, true) {
            world.tell(self.slow_note(world))?;
        }
        for invariant in invariants(&subject.program) {
            if self.reported.contains(&(process, invariant)) {
                continue;
            }
            let (schedule, machines) = world.parts();
            let machine = &mut machines[process];
            let found = check_invariant(machine, invariant, &subject.options.limits);
            *self.costs.entry((process, invariant.0)).or_default() +=
                machine.vm.instructions_used();
            let mut doubt = match found {
                Ok(None) => continue,
                Ok(Some(doubt)) => doubt,
                Err(failure) => return world.stop_process(&failure),
            };
            let cause = schedule.cause();
            let (place, input) = (&cause.place, schedule.input_text());
            doubt.finding = phrase!("{place}: after {input}, {}", doubt.finding);
            if fails(world, doubt.cause) {
                let command = snapshot.command("--explain", &cause.selector);
                return Err(world.violated(phrase!(
                    "{}\n   = {command} shows what this input did",
                    doubt.text()
                )));
            }
            self.reported.push((process, invariant));
            world.doubt(&doubt)?;
        }
        Ok(())
    }

    /// Names the invariants that cost at least a tenth of the costliest.
    fn slow_note(&self, world: &World) -> phrase::Phrase {
        let highest = self.costs.values().copied().max().unwrap_or(0);
        let costly = self.costs.iter().filter(|(_, cost)| **cost >= highest / 10);
        let names = costly.map(|((process, number), _)| {
            let program = &world.schedule().plan.subjects[*process].program;
            format!(
                "the invariant \"{}\"",
                program.handlers[*number as usize].name
            )
        });
        let names = Vec::from_iter(names).join(" and ");
        phrase!(
            "note: most of this test's time goes into checking {names} after every input; {} checks only at the end",
            phrase::switch("final-invariants")
        )
    }

    /// Also covers a process that has had no input.
    pub(super) fn check_end(&self, world: &mut World, snapshot: &Snapshot) -> Result<(), Failed> {
        if !self.applies_to(snapshot) {
            return Ok(());
        }
        for doubt in world.agree_on("the result of an invariant", final_invariants)? {
            if fails(world, doubt.cause) {
                return Err(world.violated(doubt.text()));
            }
            world.doubt(&doubt)?;
        }
        Ok(())
    }

    /// `--invariants` shows the whole state.
    pub(super) fn check_with_state(world: &mut World) -> Result<(), Failed> {
        let (schedule, machines) = world.parts();
        let machine = &mut machines[schedule.input.process];
        let violation = machine.violation();
        if matches!(violation, Ok(Some(_)))
            && observer::collect(|| machine.violation()).0 != violation
        {
            return Err(Damaged("the result of an invariant").into());
        }
        match violation {
            Err(failure) => world.stop_process(&failure),
            Ok(None) => Ok(()),
            Ok(Some(text)) => {
                let text = format!("{}: after this message {text}", schedule.place());
                Err(world.violated(text))
            }
        }
    }
}

fn fails(world: &World, cause: Cause) -> bool {
    cause == Cause::BrokenInvariant && !world.schedule().plan.policy.allows_everywhere(cause)
}
