//! One process that is fed with records, in any mode, and the exit codes of its failures.

use clap::ValueEnum;
use pasc_console::exit::Failed;
pub use pasc_job::machine::{MAX_CONSEQUENCES, Process, ended, not_started};
use pasc_job::options::schedule;
use pasc_job::plan::Plan;
use pasc_job::replay::Replay;
use pasc_job::world::start_machines;
use pasc_traces::{Record, Whose};
use pasc_vm::Program;
use pasc_vm::process::Options;
use std::path::Path;

/// When timers fire.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum TimersBy {
    /// Fire a timer only where the trace contains a line for it
    Trace,
    /// Fire each timer at its deadline, according to the timestamps in the trace
    Auto,
}

impl TimersBy {
    pub(crate) fn of_plan(self) -> schedule::TimersBy {
        match self {
            TimersBy::Trace => schedule::TimersBy::Trace,
            TimersBy::Auto => schedule::TimersBy::Auto,
        }
    }
}

/// Evaluates an expression with `$M` as the mode's type in `pasc_vm` or `pasc_vm_probed`.
#[macro_export]
macro_rules! in_mode {
    ($mode:expr, $machine:ident::$M:ident => $run:expr) => {
        match $mode {
            pasc_host::config::ModeName::Plain => {
                type $M = $machine::process::Plain;
                $run
            }
            pasc_host::config::ModeName::Hardened => {
                type $M = $machine::process::Hardened;
                $run
            }
        }
    };
}

/// A program with the options of its process.
pub struct Subject {
    /// What messages call the program.
    pub name: String,
    /// The program.
    pub program: Program,
    /// Its address, parameters and limits.
    pub options: Options,
}

impl Subject {
    /// The program and its address, which give meaning to a trace.
    pub fn whose(&self) -> Whose<'_> {
        let (program, own) = (&self.program, &self.options.own_address);
        Whose { program, own }
    }

    pub(crate) fn of_plan(&self) -> pasc_job::machine::Subject {
        pasc_job::machine::Subject {
            name: self.name.clone(),
            program: self.program.clone(),
            options: self.options.clone(),
        }
    }

    /// Runs a trace once, and returns exactly what the process was given: its start, and timers with their orders.
    /// Inputs that fail or are refused are among them.
    pub fn inputs(&self, trace: &Path) -> Result<Vec<Record>, Failed> {
        let plan = Plan::of_trace(vec![self.of_plan()], trace);
        Ok(Replay::open(&plan)?.inputs(&mut start_machines(&plan, None)?)?)
    }
}
