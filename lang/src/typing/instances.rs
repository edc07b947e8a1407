//! The instances of functions, and the calls between them.
//!
//! A generic function has one instance for each combination of types and function arguments.

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::types::TypeId;

use super::scope::CallSite;
use crate::syntax::ast::{self, TypeForm};
use crate::typed::FunctionId;
use crate::typed::annotated::Instance;

/// The functions that are called, and where.
#[derive(Default, Debug)]
pub(super) struct Functions {
    pub(super) instances: Vec<Instance>,
    pub(super) known: BTreeMap<(usize, Vec<TypeId>, Vec<FunctionId>), FunctionId>,
    pub(super) calls: Vec<CallSite>,
    /// The function whose body is being checked.
    pub(super) current: Option<FunctionId>,
    /// The module whose code is being checked; empty for the program itself.
    pub(super) module: String,
    /// Types that a generic function chooses without asking for `==`.
    pub(super) without_equality: Vec<TypeId>,
    /// The declared functions that something calls.
    pub(super) used: BTreeSet<usize>,
    /// The constants that something names.
    pub(super) used_constants: BTreeSet<usize>,
}

/// Whether the type is that of a function.
pub(super) fn is_function(ty: &ast::Type) -> bool {
    matches!(ty.form, TypeForm::Function | TypeForm::FunctionWithResult)
}
