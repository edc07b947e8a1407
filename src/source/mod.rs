//! The commands that work on programs without running them, beyond those of `pasc-run`.

pub(crate) mod build;
pub(crate) mod check;
mod upgrade;
