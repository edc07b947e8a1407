//! Backups: their format, and how a running node sends its files.

pub mod format;
mod server;

pub(crate) use server::BackupServer;
pub use server::TARGET;
pub use server::{IDENTITY_TARGET, write_offer};
