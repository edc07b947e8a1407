//! What the ZooKeeper server needs in Rust, so that it can replace Apache ZooKeeper and make way for it again.
//!
//! [`ZooCfg`] turns `zoo.cfg` into a cluster file, [`DataFiles`] reads snapshots and transaction logs, and a [`Handover`]
//! imports and exports them.
//!
//! This crate is internal to pasc, and has no stable API.

mod config;
mod directories;
mod export;
mod files;
mod handover;
mod import;
mod program;
mod source;

pub use config::{Directories, ZooCfg};
pub use export::{Report, export_to};
pub use files::tree::Tree;
pub use files::{DataFiles, Loaded};
pub use handover::Handover;
pub use source::Source;
