//! A program without type errors, before it is lowered.

use pasc_vm::program::marks::Marks;

use super::tree::*;
use crate::source::Span;

pub(crate) struct Draft {
    /// It still lacks its handlers, functions, types and packings.
    pub(crate) module: Module,
    pub(crate) handlers: Vec<Checked>,
    pub(crate) marks: Marks,
}

/// A handler that was checked.
pub(crate) enum Checked {
    Ready(Handler),
    Startup(Startup),
    Migration(Migration),
}

pub(crate) struct Migration {
    pub(crate) number: u64,
    pub(crate) name: String,
    pub(crate) head: Span,
    pub(crate) body: Option<Startup>,
}

/// `on start`, `on end` or `on upgrade`, with what it needs to become a function.
pub(crate) struct Startup {
    pub(crate) handler: Handler,
    /// Its own effects, without those of its callees.
    pub(crate) effects: Effects,
    pub(crate) callees: Vec<FunctionId>,
}
