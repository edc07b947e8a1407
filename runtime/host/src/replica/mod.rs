//! Runs any program as a member of a replicated service. Nodes and the simulator follow these rules.
//!
//! The program is compiled together with `examples/paxos/service/pasc_service.pasc`, which keeps the position in the log, the
//! idempotency keys and the mailboxes in the same state. Only entries of the log commit anything, and all members run under one
//! address with one hash key, so their states are equal word for word. The state also holds the active program, so every snapshot,
//! backup and copy brings it along.

mod body;
pub mod calls;
mod check;
mod run;
mod schedule;
mod version;

pub use check::{is_reserved, refusals, routes};
pub use run::Replica;
pub use version::Version;
pub(crate) use version::{restore, switch};

use crate::compact::Origin;
use pasc_vm::Program;

/// The variable that holds the active [`Version`].
const VERSION: &str = "pasc_version";

/// Whether a program was built to be replicated.
pub fn is_replicated(program: &Program) -> bool {
    let variables = program.types.fields(program.state_record);
    variables.iter().any(|variable| variable.name == VERSION)
}

/// How large the saved state of a process can be. The limits of a service are in its state, not in its options.
pub fn most_state_words(origin: &Origin) -> u64 {
    match is_replicated(&origin.program) {
        true => version::unlimited().state_words,
        false => origin.options.limits.state_words,
    }
}
