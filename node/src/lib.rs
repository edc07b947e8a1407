//! Runs pasc processes on real sockets and disks.
//!
//! In: a [`Setup`]. Out: a [`Node`] that serves until it is stopped or detects corruption. It knows no protocol: what
//! clients and processes say to each other is up to the program.
//!
//! | file | what it guarantees |
//! | --- | --- |
//! | `node.rs`, `turn.rs`, `sockets.rs`, `reading.rs` | one turn of the loop is one commit group: what it sends leaves once its records are on the disk |
//! | `client.rs`, `exchange.rs`, `words.rs` | a client gets the bytes that the process wrote for it, or its connection is closed |
//! | `peers.rs`, `link.rs`, `backlog.rs`, `signal.rs`, `guest.rs` | frames between nodes keep their order, and losses are counted |
//! | `identity.rs` | nodes of different clusters refuse each other |
//! | `directory.rs`, `files.rs`, `notes.rs`, `writer.rs`, `open.rs` | nothing that was synced is forgotten, or the node does not start |
//! | `share.rs`, `capacity.rs` | no client keeps the others waiting, or takes the descriptors of the log |
//! | `chores.rs`, `routes.rs` | damage to the node's own variables is noticed |
//! | `status.rs`, `metrics.rs`, `web.rs`, `logbook.rs` | the operator sees what is wrong, even if the disk hangs |
//! | `recorder.rs` | what a process was given can be repeated |
//! | `caller.rs` | tools that play clients |
//! | `clock.rs` | elapsed time advances evenly, whatever the wall clock does |

mod backlog;
mod caller;
mod capacity;
mod chores;
mod client;
mod clock;
mod directory;
mod exchange;
mod files;
mod guest;
mod identity;
mod link;
mod logbook;
mod metrics;
mod node;
mod notes;
mod open;
mod outgoing;
mod peers;
mod reading;
mod recorder;
mod routes;
mod setup;
mod share;
mod signal;
mod sockets;
mod start;
mod status;
mod turn;
mod web;
mod words;
mod writer;

pub use caller::Caller;
pub use directory::{create as create_directory, delete_state};
pub use files::replace_file;
pub use node::{Ended, Node, Pulse, Stopper};
pub use recorder::trace_file;
pub use setup::{Extras, Failed, Level, Peer, Port, Report, Resident, Restarts, Setup};
