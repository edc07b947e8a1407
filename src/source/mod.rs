//! The commands that work on programs without running them.

pub(crate) mod build;
pub(crate) mod check;
mod diagnostics;
pub(crate) mod disasm;
pub(crate) mod explain;
pub(crate) mod fmt;
pub(crate) mod listing;
#[cfg(feature = "lsp")]
pub(crate) mod lsp;
pub(crate) mod new;
mod upgrade;
