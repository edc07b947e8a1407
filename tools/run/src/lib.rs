//! The everyday commands of pasc. They run programs without a network: on a trace, in their own tests, or again and again to shrink a
//! failing trace.
//!
//! The mode is a value here, and only `process.rs` is compiled once for each mode.

#[doc(hidden)]
pub mod checksums;
#[doc(hidden)]
pub mod cli;
#[doc(hidden)]
pub mod commands;
#[doc(hidden)]
pub mod coverage;
#[doc(hidden)]
pub mod debug;
#[doc(hidden)]
pub mod explore;
#[doc(hidden)]
pub mod folder;
#[doc(hidden)]
pub mod load;
mod message;
pub mod process;
pub mod project;
pub mod run;
#[doc(hidden)]
pub mod sample;
mod state;
pub mod test;
pub mod trace;
