//! Reads the file `NODE.restoring`, which an interrupted restore of 0.1.1 or earlier has left beside each directory that it had yet to reach.
//! Also recognises the states of `std.service`, which releases up to 0.1.4 had.

use crate::environment::{Environment, Place};
use crate::stored::has_variables;
use pasc_cluster::Plan;
use pasc_core::storage::directory::has_state;
use pasc_core::storage::files::{Files, parent};
use pasc_vm::upgrade::Schema;
use std::io;

fn mark(environment: &dyn Environment, plan: &Plan, node: usize) -> Place {
    let name = format!("{}.restoring", plan.members.nodes[node]);
    environment.locate(&plan.directory().join(name))
}

pub(crate) fn remove_mark(
    environment: &dyn Environment,
    plan: &Plan,
    node: usize,
) -> io::Result<()> {
    let mark = mark(environment, plan, node);
    if !mark.is_file() {
        return Ok(());
    }
    mark.system.remove(&mark.path)?;
    Files::new(&mark.system, parent(&mark.path)).sync()
}

/// Why a node may not start. Such a mark counts only while its directory has state.
pub(crate) fn unfinished_restore(
    environment: &dyn Environment,
    plan: &Plan,
    node: usize,
    files: &Files,
) -> io::Result<Option<String>> {
    let mark = mark(environment, plan, node);
    if !mark.is_file() || !has_state(files)? {
        return remove_mark(environment, plan, node).map(|()| None);
    }
    Ok(Some(format!(
        "a restore was interrupted before it reached {}. Repeat it with `--replace`. To keep this node's old state instead, delete {}",
        plan.members.nodes[node],
        mark.path.display()
    )))
}

/// `std.service` replicates only `data`.
pub(crate) fn uses_std_service(schema: &Schema) -> bool {
    has_variables(schema, &["data", "last_calls", "call_digest", "next_slot"])
}
