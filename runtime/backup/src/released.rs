//! What a restore must know about earlier releases.
//!
//! Up to `7fa589d`, a restore marked only the nodes that it had yet to reach, with a file beside each directory. Up to `836a23e`, a node
//! tells its cluster only in its status.

use crate::environment::{Environment, Place, Running};
use pasc_cluster::{Plan, remote};
use pasc_core::storage::directory::has_state;
use pasc_core::storage::files::{Files, parent};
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

pub(crate) fn look_at(plan: &Plan, node: &str, place: &str) -> Option<Running> {
    let status = remote::status(&plan.endpoint_of_unlisted(node, place).ok()?).ok()?;
    Some(Running::Released {
        id: status["identity"].as_str().map(str::to_owned),
        is_ready: status["ready"] != false,
    })
}
