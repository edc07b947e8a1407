//! Turns a trace into the inputs of a workload, including the start of the process and the timers that fire.

use super::workload::WorkloadInput;
use pasc_host::trace::{Host, Origin, start_before};
use pasc_traces::{Problem, Reader, Record, Whose};
use pasc_vm::Program;
use pasc_vm::process::{Failure, Lockstep, Options, StartError};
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
    let own = &options.own_address;
    let whose = Whose { program, own };
    let opened = Reader::open(trace, whose).map_err(|why| InputError::Trace(Problem::Broken(why)));
    let mut trace = opened?.kept_in_memory();
    let mut host = Host::<Lockstep>::start(Origin { whose, options }).map_err(InputError::Start)?;
    let mut inputs = Vec::new();
    loop {
        let record = trace.read().map_err(InputError::Trace)?;
        let mut handle = |host: &mut Host<Lockstep>, record: Record| {
            let stopped = |failure| InputError::Stopped(trace.place(), failure);
            host.handle(&record).map_err(stopped)?;
            inputs.push(WorkloadInput {
                ordinal: record.ordinal,
                time: record.time,
                frame: record.frame,
                crc: record.crc,
            });
            Ok(())
        };
        if record.as_ref().is_none_or(Record::is_intact)
            && std::mem::take(&mut host.starts)
            && let Some(start) = start_before(record.as_ref())
        {
            handle(&mut host, start)?;
        }
        let Some(record) = record else {
            return Ok(inputs);
        };
        let record = host.fired(record);
        handle(&mut host, record)?;
    }
}
