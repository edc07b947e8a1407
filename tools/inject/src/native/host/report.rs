//! What the host campaign hits, and what it finds.

use super::fault::Fault;
use std::collections::BTreeMap;

/// Where a bit flips.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Target {
    /// A register just before or after a system call.
    Registers,
    /// A word of a thread's stack that the thread was seen to use during a write.
    HotStack,
    /// The same in a small allocation.
    HotHeap,
    /// Any word in the frames of a thread that is not zero.
    Stack,
    /// The same in a small allocation.
    Heap,
    /// The same in the executable's writable data.
    Statics,
}

impl Target {
    /// Each with its name, and its percentage of the faults.
    pub const ALL: [(Target, &str, u64); 6] = [
        (Target::Registers, "registers", 35),
        (Target::HotStack, "hot-stack", 20),
        (Target::HotHeap, "hot-heap", 12),
        (Target::Stack, "stack", 10),
        (Target::Heap, "heap", 20),
        (Target::Statics, "statics", 3),
    ];

    /// Its name in reports and on the command line.
    pub fn name(self) -> &'static str {
        Target::ALL[self as usize].1
    }

    pub(super) fn is_hot(self) -> bool {
        matches!(self, Target::HotStack | Target::HotHeap)
    }
}

/// The worst that a client saw after a fault, from harmless to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[allow(missing_docs, reason = "`ALL` describes them")]
pub enum Outcome {
    NoEffect,
    Recovered,
    Exited,
    Garbled,
    Hung,
    CannotStart,
    Lost,
    Wrong,
}

impl Outcome {
    /// Each with its name and its meaning.
    #[rustfmt::skip]
    pub const ALL: [(Outcome, &str, &str); 8] = [
        (Outcome::NoEffect, "no effect", "every request was answered"),
        (Outcome::Recovered, "recovered", "a request had to be repeated"),
        (Outcome::Exited, "exited", "the node had to be started again"),
        (Outcome::Garbled, "garbled", "a client got bytes that were no answer"),
        (Outcome::Hung, "hung", "the node neither answered nor exited"),
        (Outcome::CannotStart, "cannot start", "the node refused its directory"),
        (Outcome::Lost, "lost", "an acknowledged write was missing"),
        (Outcome::Wrong, "wrong", "a read returned what nobody wrote"),
    ];

    /// Its name in reports.
    pub fn name(self) -> &'static str {
        Outcome::ALL[self as usize].1
    }

    /// Whether it must not happen.
    pub fn is_failure(self) -> bool {
        self > Outcome::Exited
    }
}

/// A fault and what came of it.
#[derive(Clone, Debug)]
pub struct Run {
    /// The fault.
    pub fault: Fault,
    /// The word or register before the flip. If a replay finds another value, it may have hit another variable.
    pub word: u64,
    /// The outcome.
    pub outcome: Outcome,
    /// What exactly the client saw; may be empty.
    pub detail: String,
    /// The warnings and errors of the nodes.
    pub messages: Vec<String>,
}

/// What a campaign found.
#[derive(Debug, Default)]
pub struct Report {
    /// The runs with their targets, in the order in which they were drawn.
    pub runs: Vec<(Target, Run)>,
    /// How many more runs ended without a fault, because its moment did not come or no hot word was found.
    pub missed: u64,
}

impl Report {
    /// How many faults in this target had this outcome.
    pub fn count(&self, target: Target, outcome: Outcome) -> usize {
        let is_counted = |(hit, run): &&(Target, Run)| (*hit, run.outcome) == (target, outcome);
        self.runs.iter().filter(is_counted).count()
    }

    /// The runs whose outcome must not happen.
    pub fn failures(&self) -> impl Iterator<Item = &(Target, Run)> {
        self.runs.iter().filter(|(_, run)| run.outcome.is_failure())
    }

    /// How many faults happened in each thread.
    pub fn threads(&self) -> BTreeMap<&str, usize> {
        self.tally(|fault| &fault.schedule.moment.thread)
    }

    /// How many faults happened during each activity of the node.
    pub fn activities(&self) -> BTreeMap<&str, usize> {
        self.tally(|fault| fault.schedule.activity.name())
    }

    fn tally(&self, key: impl Fn(&Fault) -> &str) -> BTreeMap<&str, usize> {
        let mut counts = BTreeMap::new();
        for (_, run) in &self.runs {
            *counts.entry(key(&run.fault)).or_default() += 1;
        }
        counts
    }
}
