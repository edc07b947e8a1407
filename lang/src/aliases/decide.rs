//! Turns findings into choices: a value moves if its place is dead, and is copied otherwise.
//!
//! A choice changes what the values after it refer to, so those wait for the next round.

use std::collections::BTreeSet;

use pasc_vm::types::TypeTable;

use super::liveness::{Remains, is_dead};
use super::notes::{Choice, Note, Owner, Plan};
use super::path::Root;
use super::steps::{Step, Steps};
use super::trace::{Finding, Reason, Trace};
use super::warning::{has_containers, warning};

struct Round<'a> {
    types: &'a TypeTable,
    steps: &'a Steps,
    trace: &'a Trace,
    plan: &'a mut Plan,
    /// The values whose choice has changed.
    decided: BTreeSet<usize>,
    /// The values that some store gets.
    stored: BTreeSet<usize>,
}

/// Returns whether the plan changed.
pub(super) fn decide(types: &TypeTable, steps: &Steps, trace: &Trace, plan: &mut Plan) -> bool {
    if recall_loans(steps, trace, plan) {
        return true;
    }
    let is_store = |finding: &&Finding| matches!(finding.reason, Reason::Stored);
    let stores = trace.findings.iter().filter(is_store);
    let mut round = Round {
        types,
        steps,
        trace,
        plan,
        decided: BTreeSet::new(),
        stored: stores.flat_map(|it| it.values.iter().copied()).collect(),
    };
    round.check_moves();
    let mut findings: Vec<&Finding> = trace.findings.iter().collect();
    findings.sort_by_key(|it| (it.values.last(), matches!(it.reason, Reason::Operand)));
    for finding in findings {
        if finding.values.iter().all(|it| !round.decided.contains(it)) {
            round.settle(finding);
        }
    }
    let changed = !round.decided.is_empty();
    let choices = trace.choices.iter();
    let changed = choices.fold(changed, |changed, (site, choice)| {
        plan.choose(*site, *choice) | changed
    });
    changed || build_unstored_sums(steps, plan)
}

/// Lets the lists own their elements that cannot borrow them, or else copies the elements that need it. Returns whether there was any.
fn recall_loans(steps: &Steps, trace: &Trace, plan: &mut Plan) -> bool {
    for site in &trace.recalled_lists {
        plan.choose(*site, Choice::Copy);
    }
    if !trace.recalled_lists.is_empty() {
        return true;
    }
    let elements: BTreeSet<usize> = trace.recalled_elements.iter().copied().collect();
    let mut changed = false;
    for &step in &elements {
        // A value that comes from an earlier one may need no copy once that has one.
        let sources = trace.sources.get(&step).into_iter().flatten();
        let mut origins = sources.flat_map(|source| &source.values);
        if !origins.any(|origin| *origin < step && elements.contains(origin)) {
            changed |= plan.choose(steps.value(step).site, Choice::Copy);
        }
    }
    changed
}

/// A sum may take room in the state only on its way to another place. Returns whether any had to become a new list instead.
fn build_unstored_sums(steps: &Steps, plan: &mut Plan) -> bool {
    let mut changed = false;
    for step in &steps.all {
        if let Step::Note(Note::Owned(
            _,
            Owner::Sum {
                site,
                choice: Choice::Hold,
                result,
            },
        )) = *step
            && plan.choice(result) != Choice::Detach
        {
            changed |= plan.choose(site, Choice::Copy);
        }
    }
    changed
}

