//! What every command of `pasc` shares: exit codes, messages on stderr, and results on stdout or in files.
//!
//! Only results go to stdout. A failed write is an error, and a file is either complete or absent.
//!
//! This crate is internal to pasc, and has no stable API.

pub mod draft;
pub mod duties;
pub mod exit;
pub mod file_kind;
pub mod held_signals;
pub mod interrupt;
pub mod links;
mod outlet;
pub mod output;
pub mod pause;
pub mod progress;
pub mod report;
pub mod review;
mod streams;
pub mod sum;
pub mod target;
pub mod unfinished;
