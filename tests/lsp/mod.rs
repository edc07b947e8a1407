//! `pasc lsp`, driven through its protocol. `.ci/editors` also tests it in a real editor.

mod client;
mod equivalence;
mod files;
mod fixes;
mod names;
mod protocol;
mod rename;
mod signatures;
