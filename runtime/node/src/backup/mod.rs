//! Backups: how a running node sends its files, and how processes are loaded from them without a node.

mod desk;
pub mod format;
mod heal;
mod offline;

pub(crate) use desk::Desk;
pub use desk::TARGET;
pub(crate) use heal::heal;
pub use offline::{Lineage, Offline, saved_node};
