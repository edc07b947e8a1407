//! Turns a trace into the inputs of a workload, including the start of the process and the timers that fire.

use super::workload::WorkloadInput;
use pasc_job::describe::plan::Plan;
use pasc_job::run::machine::{Process, Subject};
use pasc_job::run::replay::{Halt, Replay};
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::{Problem, Record};
use pasc_vm::Program;
use pasc_vm::process::{Failure, Options, StartError};
use std::path::Path;

/// Why a trace gives no inputs.
#[derive(Debug)]
pub enum InputError {
    /// The trace cannot be read.
    Trace(Problem),
    /// The process does not start.
    Start(StartError),
    /// The process stopped at this place of the trace.
    Stopped(String, Failure),
}

/// Runs the trace once, because the orders of the process decide what a firing timer delivers. Inputs that
/// are refused, or whose handler fails, are part of the workload too.
pub fn read_inputs(
    program: &Program,
    options: &Options,
    trace: &Path,
) -> Result<Vec<WorkloadInput>, InputError> {
    let subject = Subject {
        name: program.name.clone(),
        program: program.clone(),
        options: options.clone(),
    };
    let plan = Plan::of_trace(vec![subject], trace);
    let error = |halt| match halt {
        Halt::Trace(problem) => InputError::Trace(problem),
        Halt::Stopped(place, failure) => InputError::Stopped(place, failure),
        Halt::Other(failed) => {
            InputError::Trace(Doubt::new(Cause::Malformed, None, failed.text).into())
        }
    };
    let mut replay = Replay::open(&plan).map_err(error)?;
    let machine =
        Process::start(plan.mode, plan.subjects[0].whose(), options).map_err(InputError::Start)?;
    let records = replay.inputs(&mut [machine]).map_err(error)?;
    Ok(records.into_iter().map(WorkloadInput::of_record).collect())
}

impl WorkloadInput {
    pub fn of_record(record: Record) -> WorkloadInput {
        WorkloadInput {
            ordinal: record.ordinal,
            time: record.time,
            frame: record.frame,
            crc: record.crc,
        }
    }
}
