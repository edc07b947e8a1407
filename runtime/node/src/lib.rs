//! Runs pasc processes on real sockets and disks.
//!
//! A [`Setup`] describes a [`Node`], which serves until it is stopped or detects corruption. The node knows no protocol:
//! what clients and processes say to each other is up to the program.
//!
//! Each part owns its state, and imports only from the parts below it in this table.
//!
//! | folder | what it guarantees |
//! | --- | --- |
//! | `node/` | the loop drives the core, which makes all decisions, and carries its messages |
//! | `status/` | the operator sees what is wrong, even if the disk hangs |
//! | `copy/` | a copy of a state travels on a connection of its own, which must keep up its pace |
//! | `backup/` | a backup holds the files as they were after one batch, and the loop never waits for it |
//! | `hardware/` | damage is found even where nobody reads, and the operator learns where it was |
//! | `clients/` | a client gets the bytes that the process wrote for it, or its connection is closed |
//! | `peers/` | frames between nodes keep their order, losses are counted, and other clusters are refused |
//! | `net/` | sockets are served in the order in which they became ready |
//! | `tls/` | no byte passes before the other side's certificate has been checked, and bad new files change nothing |
//! | `system/` | the core gets real files, clocks and threads |
//! | `watchdog/` | a thread that hangs is found, and one that is only slow is left alone |
//!
//! This crate is internal to pasc, and has no stable API.

pub mod backup;
mod caller;
mod cgroup;
mod claims;
mod clients;
mod copy;
mod cores;
mod directory;
mod endpoint;
mod error;
mod hardware;
mod key;
pub mod memory;
mod net;
mod node;
mod peers;
mod recorder;
mod setup;
mod status;
mod system;
mod tally;
#[cfg_attr(not(feature = "tls"), path = "tls/absent.rs")]
mod tls;
pub mod watchdog;

pub use caller::Caller;
pub use cgroup::NODES_VARIABLE;
pub use claims::Claim;
pub use cores::{release_core, use_two_cores};
pub use directory::{
    create_directory, delete_state, has_state, is_throwaway, needed_credential, own_files,
    replace_file, set_state_aside,
};
pub use endpoint::Endpoint;
pub use error::{explain, is_descriptor_lost};
pub use hardware::RECENT_FAULTS;
pub use key::{CREDENTIAL_TARGET, Key};
pub use net::Channel;
pub use net::listen;
pub use node::{CallReceipt, FrontHealth, Inlet};
pub use node::{Ended, Node, Pulse, Stopper};
pub use peers::check_answer;
pub use recorder::trace_file;
pub use setup::{NodeTls, Port, PortTls, Report, Restarts, Setup, TlsFiles};
pub use system::{offline as offline_system, stopped as stopped_system};
pub use tally::Tally;
#[cfg(feature = "tls")]
pub use tls::{Certificate, Role, read_certificates};
#[cfg(feature = "tls")]
pub use tls::{ClientChain, ServerTls, check_tls, check_tls_loads};

/// Whether the compiler optimised this crate. The `pasc` crate cannot ask about itself, because even a release build leaves it unoptimised.
pub const IS_OPTIMISED: bool = !cfg!(pasc_unoptimised);
