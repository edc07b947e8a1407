//! Reads what users name on the command line: built-in files and cluster files.
//! `pasc_run::load` reads a single program.

pub(crate) mod builtin;
mod cache;
pub(crate) mod cluster;
mod directory;
pub(crate) mod service;

pub(crate) use pasc_run::load::*;
