//! The Rust half of a replicated service. The other half is `.pasc` code in `servers/paxos/service/`.
//!
//! Each member of a service runs three processes. Its *Paxos server* agrees with the others on a log. Its *gateway* puts calls
//! into that log, and hands the decided slots to its *replica*. The replica is the user's program, compiled together with the
//! service's *module*, which keeps the position in the log, the idempotency keys and the mailboxes in the same state.
//!
//! The module makes the decisions. This crate does what no handler can: it runs the user's handlers on the module's behalf, fires
//! their timers, and switches to another version. Only slots of the log change the state, and all replicas run under one address
//! with one hash key, so their states are equal word for word.
//!
//! `docs/how-it-works/services.md` follows a call, a timer and a deploy through both halves, and `docs/how-it-works/glossary.md`
//! explains the words.
//!
//! | part | what it does |
//! | --- | --- |
//! | `cluster_file.rs`, `addresses.rs` | expands `replicated = true` into the three processes, and names them |
//! | `module.rs`, `check.rs` | the module's files and variables, and which programs can be replicated |
//! | `protocol/` | the table of all messages between this crate and the `.pasc` half |
//! | `calls.rs`, `bundle.rs` | calls and answers, for a front such as the HTTP server |
//! | `replica/`, `schedule.rs` | executes the log, in two passes: calls, timers and messages to `self` |
//! | `versions.rs`, `switch/` | versions of the program, and a member's part in a deploy |
//! | `saved.rs` | executes the rest of a stopped member's log, for a dump or a restore |
//! | `mail/` | the same queues for an embedded program |
//! | `rules.rs` | everything that must not change without a new revision |
//! | `released/` | the rules of earlier revisions |

pub mod addresses;
mod bundle;
pub mod calls;
mod check;
pub mod cluster_file;
mod error;
pub mod mail;
pub mod module;
mod offers;
mod protocol;
mod released;
mod replica;
mod rules;
pub mod saved;
mod schedule;
pub mod switch;
#[cfg(test)]
mod tests;
mod versions;

pub use bundle::bundle;
pub use check::{Refusal, is_for_self, is_reserved, refusals, routes, sent_messages};
pub use error::{BadFrame, Error};
pub use offers::{OFFER_ID, describe_offer};
pub use pasc_host::version::{Version, is_replicated, max_state_words};
pub use released::RecordForms;
pub use replica::{Allowance, Replica, Step};
pub use rules::failure_answer;
pub use versions::{active_version, offered_version, retired_version};
