//! The driver of a run: every command that gives files to a program uses it.
//!
//! ```text
//! options + job file ─► Job ─► Plan ─► Feed ─► Schedule ⇄ machines ─► Printer ─► stdout and result files
//! ```
//!
//! [`world`] runs two instances of these stages side by side, and commits the results only if they agree and there is no doubt.
//! [`replay`] runs one, for tools that only need to know what the machine gets.
//! [`books`] repeats the runs in a job's history, to prove, undo or correct them.
//!
//! This crate is internal to pasc, and has no stable API.

mod allowance;
pub mod books;
pub mod code_check;
pub mod doubts;
pub mod feed;
pub mod file;
mod formulas;
pub mod identity;
pub mod job;
pub mod limits;
pub mod machine;
pub mod options;
pub mod output;
pub mod plan;
pub mod printer;
pub mod read;
pub mod replay;
mod result_file;
pub mod resume;
pub mod schedule;
mod shared;
pub mod state;
pub mod world;

/// Why a build without the feature `workbooks` refuses one.
const NO_WORKBOOKS: &str = "this quick build has no code for workbooks; use the full `pasc`, or build it with `--features workbooks`";
