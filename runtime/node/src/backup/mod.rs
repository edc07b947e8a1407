//! Backups: how a running node sends its files, and how processes are loaded from them without a node.

pub mod format;
mod offline;
mod server;

pub use offline::{Lineage, Offline, saved_node};
pub(crate) use server::BackupServer;
pub use server::TARGET;
pub use server::{IDENTITY_TARGET, write_offer};
