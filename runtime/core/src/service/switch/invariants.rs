//! Aborts a switch whose migrations break an invariant.
//!
//! Only the invariants that read what a migration writes or takes are checked. One is excused if its check reaches the limit, or if the
//! active version has an invariant of the same name that does not clearly hold on the old state.

use crate::service::Error;
use crate::service::rules::{
    INVARIANT_INSTRUCTIONS_IN_PLACE, INVARIANT_INSTRUCTIONS_PER_WORD, INVARIANT_WORDS_PER_WORD,
    Rules,
};
use pasc_host::machine::{Machine, verified};
use pasc_host::version::{Version, unlimited};
use pasc_vm::limits::Limits;
use pasc_vm::process::Finding;
use pasc_vm::program::{HandlerId, HandlerKind};
use pasc_vm::upgrade::Plan;
use pasc_vm::{Options, Program};

/// The invariants of the new version that a switch has to check.
#[derive(Default)]
pub(super) struct AtRisk {
    invariants: Vec<(String, HandlerId)>,
    /// Those of the new version's handlers.
    limits: Limits,
}

/// What the active version's invariants of the same names have given.
type Before = Vec<(String, Finding)>;

fn check(
    machine: &mut Machine,
    limits: &Limits,
    invariants: &[HandlerId],
) -> Result<Vec<Finding>, Error> {
    machine.set_limits(limits);
    let findings = machine.check_invariants(invariants);
    machine.set_limits(&unlimited());
    Ok(findings?)
}

impl AtRisk {
    /// If there is no plan, the conversion will say why.
    pub(super) fn of(machine: &Machine, next: &Version) -> AtRisk {
        let schema = machine
            .schema()
            .filter(|_| Rules::of(next.revision).checks_invariants);
        let plan = schema.and_then(|it| Plan::new(&it, &next.program).ok());
        let named = |id: HandlerId| (next.program.handlers[id.0 as usize].name.clone(), id);
        let at_risk = plan
            .iter()
            .flat_map(|it| it.invariants_at_risk(&next.program));
        AtRisk {
            invariants: at_risk.map(named).collect(),
            limits: next.limits,
        }
    }

    fn handlers(&self) -> Vec<HandlerId> {
        self.invariants.iter().map(|it| it.1).collect()
    }

    /// The invariants of another program that have the same names.
    pub(super) fn namesakes(&self, program: &Program) -> Vec<HandlerId> {
        let handlers = (0..).map(HandlerId).zip(&program.handlers);
        handlers
            .filter(|(_, it)| it.kind == HandlerKind::Invariant)
            .filter(|(_, it)| self.invariants.iter().any(|own| own.0 == it.name))
            .map(|it| it.0)
            .collect()
    }

    fn limits_for(&self, machine: &mut Machine) -> Limits {
        let words = machine.usage().used;
        let (instructions, temporary_words) =
            (self.limits.instructions, self.limits.temporary_words);
        Limits {
            instructions: instructions.saturating_add(INVARIANT_INSTRUCTIONS_PER_WORD * words),
            temporary_words: (temporary_words + INVARIANT_WORDS_PER_WORD * words)
                .min(u32::MAX.into()),
            ..unlimited()
        }
    }

    fn check_namesakes(&self, old: &mut Machine, limits: &Limits) -> Result<Before, Error> {
        let handlers = self.namesakes(old.program());
        let findings = check(old, limits, &handlers)?;
        let name = |id: &HandlerId| old.program().handlers[id.0 as usize].name.clone();
        Ok(handlers.iter().map(name).zip(findings).collect())
    }

    fn judge(&self, before: &Before, after: &[Finding]) -> Result<(), Error> {
        let is_excused = |name: &String| {
            before
                .iter()
                .any(|it| it.0 == *name && it.1 != Finding::Holds)
        };
        let mut results = self.invariants.iter().zip(after);
        match results.find(|((name, _), it)| **it == Finding::Broken && !is_excused(name)) {
            Some(((name, _), _)) => Err(Error::InvariantBroken(name.clone())),
            None => Ok(()),
        }
    }

    /// Checks a change in place. Returns false if that would keep the node waiting, so that a job must rebuild the state instead.
    pub(super) fn check_in_place(
        &self,
        machine: &mut Machine,
        next: &Program,
        options: &Options,
        record: &[u8],
    ) -> Result<bool, Error> {
        if self.invariants.is_empty() {
            return Ok(true);
        }
        let mut limits = self.limits_for(machine);
        limits.instructions = limits.instructions.min(INVARIANT_INSTRUCTIONS_IN_PLACE);
        let after = machine.check_invariants_after(
            verified(next)?,
            options,
            record,
            &limits,
            &self.handlers(),
        )?;
        let before = match after.contains(&Finding::Broken) {
            true => self.check_namesakes(machine, &limits)?,
            false => Vec::new(),
        };
        if after.contains(&Finding::Undecided) || before.iter().any(|it| it.1 == Finding::Undecided)
        {
            return Ok(false);
        }
        self.judge(&before, &after).map(|()| true)
    }

    /// The first half of checking a rebuilt state. It comes first because rebuilding consumes the old state.
    pub(super) fn check_old(&self, old: &mut Machine) -> Result<Before, Error> {
        let limits = self.limits_for(old);
        self.check_namesakes(old, &limits)
    }

    pub(super) fn check_rebuilt(&self, new: &mut Machine, before: &Before) -> Result<(), Error> {
        if self.invariants.is_empty() {
            return Ok(());
        }
        let limits = self.limits_for(new);
        self.judge(before, &check(new, &limits, &self.handlers())?)
    }
}
