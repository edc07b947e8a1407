//! Runs one node until it is stopped.
//!
//! Once corruption is detected, nothing in memory can be trusted. So the process replaces itself with a new one, which
//! recovers from disk.

use crate::restart;
use pasc_console::exit::{Code, Failed};
use pasc_node::{Ended, Extras, Node, Setup};
use std::io::ErrorKind;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Starts a node and serves. Call [`restart::prepare`] first.
pub fn supervise(setup: Setup, extras: Extras) -> Result<Code, Failed> {
    let directory = setup.directory.clone();
    let is_new = !directory.exists();
    let mut node = match Node::start_with(setup, extras) {
        Err(error) if error.is_corruption() => {
            log::error!("corruption detected: {error}");
            restart::after_trap(false)
        }
        started => started.map_err(failed)?,
    };
    if is_new && directory.exists() {
        log::info!("found no saved state; created {}", directory.display());
    }
    restart::watch(&node);
    // A bit that flips in the node's own memory may make it panic, so a panic is taken for corruption.
    let ended = catch_unwind(AssertUnwindSafe(|| node.run()));
    let ended = ended.unwrap_or_else(|_| Ok(Ended::Corrupted("the node panicked".to_owned())));
    match ended.map_err(failed)? {
        Ended::Stopped => {
            log::info!("stopped");
            Ok(Code::Done)
        }
        Ended::Corrupted(why) if node.has_damaged_code() => Err(Failed::new(
            Code::Trap,
            format!(
                "corruption detected: {why}. The system's cache of that file may be damaged, so reboot this machine"
            ),
        )),
        Ended::Corrupted(why) => {
            log::error!("corruption detected: {why}");
            restart::after_trap(node.was_useful())
        }
    }
}

fn failed(failed: pasc_node::Failed) -> Failed {
    let code = match failed {
        pasc_node::Failed::Setup(_) => Code::Usage,
        _ => Code::Io,
    };
    let advice = match &failed {
        pasc_node::Failed::Network(_, error) if error.kind() == ErrorKind::AddrInUse => {
            ". Stop the other server, or choose other ports (for `pasc serve`, with `--port`)"
        }
        _ => "",
    };
    Failed::new(code, format!("{failed}{advice}"))
}
