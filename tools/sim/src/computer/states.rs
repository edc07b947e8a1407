//! Remembers every state that a process has had, to notice when a start puts together one that never existed.

use pasc_host::machine::Machine;
use pasc_host::replica::is_replicated;
use std::collections::HashSet;

#[derive(Default)]
pub(crate) struct States {
    digests: HashSet<u64>,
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
    pub(crate) fn add(&mut self, machine: &mut Machine) {
        self.digests.extend(digest(machine));
    }

    pub(super) fn check(&mut self, address: &str, machine: &mut Machine) {
        if digest(machine).is_some_and(|it| !self.digests.contains(&it)) {
            self.mixed = Some(address.to_owned());
        }
    }
}
