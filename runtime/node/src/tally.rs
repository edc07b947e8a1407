//! The counts that alerts watch, in a form that survives an automatic restart.
//!
//! A counter that began again at 0 could be back at its old value by the next scrape, and so hide a second fault.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};

/// Runtime errors are kept for this many processes of a node.
const PROCESSES: usize = 16;
const LENGTH: usize = Count::RuntimeErrors as usize + PROCESSES;

#[derive(Clone, Copy)]
pub(crate) enum Count {
    MemoryFaults,
    DiskRepairs,
    Divergences,
    Alarms,
    MemoryRefusals,
    EnvironmentErrors,
    RefusedLinks,
    TlsRefusals,
    /// Of the first process. Those of the others follow.
    RuntimeErrors,
}

/// A number for each [`Count`].
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct Tally([u64; LENGTH]);

static THIS_RUN: [AtomicU64; LENGTH] = [const { AtomicU64::new(0) }; LENGTH];

impl Tally {
    /// What the node has last noted. A signal handler may call this.
    pub fn of_this_run() -> Tally {
        Tally(
            THIS_RUN
                .each_ref()
                .map(|count| count.load(Ordering::Relaxed)),
        )
    }

    /// Reads what `Display` has written.
    pub fn parse(text: &str) -> Option<Tally> {
        let counts = text.split_whitespace().map(|count| count.parse().ok());
        counts
            .collect::<Option<Vec<_>>>()?
            .try_into()
            .ok()
            .map(Tally)
    }

    /// Adds the counts of another run.
    pub fn include(&mut self, other: Tally) {
        for (own, other) in self.0.iter_mut().zip(other.0) {
            *own = own.saturating_add(other);
        }
    }

    #[cfg(feature = "metrics")]
    pub(crate) fn get(&self, count: Count) -> u64 {
        self.0[count as usize]
    }

    #[cfg(feature = "metrics")]
    pub(crate) fn runtime_errors(&self, process: usize) -> u64 {
        *self
            .0
            .get(Count::RuntimeErrors as usize + process)
            .unwrap_or(&0)
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|count| write!(f, "{count} "))
    }
}

pub(crate) fn note(count: Count, value: u64) {
    THIS_RUN[count as usize].store(value, Ordering::Relaxed);
}

pub(crate) fn note_runtime_errors(process: usize, value: u64) {
    if let Some(count) = THIS_RUN.get(Count::RuntimeErrors as usize + process) {
        count.store(value, Ordering::Relaxed);
    }
}
