//! How to run a trace, and what to show.

use super::inspect::Question;
use super::printer::Printing;
use crate::process::{Subject, TimersBy};
use clap::ValueEnum;
use pasc_host::config::ModeName;
use pasc_traces::Whose;
use std::path::{Path, PathBuf};

/// The options of `pasc run` that apply to all processes.
#[derive(Clone)]
pub struct Settings<'a> {
    /// The mode of the processes.
    pub mode: ModeName,
    /// When timers fire.
    pub timers: TimersBy,
    /// The number of inputs after which the run stops.
    pub until: Option<u64>,
    /// Whether malformed lines are only a warning.
    pub skips_malformed: bool,
    /// Whether invariants are checked after every input.
    pub checks_invariants: bool,
    /// Whether processes repair damaged state instead of trapping.
    pub repairs: bool,
    /// Bits to flip, each as `INPUT:PLACE:BIT`.
    pub flips: &'a [String],
    /// The format of the outputs.
    pub output: OutputForm,
    /// A file to compare the outputs with, instead of printing them.
    pub expect: Option<&'a Path>,
    /// Which states to print.
    pub state: Option<StateForm>,
    /// How to print the counts.
    pub stats: Option<StatsForm>,
}

/// All that one side of a run starts from.
pub(crate) struct Plan<'a> {
    pub(crate) subjects: Vec<Subject>,
    pub(crate) settings: Settings<'a>,
    pub(crate) job: Job,
    /// The time of the saved state that the first process continues from.
    pub(crate) resumed_at: Option<u64>,
}

impl Plan<'_> {
    /// Whether something else than stdout gets the outputs.
    pub(super) fn withholds_outputs(&self) -> bool {
        self.settings.expect.is_some() || self.job.question.is_some()
    }

    pub(super) fn processes(&self) -> Vec<Whose<'_>> {
        self.subjects.iter().map(Subject::whose).collect()
    }
}

/// What a run reads and prints, and the options for which the released [`Settings`] have no field.
#[derive(Default)]
pub(crate) struct Job {
    pub(crate) files: Vec<PathBuf>,
    pub(crate) reading: pasc_traces::foreign::Options,
    /// Whether messages to `self` and late inputs are handled.
    pub(crate) is_service: bool,
    /// The time that passes after the last input.
    pub(crate) advance_us: u64,
    pub(crate) printing: Printing,
    /// Whether Ctrl-C lets the run print what it has.
    pub(crate) defers_interrupt: bool,
    /// What to print instead of the outputs.
    pub(crate) question: Option<Question>,
}

/// The form of the outputs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum OutputForm {
    /// One JSON object per line
    Jsonl,
    /// The binary frames that are sent over the network
    Frames,
}

/// Which states are written.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum StateForm {
    /// The whole state at the end of the run
    Final,
    /// The whole state at the start, then every variable that changes
    Changes,
}

/// How counts are written.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum StatsForm {
    /// A table on stderr
    Text,
    /// A JSON object on stdout, without the running time
    Json,
}
