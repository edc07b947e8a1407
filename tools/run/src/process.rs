//! One process that is fed with records, in any mode, and the exit codes of its failures.

use clap::ValueEnum;
use pasc_console::exit::Failed;
use pasc_host::config::ModeName;
use pasc_host::trace::{Host, start_before};
pub(crate) use pasc_job::machine::{MAX_CONSEQUENCES, Machines, Process, resume, start};
use pasc_traces::{Reader, Record, Whose, jsonl};
use pasc_vm::Program;
use pasc_vm::process::{Failure, Mode, Options, StartError};
use std::path::Path;

/// When timers fire.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum TimersBy {
    /// Fire a timer only where the trace contains a line for it
    Trace,
    /// Fire each timer at its deadline, according to the timestamps in the trace
    Auto,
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
            pasc_host::config::ModeName::Lockstep | pasc_host::config::ModeName::Sequential => {
                type $M = $machine::process::Lockstep;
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

    pub(crate) fn start(&self, mode: ModeName) -> Result<Box<dyn Process<'_> + '_>, Failed> {
        start(mode, self.whose(), &self.options).map_err(|error| not_started(&self.name, &error))
    }

    /// Runs a trace once, and returns exactly what the process was given: its start, and timers with their orders.
    /// Inputs that fail or are refused are among them.
    pub fn inputs(&self, trace: &Path) -> Result<Vec<Record>, Failed> {
        let mut trace = Reader::open(trace, self.whose())?.kept_in_memory();
        let started = start(ModeName::Lockstep, self.whose(), &self.options);
        let mut process = started.map_err(|error| not_started(&self.program.name, &error))?;
        let mut must_start = jsonl::starts(&self.program);
        let mut inputs = Vec::new();
        loop {
            let record = trace.read()?;
            let is_last = record.is_none();
            let starts =
                record.as_ref().is_none_or(Record::is_intact) && std::mem::take(&mut must_start);
            let start = starts.then(|| start_before(record.as_ref())).flatten();
            for record in start.into_iter().chain(record) {
                let record = process.fired(record);
                let handled = process.handle(&record);
                handled.map_err(|failure| ended(&trace.place(), &failure))?;
                inputs.push(record);
            }
            if is_last {
                return Ok(inputs);
            }
        }
    }
}

/// Describes the first invariant of a process that does not hold, with the values of the state.
#[doc(hidden)]
pub fn violation<'p, M: Mode + 'p>(host: &mut Host<'p, M>) -> Result<Option<String>, Failure> {
    (host as &mut dyn Process).violation()
}

/// A failure that ends the run.
pub fn ended(place: &str, failure: &Failure) -> Failed {
    pasc_job::machine::ended(place, failure)
}

/// Why a process did not start, with the code that this has.
pub fn not_started(name: &str, error: &StartError) -> Failed {
    pasc_job::machine::not_started(name, error)
}
