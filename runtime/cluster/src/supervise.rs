//! Runs one node until it is stopped.
//!
//! Once corruption is detected, nothing in memory can be trusted. So the process replaces itself with a new one, which
//! recovers from disk.

use crate::obstacles::{PORT_ADVICE, wait_for_address};
use crate::restart::{self, Cause};
use pasc_console::exit::{Code, Failed};
use pasc_node::memory::{self, Policy};
use pasc_node::{Ended, Extras, Node, Setup};
use std::io::ErrorKind;

/// Starts a node and serves. Call [`restart::prepare`] first.
pub fn supervise(setup: Setup, extras: Extras) -> Result<Code, Failed> {
    let ports = setup.ports.iter().map(|port| port.listen);
    for address in ports.chain([setup.listen]).chain(extras.metrics) {
        wait_for_address(address, restart::has_restarted());
    }
    let directory = setup.directory.clone();
    let is_new = !directory.exists();
    restart::watch_threads(&setup)?;
    let mut node = match Policy::Abort.apply(|| Node::start_with(setup, extras)) {
        Err(error) if memory::refusals() > 0 => return Err(Failed::io(error)),
        Err(error) if error.is_corruption() => {
            log::error!("corruption detected: {error}");
            restart::after(Cause::Trap, false)
        }
        started => started.map_err(failed)?,
    };
    if is_new && directory.exists() {
        log::info!("found no saved state; created {}", directory.display());
    }
    restart::watch(&node);
    match node.run() {
        Ok(Ended::Stopped) => {
            log::info!("stopped");
            Ok(Code::Done)
        }
        Ok(Ended::Corrupted(why)) if node.has_damaged_code() => Err(Failed::new(
            Code::Trap,
            format!(
                "corruption detected: {why}. The system's cache of that file may be damaged, so reboot this machine"
            ),
        )),
        Ok(Ended::Corrupted(why)) => {
            log::error!("corruption detected: {why}");
            restart::after(Cause::Trap, node.was_useful())
        }
        Err(error) if error.is_out_of_memory() => {
            log::error!("{error}");
            restart::after(Cause::Memory, node.was_useful())
        }
        Err(error) => Err(failed(error)),
    }
}

fn failed(failed: pasc_node::Failed) -> Failed {
    match &failed {
        pasc_node::Failed::Setup(text) => Failed::usage(text),
        pasc_node::Failed::Network(_, error) if error.kind() == ErrorKind::AddrInUse => {
            Failed::io(format!("{failed}. {PORT_ADVICE}"))
        }
        _ => Failed::io(failed),
    }
}
