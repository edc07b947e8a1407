//! Takes, checks and restores backups of clusters.
//!
//! A backup holds the files of one or more nodes. If a node's programs confirm that it is a *replica*, which has all
//! acknowledged writes of its cluster, that node is enough, and every other node can take over its state. Otherwise, the
//! backup holds all nodes, and each gets its own state back.
//!
//! This crate is internal to pasc, and has no stable API.

mod archive;
pub mod commands;
pub mod compare;
pub mod data;
pub mod differences;
mod earlier;
pub mod environment;
mod guard;
mod install;
mod load;
pub mod owner;
mod pending;
mod placements;
mod released;
mod restore;
mod stored;
mod take;
mod twice;

pub use archive::{Archive, Saved};
pub use install::Restored;
pub use load::{Figures, check, load};
pub use pending::check_no_restore_is_pending;
pub use restore::Restore;
pub use take::Take;
