//! What the host campaign hits, and what it finds.

use super::fault::Fault;
use std::collections::BTreeMap;
use std::fmt;

/// Where a bit flips.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Target {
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
    pub(super) const ALL: [(Target, &str, u64); 6] = [
        (Target::Registers, "registers", 35),
        (Target::HotStack, "hot-stack", 20),
        (Target::HotHeap, "hot-heap", 12),
        (Target::Stack, "stack", 10),
        (Target::Heap, "heap", 20),
        (Target::Statics, "statics", 3),
    ];

    /// Its name in reports.
    pub(super) fn name(self) -> &'static str {
        Target::ALL[self as usize].1
    }

    pub(super) fn is_hot(self) -> bool {
        matches!(self, Target::HotStack | Target::HotHeap)
    }
}

/// The worst that a client saw after a fault, from harmless to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Outcome {
    /// Every request was answered.
    NoEffect,
    /// A request had to be repeated.
    Recovered,
    /// The node had to be started again.
    Exited,
    /// A client got bytes that were not an answer.
    Garbled,
    /// The node neither answered nor exited.
    Hung,
    /// The node refused its directory.
    CannotStart,
    /// An acknowledged write was missing.
    Lost,
    /// A read returned a value that nobody wrote.
    Wrong,
}

impl Outcome {
    /// Whether it must not happen.
    pub(super) fn is_failure(self) -> bool {
        self > Outcome::Exited
    }
}

/// A fault and what came of it.
#[derive(Clone, Debug)]
pub(super) struct Run {
    /// The fault.
    pub(super) fault: Fault,
    /// The word or register before the flip. If a replay finds another value, it may have hit another variable.
    pub(super) word: u64,
    /// The outcome.
    pub(super) outcome: Outcome,
    /// What exactly the client saw; may be empty.
    pub(super) detail: String,
    /// The warnings and errors of the nodes.
    pub(super) messages: Vec<String>,
}

impl fmt::Display for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Run { fault, word, .. } = self;
        write!(f, "{fault} (the word was {word:#x}): {:?}", self.outcome)?;
        if !self.detail.is_empty() {
            write!(f, ": {}", self.detail)?;
        }
        for line in &self.messages {
            write!(f, "\n    {line}")?;
        }
        Ok(())
    }
}

/// What a campaign found.
pub(super) struct Report {
    pub(super) runs: Vec<Run>,
}

impl Report {
    /// How many runs had each outcome.
    pub(super) fn outcomes(&self) -> BTreeMap<Outcome, usize> {
        let mut counts = BTreeMap::new();
        for run in &self.runs {
            *counts.entry(run.outcome).or_default() += 1;
        }
        counts
    }
}
