//! Brings processes back from files: at the start of a node, after damage, and from a backup.

mod error;
mod heal;
mod offline;
mod open;
mod partial;

pub use error::{Error, ProcessError};
pub use heal::{Peers, empty_process};
pub use offline::{Lineage, Offline, Summary, saved_contents, saved_node, saved_processes};
pub(crate) use open::Opener;
