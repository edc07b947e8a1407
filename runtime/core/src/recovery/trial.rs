//! Tries `on start` before anything is founded, because a state whose start has failed would serve without what it should have set up.

use super::{Error, ProcessError};
use pasc_host::compact::Origin;
use pasc_host::machine::{End, Machine};
use pasc_vm::process::{Batch, Input};
use std::time::UNIX_EPOCH;

/// Runs the handler on a machine of its own, and sends nothing.
pub fn try_start(origin: &Origin) -> Result<(), Error> {
    if !pasc_traces::jsonl::starts(&origin.program) {
        return Ok(());
    }
    let address = &origin.options.own_address;
    let started = Machine::start(origin.mode, &origin.program, &origin.options);
    let mut machine = started.map_err(|error| ProcessError::Start(error).of(address))?;
    let time = UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64;
    let start = pasc_vm::timer::start_input();
    match machine.handle(Input::new(1, time, &start), &mut Batch::default()) {
        End::Failed(error) => Err(Error::OnStart(address.clone(), error)),
        _ => Ok(()),
    }
}
