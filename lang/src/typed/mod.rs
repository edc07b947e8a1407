//! The checked program, which `typing/` builds and the later stages read.
//!
//! Names are resolved and every expression has a type from the machine's type table.

pub(crate) mod alias;
pub(crate) mod annotated;
pub(crate) mod behaviour;
pub(crate) mod conditions;
pub(crate) mod constant;
pub(crate) mod draft;
pub(crate) mod rewrite;
pub(crate) mod script;
pub(crate) mod term;
mod tree;
pub(crate) mod walk;

pub use tree::MAX_REGISTERS;
pub(crate) use tree::*;
