//! Brings processes back from files: at the start of a node, after damage, and from a backup.

mod error;
mod heal;
mod offline;
mod open;
mod partial;
mod services;
mod trial;

pub use error::{Error, ProcessError};
pub use heal::{Peers, empty_process};
pub use offline::{
    Lineage, Offline, Summary, had_peers, saved_contents, saved_id, saved_identity, saved_node,
    saved_processes,
};
pub(crate) use open::Opener;
pub use services::Completed;
pub use trial::try_start;
