//! Remembers every state that a process has had, to notice when a start puts together one that never existed.

use pasc_host::machine::Machine;
use pasc_service::is_replicated;
use std::collections::HashMap;

#[derive(Default)]
pub(crate) struct States {
    /// Each with whether a running node has had it.
    digests: HashMap<u64, bool>,
    /// A process whose files have held an unknown state.
    pub(crate) mixed: Option<String>,
}

/// The state of a replicated program has a check of its own, which follows it through upgrades.
fn digest(machine: &mut Machine) -> Option<u64> {
    if is_replicated(machine.program()) {
        None
    } else {
        machine.digest().ok()
    }
}

impl States {
    pub(crate) fn add(&mut self, machine: &mut Machine, has_run: bool) {
        if let Some(digest) = digest(machine) {
            self.digests.entry(digest).or_insert(has_run);
        }
    }

    pub(crate) fn has_run(&self, machine: &mut Machine) -> bool {
        digest(machine).is_some_and(|it| self.digests.get(&it) == Some(&true))
    }

    pub(super) fn check(&mut self, address: &str, machine: &mut Machine) {
        if digest(machine).is_some_and(|it| !self.digests.contains_key(&it)) {
            self.mixed = Some(address.to_owned());
        }
    }
}
