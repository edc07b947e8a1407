//! Everything that a node decides: starting, recovering, releasing outputs, compacting, healing, copying and stopping.
//!
//! It has no sockets, threads or clock. A [`System`](system::System) gives it files, time and background jobs, and a
//! [`Driver`](node::Driver) carries its messages. Real nodes and the simulator each bring their own, and run the same code above.
//! This crate is not a public interface.
//!
//! | part | what it guarantees |
//! | --- | --- |
//! | `node/` | each turn is one batch, and its outputs leave once its records are on disk |
//! | `recovery/` | nothing that was synced is forgotten, or the processes are told, or the node does not start |
//! | `copy/` | a process gets the whole state of a peer or keeps its own, and the loop never waits for that |
//! | `membership.rs`, `identity.rs` | nodes of other clusters are refused |
//! | `claims.rs`, `roles.rs` | only the process at a member's address speaks for it, and links and limits follow the stored members |
//! | `processes.rs`, `instance.rs` | no output gets lost unnoticed |
//! | `time.rs` | elapsed time never goes back, whatever the wall clock does |
//! | `journal/` | an output waits for exactly the records before it, and the log stays bounded |
//! | `storage/` | files are private, a directory changes in one step, and there is room to do so |
//!
//! This crate is internal to pasc, and has no stable API.

mod claims;
pub mod copy;
pub mod error;
pub mod header;
pub mod identity;
pub mod instance;
pub mod journal;
pub mod logbook;
pub mod membership;
pub mod node;
pub mod options;
pub mod processes;
pub mod recovery;
pub mod refusal;
mod refusers;
mod rivals;
pub mod roles;
pub mod routes;
pub mod service;
pub mod settings;
pub mod storage;
pub mod system;
pub mod time;
