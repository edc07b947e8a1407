//! The everyday commands, which `pasc` and `pasc-run` both offer. `run` is in [`crate::cli::run`], because `test` builds on it.

pub mod check;
pub mod disasm;
pub mod dump;
pub mod explain;
pub mod fmt;
pub mod folders;
pub mod history;
pub mod listing;
pub mod new;
pub mod test;
pub mod verify;
