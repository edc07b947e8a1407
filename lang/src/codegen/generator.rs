//! What the code generator collects for the whole program, while it generates one body after another.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use pasc_vm::assemble::ConstantPool;
use pasc_vm::program::{self, Handler, RegisterName};

use super::analysis::Inlined;
use super::listing::Listing;
use crate::aliases::{Functions, Note, Plan, Site};
use crate::diagnostics::Diagnostic;
use crate::optimise::Label;
use crate::source::Span;
use crate::typed::{Expr, FunctionId, Module};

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
    /// Says which handlers and functions to optimise.
    pub(super) is_optimised: &'m dyn Fn(Caller) -> bool,
    /// Whether the current region is optimised: by inlining, copy elision, special forms and `optimise`.
    pub(super) optimises: bool,
    pub(super) plan: Plan,
    /// The notes of the current region, with the positions that they stand before.
    pub(super) notes: Vec<(usize, Note)>,
    /// How many views have been made.
    pub(super) views: usize,
    /// How many numbers the current region has handed out.
    pub(super) numbers: u32,
    /// The number of each inlined call, by that of the call around it, its function and its arguments' address.
    pub(super) frames: BTreeMap<(usize, FunctionId, usize, Span), usize>,
    /// Expressions that can be evaluated again; see `Code::fixed_path`.
    pub(super) paths: BTreeMap<Site, Option<Rc<Expr>>>,
    pub(super) facts: Functions,
}

impl Generator<'_> {
    /// A number for a variable or a detached value.
    pub(super) fn number(&mut self) -> u32 {
        self.numbers += 1;
        self.numbers
    }
}
