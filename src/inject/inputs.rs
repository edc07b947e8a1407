//! Reads the inputs of a campaign, and gives each error its exit code.

use pasc_console::exit::Failed;
use pasc_inject::{InputError, WorkloadInput, read_inputs};
use pasc_run::process::{ended, not_started};
use pasc_vm::Program;
use pasc_vm::process::Options;
use std::path::Path;

pub(crate) fn read(
    program: &Program,
    options: &Options,
    trace: &Path,
) -> Result<Vec<WorkloadInput>, Failed> {
    read_inputs(program, options, trace).map_err(|error| match error {
        InputError::Trace(problem) => problem.into(),
        InputError::Start(error) => not_started(&program.name, &error),
        InputError::Stopped(place, failure) => ended(&place, &failure),
    })
}
