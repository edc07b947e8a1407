//! The driver of a run: every command that gives files to a program uses it. Its modules follow the way of a record:
//!
//! ```text
//! describe ─► read ─► books ─► schedule ⇄ machines ─► write ─► stdout and result files
//! ```
//!
//! [`run`] has two instances of these stages, the *sides*, and commits the results only if they agree and there is no doubt.
//!
//! This crate is internal to pasc, and has no stable API.

pub mod books;
pub mod describe;
pub mod read;
pub mod run;
pub mod schedule;
pub mod write;

/// Why a build without the feature `workbooks` refuses one.
const NO_WORKBOOKS: &str = "this quick build has no code for workbooks; use the full `pasc`, or build it with `--features workbooks`";
