//! Restores several nodes as one change.
//!
//! Each node is replaced atomically, but a command can be interrupted between two of them. Those with the old state could then
//! form a majority, and serve it. So a file beside each directory keeps the node from starting until it has been restored.

use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_node::{has_state, replace_file};
use std::fs::{self, File};
use std::io::{self, ErrorKind};

fn mark_name(plan: &Plan, node: usize) -> String {
    format!("{}.restoring", plan.members.nodes[node])
}

fn holds_state(plan: &Plan, node: usize) -> bool {
    has_state(&plan.directory().join(&plan.members.nodes[node])).unwrap_or(true)
}

fn mark(plan: &Plan, node: usize) -> Result<(), Failed> {
    let (directory, name) = (plan.directory(), mark_name(plan, node));
    let is_forbidden = |error: &io::Error| {
        [ErrorKind::PermissionDenied, ErrorKind::ReadOnlyFilesystem].contains(&error.kind())
    };
    match replace_file(&directory, &name, b"") {
        // The nodes' directories may be mount points, and the only places that can be written.
        Err(error) if is_forbidden(&error) => Ok(()),
        marked => marked.map_err(|error| Failed::write(directory.join(name).display(), &error)),
    }
}

fn unmark(plan: &Plan, node: usize) -> Result<(), Failed> {
    let file = plan.directory().join(mark_name(plan, node));
    if !file.exists() {
        return Ok(());
    }
    fs::remove_file(&file)
        .and_then(|()| File::open(plan.directory())?.sync_all())
        .map_err(|error| Failed::write(file.display(), &error))
}

/// Calls `restore` for each node, and `report` with its result.
pub(crate) fn restore_each<T>(
    plan: &Plan,
    nodes: &[usize],
    mut restore: impl FnMut(usize) -> Result<T, Failed>,
    mut report: impl FnMut(T),
) -> Result<(), Failed> {
    let Some((&first, others)) = nodes.split_first() else {
        return Ok(());
    };
    let is_marked = |node| plan.directory().join(mark_name(plan, node)).exists();
    let mut unmarked = others.to_vec();
    unmarked.retain(|node| holds_state(plan, *node) && !is_marked(*node));
    let marked = unmarked.iter().try_for_each(|node| mark(plan, *node));
    let restored = marked.and_then(|()| restore(first));
    if restored.is_err() {
        unmarked.iter().try_for_each(|node| unmark(plan, *node))?;
    }
    let restored = restored?;
    unmark(plan, first)?;
    report(restored);
    for &node in others {
        let restored = restore(node)?;
        unmark(plan, node)?;
        report(restored);
    }
    Ok(())
}

/// Refuses a node that still has the state which an interrupted restore was to replace.
pub fn check_no_restore_is_pending(plan: &Plan, node: usize) -> Result<(), Failed> {
    let file = plan.directory().join(mark_name(plan, node));
    if !file.exists() || !holds_state(plan, node) {
        return unmark(plan, node);
    }
    Err(Failed::usage(format!(
        "a restore was interrupted before it reached {}. Repeat it with `--replace`. To keep this node's old state instead, delete {}",
        plan.members.nodes[node],
        file.display()
    )))
}
