//! Decides whether nodes without a state may start. They cannot tell a first start from a lost or unmounted disk, so the operator must.

use pasc_cluster::Plan;
use pasc_console::exit::Failed;
use pasc_console::report::{is_terminal, say};
use pasc_core::identity::Identity;
use pasc_core::settings::Settings;
use pasc_host::config::Durability;
use pasc_node::Endpoint;
use pasc_node::backup::IDENTITY_TARGET;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// A file of this name beside the nodes' directories gives consent once, where nobody can add an option for one start.
const MARKER: &str = "new-state";
const PATIENCE: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(250);

/// The directories of the nodes that one command starts.
pub(super) struct Directories<'d> {
    pub(super) parent: &'d Path,
    pub(super) nodes: &'d [String],
}

impl Directories<'_> {
    /// Whether all are empty. Refuses `--new-state` otherwise, so that it cannot stay in a script.
    pub(super) fn are_new(&self, new_state: bool) -> Result<bool, Failed> {
        for directory in self.nodes.iter().map(|node| self.parent.join(node)) {
            // The node itself explains why it cannot read its directory.
            if !pasc_node::has_state(&directory).unwrap_or(true) {
                continue;
            }
            if new_state {
                return Err(Failed::in_file(
                    &directory,
                    "it has a state already, so leave out `--new-state`, which is only for the first start",
                ));
            }
            self.take_marker();
            return Ok(false);
        }
        Ok(true)
    }

    /// Fails unless the operator wants a new state.
    pub(super) fn require_consent(&self, new_state: bool) -> Result<(), Failed> {
        if self.has_consent(new_state) || self.ask() {
            return Ok(());
        }
        Err(Failed::usage(format!(
            "{} has no state. Nothing was changed. If this is the first start, add `--new-state`; otherwise check the path, and that its disk is mounted",
            self.shown().display()
        )))
    }

    fn has_consent(&self, new_state: bool) -> bool {
        new_state || pasc_node::is_throwaway() || self.parent.join(MARKER).exists()
    }

    fn take_marker(&self) {
        // Usually, there is none.
        let _ = std::fs::remove_file(self.parent.join(MARKER));
    }

    fn ask(&self) -> bool {
        if !is_terminal() || !std::io::stdin().is_terminal() {
            return false;
        }
        say(format!(
            "{} has no state. Start a new, empty one? [y/N]",
            self.shown().display()
        ));
        let answer = std::io::stdin().lines().next().and_then(Result::ok);
        answer.is_some_and(|it| ["y", "yes"].contains(&&*it.trim().to_lowercase()))
    }

    fn shown(&self) -> PathBuf {
        match self.nodes {
            [only] => self.parent.join(only),
            _ => self.parent.to_owned(),
        }
    }
}

/// Returns once these nodes may start: they have a state, the operator wants a new one, or a cluster exists that can give them its own.
pub(super) fn allow(plan: &Plan, nodes: &[usize], new_state: bool) -> Result<(), Failed> {
    let keeps = |node: &usize| {
        plan.on(*node)
            .any(|(_, kind)| kind.durability != Durability::None)
    };
    let names = nodes.iter().filter(|node| keeps(node));
    let directories = Directories {
        parent: &plan.directory(),
        nodes: &Vec::from_iter(names.map(|node| plan.members.nodes[*node].clone())),
    };
    if directories.nodes.is_empty() || !directories.are_new(new_state)? {
        return Ok(());
    }
    match *nodes {
        [node] if can_copy(plan, node) => {
            if let Some(member) = find_cluster(plan, node, &directories, new_state) {
                return super::credential::check_matches(plan, member);
            }
        }
        _ => directories.require_consent(new_state)?,
    }
    for resident in nodes.iter().flat_map(|node| plan.residents(*node)) {
        pasc_core::recovery::try_start(&resident.origin)
            .map_err(|error| Failed::usage(error.to_string()))?;
    }
    directories.take_marker();
    Ok(())
}

fn can_copy(plan: &Plan, node: usize) -> bool {
    Settings::of(
        &plan.config,
        &plan.members,
        &Vec::from_iter(&plan.programs),
        node,
    )
    .heals
}

/// Waits until a member of an existing cluster answers, or the operator consents to a new one. Returns that member.
fn find_cluster(
    plan: &Plan,
    node: usize,
    directories: &Directories,
    new_state: bool,
) -> Option<usize> {
    let mut has_asked = false;
    while !directories.has_consent(new_state) {
        let mut members = 0..plan.members.nodes.len();
        if let Some(member) = members.find(|other| *other != node && has_cluster(plan, *other)) {
            return Some(member);
        }
        if !std::mem::replace(&mut has_asked, true) {
            if directories.ask() {
                break;
            }
            say(format!(
                "{} has no state, so this node waits for a member of its cluster. To found a new cluster, start each member with `--new-state`",
                directories.shown().display()
            ));
        }
        std::thread::sleep(PAUSE);
    }
    None
}

fn has_cluster(plan: &Plan, node: usize) -> bool {
    let ask = || {
        let answer = Endpoint::from(plan.look_up(node).ok()?).get(IDENTITY_TARGET, PATIENCE);
        serde_json::from_reader::<_, Identity>(answer.ok()?).ok()
    };
    ask().is_some_and(|it| {
        it.cluster == plan.config.name && (it.id().is_some() || it.is_continued())
    })
}
