//! Without `exec` and signals, a node cannot restart by itself.

use crate::plan::Plan;
use pasc_console::exit::{Code, Failed};
use pasc_node::{Node, Restarts, Stopper};
use std::sync::OnceLock;

static STOPPER: OnceLock<Stopper> = OnceLock::new();

/// Returns the plan from `read`.
pub fn prepare(read: impl FnOnce() -> Result<Plan, Failed>) -> Result<Plan, Failed> {
    read()
}

/// There have been no restarts.
pub fn back_off() -> Result<Restarts, Failed> {
    Ok(Restarts::default())
}

pub(crate) fn watch(node: &Node) {
    STOPPER.get_or_init(|| node.stopper());
}

/// Stops the node once it runs.
pub fn stop() {
    STOPPER.wait().stop();
}

pub(crate) fn after_trap(_was_useful: bool) -> ! {
    std::process::exit(Code::Trap as i32)
}
