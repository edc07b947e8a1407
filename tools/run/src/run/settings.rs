//! How to run a trace, and what to show.

use crate::process::{Subject, TimersBy};
use clap::ValueEnum;
use pasc_host::config::ModeName;
use pasc_job::options::printing::Format;
use pasc_job::plan::{Delivery, Plan, Reports};
use pasc_traces::doubt::Cause;
use std::path::Path;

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

impl Settings<'_> {
    pub(super) fn plan(&self, subjects: &[Subject], trace: &Path) -> Plan {
        let mut plan = Plan {
            mode: self.mode,
            repairs: self.repairs,
            timers: self.timers.of_plan(),
            until: self.until,
            reports: reports(self.state, self.stats),
            ..Plan::of_trace(subjects.iter().map(Subject::of_plan).collect(), trace)
        };
        if self.skips_malformed {
            plan.policy.allowed.push(Cause::Malformed);
        }
        if self.output == OutputForm::Frames {
            plan.stdout.format = Format::Frames;
        }
        if self.expect.is_some() {
            plan.delivery = Delivery::Withhold;
        }
        plan
    }
}

pub(crate) fn reports(state: Option<StateForm>, stats: Option<StatsForm>) -> Reports {
    Reports {
        final_state: state == Some(StateForm::Final),
        state_changes: state == Some(StateForm::Changes),
        stats_table: stats == Some(StatsForm::Text),
        stats_json: stats == Some(StatsForm::Json),
    }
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
