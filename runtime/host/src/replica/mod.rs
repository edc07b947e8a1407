//! Runs any program as a member of a replicated service. Nodes and the simulator follow these rules.
//!
//! The program is compiled together with `servers/paxos/service/pasc_service.pasc`, which keeps the position in the log, the
//! idempotency keys and the mailboxes in the same state. Only entries of the log commit anything, and all members run under one
//! address with one hash key, so their states are equal word for word. The state also holds the active program, so every snapshot,
//! backup and copy brings it along.

mod active;
mod body;
mod bundle;
pub mod calls;
mod check;
mod entry;
mod run;
mod schedule;
#[doc(hidden)]
pub mod switch;

pub use crate::version::{Version, is_replicated, most_state_words};
#[doc(hidden)]
pub use bundle::bundle;
pub use check::{is_reserved, refusals, routes, sent_messages};
pub use run::{Allowance, Replica, Step};
