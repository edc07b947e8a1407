//! The instances of functions, and the calls between them.
//!
//! A generic function has one instance for each combination of types and function arguments.

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::types::TypeId;

use super::bodies::BodyFlow;
use super::lost_fractions::Quotients;
use super::scope::CallSite;
use super::watched::Findings;
use crate::syntax::ast::{self, TypeForm};
use crate::typed::FunctionId;

/// The types of a function's parameters, without those that stand for functions, and of its value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Signature {
    pub(super) parameters: Vec<(TypeId, bool)>,
    pub(super) result: Option<TypeId>,
}

/// A function for certain types and with certain functions, whose body waits.
#[derive(Debug)]
pub(super) struct Instance {
    /// Which of the declared functions it is.
    pub(super) declared: usize,
    pub(super) types: Vec<TypeId>,
    /// The functions that it is given.
    pub(super) passed: Vec<FunctionId>,
    pub(super) signature: Option<Signature>,
    /// It is a `proc`, or was given one.
    pub(super) acts: bool,
}

/// The functions that are called, and where.
#[derive(Default, Debug)]
pub(super) struct Functions {
    pub(super) instances: Vec<Instance>,
    pub(super) known: BTreeMap<(usize, Vec<TypeId>, Vec<FunctionId>), FunctionId>,
    pub(super) calls: Vec<CallSite>,
    /// The bodies that were checked so far.
    pub(super) bodies: Vec<BodyFlow>,
    pub(super) watched: Findings,
    pub(super) quotients: Quotients,
    /// The types of which the program tests two variables or fields for equality.
    pub(super) compared_types: BTreeSet<TypeId>,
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
