//! The checked program, which the checker builds and the code generator reads.
//!
//! Names are resolved and every expression has a type from the machine's type table.

pub(crate) mod constant;
pub(crate) mod keys;
pub(crate) mod rewrite;
pub(crate) mod script;
pub(crate) mod term;
mod tree;
pub(crate) mod walk;

pub use tree::MAX_REGISTERS;
pub(crate) use tree::*;
