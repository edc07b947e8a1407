//! Runs any program as a member of a replicated service. Nodes and the simulator follow these rules.
//!
//! The program is compiled together with `servers/paxos/service/pasc_service.pasc`, which keeps the position in the log, the
//! idempotency keys and the mailboxes in the same state. Only entries of the log commit anything, and all members run under one
//! address with one hash key, so their states are equal word for word. The state also holds the active program, so every snapshot,
//! backup and copy brings it along.

#![doc(hidden)]

mod active;
mod body;
mod bundle;
pub mod calls;
mod check;
pub mod cluster_file;
mod entry;
pub mod module;
mod run;
mod schedule;
pub mod switch;

pub use active::{active_version, offered_version};
pub use bundle::bundle;
pub use check::{is_reserved, refusals, routes, sent_messages};
pub use pasc_host::version::{Version, is_replicated, most_state_words};
pub use run::{Allowance, Replica, Step};
