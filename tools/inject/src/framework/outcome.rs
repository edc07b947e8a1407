//! Outcomes of faults, and how many had each.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

macro_rules! outcomes {
    ($($name:ident $label:ident $shown:literal $text:literal;)+) => {
        /// What a fault led to.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
        pub enum Outcome { $(#[doc = $text] $name,)+ }

        impl Outcome {
            /// Every outcome.
            pub const ALL: &[Outcome] = &[$(Outcome::$name),+];

            /// The name in JSON reports.
            pub fn label(self) -> &'static str {
                match self { $(Outcome::$name => stringify!($label),)+ }
            }

            /// The name for people.
            pub fn name(self) -> &'static str {
                match self { $(Outcome::$name => $shown,)+ }
            }

            /// What it means.
            pub fn text(self) -> &'static str {
                match self { $(Outcome::$name => $text,)+ }
            }
        }

        /// How many faults had each outcome.
        #[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
        pub struct Counts { $(#[doc = $text] pub $label: u64,)+ }

        impl Counts {
            /// Counts faults.
            pub fn add(&mut self, outcome: Outcome, faults: u64) {
                match outcome { $(Outcome::$name => self.$label += faults,)+ }
            }

            /// How many had this outcome.
            pub fn of(&self, outcome: Outcome) -> u64 {
                match outcome { $(Outcome::$name => self.$label,)+ }
            }
        }
    };
}

outcomes! {
    Masked masked "masked" "no effect on outputs or state";
    Trapped trapped "trapped" "corruption detected; the process stopped before it sent anything wrong";
    Latent latent "latent" "no effect so far; the outputs are correct, but memory is still damaged";
    Exposed exposed "exposed" "a message left with a wrong checksum, so receivers drop it";
    Omitted omitted "omitted" "a message was lost, as on a bad network";
    RuntimeError runtime_error "runtime error" "only in reports of earlier releases; an invented or changed error now counts as silent";
    OmittedCommitted omitted_committed "output lost" "the message was handled, but an output was lost (included in omitted)";
    Crashed crashed "crashed" "the process crashed before it sent anything wrong";
    Hung hung "hung" "the process stopped responding and was killed";
    Sdc sdc "silent" "corrupt data or a wrong runtime error was sent or stored under a valid checksum (silent data corruption)";
}

impl Outcome {
    /// Whether another outcome includes this one.
    pub fn is_part(self) -> bool {
        matches!(self, Outcome::RuntimeError | Outcome::OmittedCommitted)
    }
}

impl Counts {
    /// All faults.
    pub fn total(&self) -> u64 {
        Outcome::ALL.iter().map(|outcome| self.of(*outcome)).sum()
    }

    /// The faults that had an effect: neither masked nor latent.
    pub(crate) fn with_effect(self) -> Counts {
        Counts {
            masked: 0,
            latent: 0,
            ..self
        }
    }

    /// The counts as reports give them: `omitted` includes the outcomes that are [part](Outcome::is_part)
    /// of it.
    pub(crate) fn including_parts(mut self) -> Counts {
        self.omitted += self.runtime_error + self.omitted_committed;
        self
    }

    /// Undoes [`Counts::including_parts`], so that each fault counts once.
    pub(crate) fn excluding_parts(mut self) -> Counts {
        let parts = self.runtime_error + self.omitted_committed;
        self.omitted = self.omitted.saturating_sub(parts);
        self
    }

    /// Adds the counts of another part of the campaign.
    pub(crate) fn merge(&mut self, other: &Counts) {
        for outcome in Outcome::ALL {
            self.add(*outcome, other.of(*outcome));
        }
    }
}

/// Counts, or tables of counts, that can be added up.
pub(crate) trait Accumulate: Default {
    fn accumulate(&mut self, other: &Self);
}

impl Accumulate for Counts {
    fn accumulate(&mut self, other: &Counts) {
        self.merge(other);
    }
}

impl Accumulate for Sparse {
    fn accumulate(&mut self, other: &Sparse) {
        self.0.merge(&other.0);
    }
}

impl<K: Ord + Clone, V: Accumulate> Accumulate for BTreeMap<K, V> {
    fn accumulate(&mut self, other: &Self) {
        for (key, value) in other {
            self.entry(key.clone()).or_default().accumulate(value);
        }
    }
}

/// Counts of which only those that are not 0 are written, by label: for tables with many rows.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(into = "BTreeMap<String, u64>", from = "BTreeMap<String, u64>")]
pub struct Sparse(pub Counts);

impl From<Sparse> for BTreeMap<String, u64> {
    fn from(counts: Sparse) -> BTreeMap<String, u64> {
        let found = Outcome::ALL
            .iter()
            .filter(|outcome| counts.0.of(**outcome) > 0);
        found
            .map(|outcome| (outcome.label().to_owned(), counts.0.of(*outcome)))
            .collect()
    }
}

impl From<BTreeMap<String, u64>> for Sparse {
    fn from(written: BTreeMap<String, u64>) -> Sparse {
        let mut counts = Counts::default();
        for outcome in Outcome::ALL {
            counts.add(*outcome, written.get(outcome.label()).copied().unwrap_or(0));
        }
        Sparse(counts)
    }
}
