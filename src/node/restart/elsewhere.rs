//! Without `exec` and signals, a node cannot restart by itself.

use super::plan::Plan;
use crate::exit::{Code, Failed};
use pasc_node::{Node, Restarts, Stopper};
use std::sync::OnceLock;

static STOPPER: OnceLock<Stopper> = OnceLock::new();

pub(super) fn prepare(read: impl FnOnce() -> Result<Plan, Failed>) -> Result<Plan, Failed> {
    read()
}

pub(super) fn back_off() -> Result<Restarts, Failed> {
    Ok(Restarts::default())
}

pub(super) fn watch(node: &Node) {
    STOPPER.get_or_init(|| node.stopper());
}

pub(super) fn stop() {
    STOPPER.wait().stop();
}

pub(super) fn after_trap(_was_useful: bool) -> ! {
    std::process::exit(Code::Trap as i32)
}
