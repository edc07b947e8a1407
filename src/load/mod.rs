//! Reads what users name on the command line: programs, folders of programs, and cluster files.

mod builtin;
mod cache;
pub(crate) mod cluster;
mod directory;
pub(crate) mod folders;
mod program;
pub(crate) mod service;
pub(crate) mod sources;
pub(crate) mod unloaded;

pub(crate) use program::*;
