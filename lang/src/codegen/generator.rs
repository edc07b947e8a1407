//! What the code generator collects for the whole program, while it generates one body after another.

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::assemble::ConstantPool;
use pasc_vm::program::{self, Handler, RegisterName};

use super::analysis::Inlined;
use super::listing::Listing;
use crate::diagnostics::Diagnostic;
use crate::optimise::Label;
use crate::typed::Module;

/// Whose code makes a call.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Caller {
    Handler(usize),
    Function(usize),
}

/// Makes the code of a program.
pub(super) struct Generator<'m> {
    pub(super) module: &'m Module,
    pub(super) listing: Listing,
    pub(super) pool: ConstantPool,
    pub(super) names: Vec<RegisterName>,
    pub(super) handlers: Vec<Handler>,
    /// The functions that are called, by their numbers in the module.
    pub(super) functions: BTreeMap<usize, program::Function>,
    /// The functions whose code stands in place of their calls.
    pub(super) inlined: Vec<Option<Inlined>>,
    /// Where the functions of the module begin.
    pub(super) labels: Vec<Label>,
    /// Who calls which function.
    pub(super) calls: BTreeSet<(Caller, usize)>,
    pub(super) diagnostics: Vec<Diagnostic>,
    /// Whether code marks commits that must be synced.
    pub(super) marks: bool,
}
