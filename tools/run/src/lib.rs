//! The everyday commands of pasc. They run programs without a network: on a trace, in their own tests, or again and again to shrink a
//! failing trace.
//!
//! The mode is a value here, and only `process.rs` is compiled once for each mode.
//!
//! This crate is internal to pasc, and has no stable API.

pub mod checksums;
pub mod cli;
pub mod commands;
pub mod compare;
pub mod coverage;
pub mod debug;
pub mod explore;
pub mod folder;
pub mod load;
mod message;
pub mod project;
pub mod run;
pub mod sample;
pub mod snapshots;
mod state;
pub mod test;
pub mod trace;
pub mod upgrade;
