//! Compares the steps of a run as far as that is affordable, and counts them.
//!
//! The cost is counted and not timed, so the same steps are compared on every machine.

use crate::compare::comparison::{Builds, Comparison, Step};
use crate::compare::verdict::{Skip, Tally, Verdict};
use pasc_vm::process::Options;

/// The work that any run may cause, which takes a fraction of a second; see [`Comparison::work`].
const WORK_PER_RUN: u64 = 100_000_000;
/// What each step adds to that. Once the rest is used up, a large state is compared at intervals.
const WORK_PER_STEP: u64 = 50_000;

/// How many steps are compared.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Effort {
    /// All of them, unless that makes the run much slower.
    Bounded,
    /// All of them.
    Unbounded,
}

impl Effort {
    /// Compares a step if that is affordable, and counts it. The error is the report of a difference.
    pub fn compare(
        self,
        comparison: &mut Comparison,
        tally: &mut Tally,
        state: &[u64],
        step: Step,
    ) -> Result<(), String> {
        let allowed = WORK_PER_RUN + WORK_PER_STEP * tally.steps();
        if self == Effort::Bounded && comparison.work() > allowed {
            return tally.add(Verdict::Skipped(Skip::Cost));
        }
        tally.add(comparison.step(state, step))
    }
}

/// The comparison of one run. Each error is the report of a difference.
pub struct Budgeted<'p> {
    comparison: Comparison<'p>,
    effort: Effort,
    tally: Tally,
    initial_values: Option<Verdict>,
}

impl<'p> Budgeted<'p> {
    /// A comparison for a process with these options.
    pub(crate) fn new(builds: Builds<'p>, options: &Options, effort: Effort) -> Budgeted<'p> {
        Budgeted {
            comparison: Comparison::new(builds, options),
            effort,
            tally: Tally::default(),
            initial_values: None,
        }
    }

    /// The comparison of another run with the same options.
    pub(crate) fn restarted(mut self) -> Budgeted<'p> {
        self.comparison.forget_work();
        self.tally = Tally::default();
        self
    }

    /// See [`Comparison::initial_values`].
    pub(crate) fn initial_values(&mut self) -> Result<(), String> {
        let verdict = self
            .initial_values
            .get_or_insert_with(|| self.comparison.initial_values());
        self.tally.add(verdict.clone())
    }

    /// See [`Comparison::step`].
    pub fn step(&mut self, state: &[u64], step: Step) -> Result<(), String> {
        self.effort
            .compare(&mut self.comparison, &mut self.tally, state, step)
    }

    /// The steps so far.
    pub(crate) fn tally(&self) -> &Tally {
        &self.tally
    }
}
