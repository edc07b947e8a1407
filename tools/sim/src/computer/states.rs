//! Remembers every state that a process has had, to notice when a start puts together one that never existed.
//!
//! The state of a replicated program has a check of its own, which follows it through upgrades.

use pasc_core::service::is_replicated;
use pasc_host::guard::checksum;
use pasc_host::machine::Machine;
use std::collections::{HashMap, HashSet};

#[derive(Default)]
pub(crate) struct States {
    /// Each with whether a running node has had it.
    digests: HashMap<u64, bool>,
    /// The checksums of both copies of each state whose copies differed. Such a state has no digest, but its last commit may have
    /// been saved. A start must then load one of the two copies.
    differing_copies: HashSet<u64>,
    /// A process whose files have held an unknown state.
    pub(crate) mixed: Option<String>,
}

fn digest(machine: &mut Machine) -> Option<u64> {
    if is_replicated(machine.program()) {
        None
    } else {
        machine.digest().ok()
    }
}

/// Zeros at the end are left out, because a loaded state may have fewer spare pages.
fn checksums_of_copies(machine: &mut Machine) -> impl Iterator<Item = u64> {
    machine.copies().into_iter().map(|words| {
        let mut words = words.to_vec();
        while words.pop_if(|word| *word == 0).is_some() {}
        checksum(&words)
    })
}

impl States {
    pub(crate) fn add(&mut self, machine: &mut Machine, has_run: bool) {
        match digest(machine) {
            Some(digest) => _ = self.digests.entry(digest).or_insert(has_run),
            None if is_replicated(machine.program()) => {}
            None => self.differing_copies.extend(checksums_of_copies(machine)),
        }
    }

    pub(crate) fn has_run(&self, machine: &mut Machine) -> bool {
        digest(machine).is_some_and(|it| self.digests.get(&it) == Some(&true))
    }

    pub(super) fn check(&mut self, address: &str, machine: &mut Machine) {
        if digest(machine).is_some_and(|it| !self.digests.contains_key(&it))
            && !checksums_of_copies(machine).any(|it| self.differing_copies.contains(&it))
        {
            self.mixed = Some(address.to_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use pasc_host::config::ModeName;
    use pasc_vm::Options;

    fn machine(total: i64) -> Machine {
        let source = format!("state {{ total: int = {total} }}");
        let compiled = pasc_lang::compile(&pasc_lang::SourceFile::new("total.pasc", source));
        let program = compiled.expect("it compiles").program;
        Machine::start(ModeName::Hardened, &program, &Options::reproducible("a"))
            .expect("it starts")
    }

    #[test]
    fn a_state_with_one_damaged_copy_may_be_loaded_but_no_other() {
        for copy in 0..2 {
            let (mut states, mut damaged) = (States::default(), machine(1));
            damaged.flip(copy, pasc_vm::abi::ROOT as usize, 7);
            states.add(&mut damaged, true);
            assert!(states.digests.is_empty());
            states.check("a", &mut machine(1));
            assert_eq!(states.mixed, None);
            states.check("a", &mut machine(2));
            assert_eq!(states.mixed.as_deref(), Some("a"));
        }
    }
}
