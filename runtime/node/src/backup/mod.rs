//! Backups: how a running node sends its files, and how processes are loaded from them without a node.

mod desk;
pub mod format;
mod offline;

pub(crate) use desk::Desk;
pub use desk::TARGET;
pub use offline::{Lineage, Offline, saved_node};
