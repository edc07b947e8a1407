//! What every host of pasc processes needs, whether it runs them from a trace, in virtual time or on real sockets.
//!
//! | file | what it guarantees |
//! | --- | --- |
//! | `config.rs`, `members.rs`, `values.rs`, `span.rs` | one cluster file means the same processes to every host |
//! | `cluster_file/` | nodes and the simulator read, merge and check a cluster file in the same way |
//! | `machine.rs`, `any_mode.rs`, `known.rs` | the one place that knows how the machine is called |
//! | `process.rs`, `timers.rs`, `outputs.rs` | no order about a timer is lost, and no damaged output leaves |
//! | `batch.rs`, `log.rs`, `segment.rs`, `store.rs`, `disk.rs`, `memory.rs` | what was synced is recovered whole, or its damage is reported |
//! | `mark.rs` | a host knows whether the end of its log is certain |
//! | `salvage.rs` | damaged files give up everything before the damage |
//! | `commit.rs` | an output waits for exactly the changes before it |
//! | `deferred.rs` | volatile changes that nobody waits for are saved late, and only their last values |
//! | `records/` | an idle process saves next to nothing |
//! | `compact.rs` | a process comes back from its snapshot and the log, or the damage is named |
//! | `merge.rs` | the log stays bounded while processes go on |
//! | `verify.rs` | damage to the files is found before a restart needs them |
//! | `clock.rs` | elapsed time keeps advancing across restarts |
//! | `control.rs`, `seeking.rs` | every host exchanges the same messages with its processes |
//! | `extract.rs` | the records of one process can be read from a log that is still being written |
//! | `version.rs`, `revision.rs` | the saved state of a service is loaded with the program that it holds |
//! | `guard.rs` | damage to the host's own variables is noticed |
//! | `code/` | so is damage to its machine code and constants |
//! | `cores.rs`, `sides.rs` | a core that always miscalculates cannot fool both lanes, or both sides of a run |
//!
//! No sockets, no files, no clock: a host brings them, except for `code/` and `cores.rs`, which ask Linux. This crate has formats and mechanisms. What a node decides is in `pasc-core`.
//!
//! This crate is internal to pasc, and has no stable API.

pub mod any_mode;
pub mod batch;
pub mod clock;
pub mod cluster_file;
pub mod code;
pub mod commit;
pub mod compact;
pub mod config;
pub mod control;
pub mod cores;
pub mod deferred;
pub mod disk;
pub mod embedded;
pub mod extract;
pub mod files;
pub mod guard;
mod header_words;
pub mod known;
pub mod log;
pub mod log_marks;
pub mod machine;
pub mod mark;
pub mod members;
pub mod memory;
pub mod merge;
pub mod outputs;
pub mod process;
pub mod records;
pub mod revision;
pub mod salvage;
pub mod seeking;
mod segment;
pub mod sides;
mod span;
pub mod store;
pub mod timers;
pub mod values;
pub mod verify;
pub mod version;

pub use span::Span;
