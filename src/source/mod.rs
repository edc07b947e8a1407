//! The commands that work on programs without running them, beyond those of `pasc-run`.

pub(crate) mod build;
pub(crate) mod check;
#[cfg(feature = "lsp")]
pub(crate) mod lsp;
mod upgrade;
