//! The result of comparing one step, and of many.

use std::collections::BTreeMap;

/// The first line of every report of a difference.
pub const HEADLINE: &str = "the optimised and the unoptimised build differ";

/// The result of comparing one step.
#[derive(Clone, PartialEq, Eq, Debug)]
#[must_use]
pub enum Verdict {
    /// Both builds did the same.
    Same,
    /// The step says nothing about the compiler.
    Skipped(Skip),
    /// The compiler is wrong. The text is a report of several lines.
    Differs(String),
}

/// Why a step was not compared.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Skip {
    /// The unoptimised build needs far more than the process's limits allow.
    Limit,
    /// The builds differ only in what they are told about memory and fuel.
    Layout,
    /// Comparing every step would take too long.
    Cost,
    /// An injected fault may have damaged the state.
    Fault,
}

impl Skip {
    fn reason(self) -> &'static str {
        match self {
            Skip::Limit => "the unoptimised build reached a limit",
            Skip::Layout => "the result depends on the layout of memory or on an extension",
            Skip::Cost => "it would take too long; `--compare` takes the time",
            Skip::Fault => "a fault was injected",
        }
    }
}

/// Counts the steps of a run.
#[derive(Clone, Default, Debug)]
pub struct Tally {
    steps: u64,
    has_differed: bool,
    skipped: BTreeMap<Skip, u64>,
}

impl Tally {
    /// Counts a step. The error is the report of a difference.
    pub fn add(&mut self, verdict: Verdict) -> Result<(), String> {
        self.steps += 1;
        match verdict {
            Verdict::Same => {}
            Verdict::Skipped(why) => *self.skipped.entry(why).or_default() += 1,
            Verdict::Differs(report) => {
                self.has_differed = true;
                return Err(report);
            }
        }
        Ok(())
    }

    /// Whether the builds have differed in some step.
    pub(crate) fn has_differed(&self) -> bool {
        self.has_differed
    }

    pub(crate) fn steps(&self) -> u64 {
        self.steps
    }

    /// The steps that were compared.
    pub fn compared(&self) -> u64 {
        self.steps - self.skipped.values().sum::<u64>()
    }

    /// A sentence for each reason why steps were not compared.
    pub fn notes(&self) -> impl Iterator<Item = String> {
        self.skipped.iter().map(|(why, count)| {
            let (steps, reason) = (self.steps, why.reason());
            format!("{count} of {steps} steps not compared with the unoptimised build: {reason}")
        })
    }
}
