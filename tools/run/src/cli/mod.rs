//! The command line of `pasc run`, and the options that it shares with other commands.

pub mod coverage;
pub mod global;
pub mod inspect;
pub mod optimise;
pub mod outputs;
pub mod process;
pub mod run;

pub use pasc_job::describe::options::{DoubtArgs, PROGRAM, assignment, files, mode, placement};
