//! What clients asked and were told, and when.

use crate::config::Meaning;

/// One operation of a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Done {
    /// The client, from 0.
    pub client: u32,
    /// Its number among those of the client, from 1.
    pub seq: u64,
    /// What it means.
    pub kind: Meaning,
    /// The key, from 1.
    pub key: u32,
    /// What is written, appended or added.
    pub value: String,
    /// For `cas`: what must be there.
    pub old: String,
    /// When it was asked.
    pub asked: u64,
    /// When it was answered, if it was.
    pub answered: Option<u64>,
    /// The result, if the answer has one.
    pub result: Option<String>,
}

impl Done {
    /// The request, for people.
    pub fn text(&self) -> String {
        let Done { key, old, .. } = self;
        // Appended values end with a comma, so that the whole can be taken apart.
        let value = self.value.trim_end_matches(',');
        match self.kind {
            Meaning::Read => format!("read k{key}"),
            Meaning::Write => format!("write {value} to k{key}"),
            Meaning::Cas => format!("change k{key} from {old:?} to {value}"),
            Meaning::Append => format!("append {value} to k{key}"),
            Meaning::Add => format!("add {value} to k{key}"),
            Meaning::Other => format!("request {}", self.seq),
        }
    }

    /// The answer, for people.
    pub(crate) fn told(&self) -> String {
        match (self.answered, &self.result) {
            (None, _) => "no answer".to_owned(),
            (Some(_), None) if self.kind == Meaning::Read => "no value".to_owned(),
            (Some(_), None) => "done".to_owned(),
            (Some(_), Some(result)) => format!("{result:?}"),
        }
    }
}

/// The check that failed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Wrong {
    /// An invariant does not hold.
    Invariant,
    /// A history is not linearizable.
    Linearizability,
    /// An acknowledged operation is lost, or happened twice.
    Kept,
    /// Maps or messages of processes differ.
    Agreement,
    /// An operation is not answered in time.
    Progress,
    /// Corruption left a hardened process.
    Confinement,
    /// A process did not come back after a crash.
    Recovery,
    /// A handler failed.
    Errors,
    /// A healthy majority does not answer in time.
    Available,
    /// A healthy majority keeps the session of a dead client.
    Sessions,
    /// The optimised and the unoptimised build of a process disagree.
    Miscompile,
}

impl Wrong {
    /// Every check.
    pub const ALL: [Wrong; 11] = [
        Wrong::Invariant,
        Wrong::Linearizability,
        Wrong::Kept,
        Wrong::Agreement,
        Wrong::Progress,
        Wrong::Confinement,
        Wrong::Recovery,
        Wrong::Errors,
        Wrong::Available,
        Wrong::Sessions,
        Wrong::Miscompile,
    ];

    /// Its name in JSON and in replay files.
    pub fn name(&self) -> &'static str {
        match self {
            Wrong::Invariant => "invariant",
            Wrong::Linearizability => "linearizability",
            Wrong::Kept => "kept",
            Wrong::Agreement => "agreement",
            Wrong::Progress => "progress",
            Wrong::Confinement => "confinement",
            Wrong::Recovery => "recovery",
            Wrong::Errors => "errors",
            Wrong::Available => "available",
            Wrong::Sessions => "sessions",
            Wrong::Miscompile => "miscompile",
        }
    }

    /// What happened, in a few words.
    pub fn title(&self) -> &'static str {
        match self {
            Wrong::Invariant => "invariant violated",
            Wrong::Linearizability => "impossible answer",
            Wrong::Kept => "lost or repeated write",
            Wrong::Agreement => "processes disagree",
            Wrong::Progress => "no progress",
            Wrong::Confinement => "corruption escaped",
            Wrong::Recovery => "failed recovery",
            Wrong::Errors => "runtime error",
            Wrong::Available => "majority unavailable",
            Wrong::Sessions => "session never ends",
            Wrong::Miscompile => "bug in pasc",
        }
    }
}

/// A failed check.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// Which.
    pub wrong: Wrong,
    /// When, in microseconds.
    pub at: u64,
    /// A sentence, and lines that show it.
    pub text: String,
}

/// The result of a run.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// The seed.
    pub seed: u64,
    /// Failed checks.
    pub violations: Vec<Violation>,
    /// Why there is no verdict.
    pub undecided: Option<String>,
    /// Operations that were answered.
    pub operations: u64,
    /// Messages and firings that processes handled.
    pub messages: u64,
    /// What happened, by kind.
    pub faults: std::collections::BTreeMap<&'static str, u64>,
    /// How often another leads.
    pub leader_changes: u64,
    /// Acknowledged commands that are lost.
    pub lost: u64,
    /// Processes that clients named, and how often.
    pub suspects: std::collections::BTreeMap<String, u64>,
    /// Virtual time in microseconds.
    pub time: u64,
    /// A number that is the same for equal runs alone.
    pub digest: u64,
    /// What clients asked and were told.
    pub history: Vec<Done>,
    /// When each of the planned happenings happened, by its place in the schedule.
    pub happened: std::collections::BTreeMap<usize, u64>,
    /// Messages by name, as they were sent.
    pub sent: std::collections::BTreeMap<String, u64>,
    /// The most words of state of a process of each kind.
    pub words: std::collections::BTreeMap<String, u64>,
    /// Process whose state was corrupted, if one was.
    pub corrupted: Option<String>,
}
