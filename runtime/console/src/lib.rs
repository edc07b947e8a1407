//! What every command of `pasc` shares: exit codes, messages on stderr, and results on stdout or in files.
//!
//! Only results go to stdout. A failed write is an error, and a file is either complete or absent.

pub mod exit;
#[doc(hidden)]
pub mod file_kind;
#[doc(hidden)]
pub mod interrupt;
mod links;
mod outlet;
pub mod output;
#[doc(hidden)]
pub mod pause;
pub mod progress;
pub mod report;
#[doc(hidden)]
pub mod review;
mod streams;
#[doc(hidden)]
pub mod sum;
pub mod unfinished;