impl Round<'_> {
    fn choose(&mut self, step: usize, choice: Choice) {
        self.plan.choose(self.steps.value(step).site, choice);
        self.decided.insert(step);
    }

    /// Takes back the moves that later choices have made wrong.
    fn check_moves(&mut self) {
        for &step in self.trace.sources.keys() {
            let is_right = match self.steps.value(step).choice {
                Choice::Reuse => self.can_reuse(step),
                Choice::Detach => self.can_detach(step),
                _ => true,
            };
            if !is_right {
                // A place that adopts its next value must be left empty.
                let value = self.steps.value(step);
                let detaches = value.choice == Choice::Reuse
                    && has_containers(self.types, value.ty)
                    && self.can_detach(step);
                self.choose(
                    step,
                    if detaches {
                        Choice::Detach
                    } else {
                        Choice::Pinned
                    },
                );
            }
        }
    }

    fn settle(&mut self, finding: &Finding) {
        let Some(&step) = finding.values.last() else {
            return;
        };
        let value = self.steps.value(step);
        let is_wish = matches!(finding.reason, Reason::Stored);
        if matches!(value.choice, Choice::Reuse | Choice::Detach) {
            if !is_wish {
                self.choose(step, Choice::Pinned);
            }
            return;
        }
        let mut values = finding.values.iter().rev();
        if let Some((step, choice)) =
            values.find_map(|it| Some((*it, self.moved(*it, finding.reason)?)))
        {
            return self.choose(step, choice);
        }
        if is_wish {
            return;
        }
        if let Reason::Owned(Owner::Sum { site, .. }) = finding.reason {
            self.plan.choose(site, Choice::Copy);
            self.decided.insert(step);
            return;
        }
        if value.choice == Choice::Plain && value.looped.is_some_and(|it| it.may_resume) {
            return self.choose(step, Choice::Resume);
        }
        self.choose(step, Choice::Copy);
        // Freeing a value costs about as much as copying it.
        let mut sources = self.trace.sources.get(&step).into_iter().flatten();
        let is_freed = sources.any(|it| matches!(it.path.root, Root::Held(_)));
        if !is_freed && !self.is_dead(step, Remains::Nothing) {
            self.plan
                .warnings
                .extend(warning(self.types, self.steps, value, finding));
        }
    }

    /// How a value can move, if that helps.
    fn moved(&self, step: usize, reason: Reason) -> Option<Choice> {
        let value = self.steps.value(step);
        if value.choice != Choice::Plain {
            return None;
        }
        // A container takes a sum back without a copy only if it was detached.
        let returns = matches!(reason, Reason::Owned(Owner::Sum { .. })) && self.is_element(step);
        if !returns && !matches!(reason, Reason::Stored) && self.can_reuse(step) {
            return Some(Choice::Reuse);
        }
        // A string is cheap to copy to the arena, and its place then reuses its block.
        let is_large = has_containers(self.types, value.ty);
        let helps = match reason {
            Reason::Owned(Owner::Variable(_, choice, _) | Owner::Sum { choice, .. }) => {
                is_large && choice != Choice::Pinned
            }
            Reason::Owned(_) => false,
            _ => is_large || self.stored.contains(&step) && self.may_be_in_state(step),
        };
        (helps && self.can_detach(step)).then_some(Choice::Detach)
    }

    fn is_element(&self, step: usize) -> bool {
        let mut sources = self.trace.sources.get(&step).into_iter().flatten();
        sources.any(|source| !source.path.steps.is_empty())
    }

    fn may_be_in_state(&self, step: usize) -> bool {
        let mut sources = self.trace.sources.get(&step).into_iter().flatten();
        sources.any(|it| it.path.root.may_be_in_state())
    }

    fn can_reuse(&self, step: usize) -> bool {
        let value = self.steps.value(step);
        let remains = match self.types.is_in_place(value.ty) {
            true => Remains::Words,
            false => Remains::Reference,
        };
        let mut sources = self.trace.sources.get(&step).into_iter().flatten();
        value.may_reuse
            && sources.all(|it| it.path.root.is_in_arena())
            && self.is_dead(step, remains)
    }

    fn can_detach(&self, step: usize) -> bool {
        let Some([source]) = self.trace.sources.get(&step).map(Vec::as_slice) else {
            return false;
        };
        let root = source.path.root;
        self.steps.value(step).may_detach
            && (root.may_be_in_state() || matches!(root, Root::Variable(_)))
            && self.is_dead(step, Remains::Nothing)
    }

    /// Whether nothing else reads what the value comes from.
    fn is_dead(&self, step: usize, remains: Remains) -> bool {
        let mut sources = self.trace.sources.get(&step).into_iter().flatten();
        sources.all(|it| {
            let is_own = !it.is_indirect && !it.path.is_visited() && it.path.root != Root::Given;
            // Only registers lead to such memory. If one of them still needs it, the next round takes the choice back.
            let is_tried = remains != Remains::Nothing && it.path.root.is_unnamed();
            is_own
                && (is_tried || is_dead(self.steps, &self.trace.accesses, step, &it.path, remains))
        })
    }
}
