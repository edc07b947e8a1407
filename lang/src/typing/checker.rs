//! The state of the checker, and the helpers that all its parts use.

use std::collections::BTreeMap;

use pasc_vm::Value;
use pasc_vm::types::{TypeId, TypeTable};

use super::inspect::Watch;
use super::instances::Functions;
use super::instrumentation::Extras;
use super::prebuilt::Prebuilt;
use super::scope::{Region, Scope};
use super::test::Tests;
use super::trees::ExprTypes;
use super::uses::Uses;
use crate::diagnostics::codes::{self, Code};
use crate::diagnostics::{Cause, Diagnostic};
use crate::resolve::{Files, Names};
use crate::source::{SourceFile, Span};
use crate::syntax::ast;
use crate::typed::annotated::AnnotatedBody;

/// Checks one program. Each of the other files adds the methods for one part of the language.
pub(crate) struct Checker<'a> {
    pub(crate) names: Names<'a>,
    /// The text of all files, for hints.
    pub(super) source: &'a SourceFile,
    pub(crate) files: &'a Files,
    pub(crate) extras: Extras,
    pub(crate) tests: Tests,
    /// The body that is being checked.
    pub(super) scope: Scope,
    /// The bodies that were checked so far.
    pub(super) bodies: Vec<AnnotatedBody>,
    pub(super) functions: Functions,
    /// The size of all uses of constants so far, see [`crate::typed::constant::MAX_USED_BYTES`].
    pub(super) used_bytes: usize,
    pub(super) prebuilt: Prebuilt,
    /// The module whose constant is being computed.
    pub(super) computing: &'a str,
    /// Whether that constant needs one of another module that has no value yet.
    pub(super) is_waiting: bool,
    /// Defaults by record and number of the field.
    pub(super) defaults: BTreeMap<(TypeId, usize), DefaultValue<'a>>,
    /// The cursor of an editor, if one asks.
    pub(super) watch: Option<Watch>,
    /// The types of expressions, if the reference evaluator asks for them.
    pub(crate) expr_types: Option<ExprTypes>,
    /// The uses of the names that an editor asks about.
    pub(crate) uses: Uses,
}

/// The default of a field, which is computed when it is first needed.
pub(super) enum DefaultValue<'a> {
    /// Not computed yet: its expression, and the module that declares it.
    Declared(&'a ast::Expr, String),
    Known(Value),
    /// It has an error that was reported, or it depends on itself.
    Wrong,
}

impl<'a> Checker<'a> {
    pub(super) fn new(names: Names<'a>, files: &'a Files) -> Self {
        Checker {
            names,
            source: &files.source,
            files,
            extras: Extras::default(),
            tests: Tests::default(),
            scope: Scope::new(Region::Constant),
            bodies: Vec::new(),
            functions: Functions::default(),
            used_bytes: 0,
            prebuilt: Prebuilt::default(),
            computing: "",
            is_waiting: false,
            defaults: BTreeMap::new(),
            watch: None,
            expr_types: None,
            uses: Uses::default(),
        }
    }

    pub(super) fn report(&mut self, diagnostic: Diagnostic) {
        self.names.report(diagnostic);
    }

    pub(super) fn is_in_library(&self) -> bool {
        self.names.module(&self.functions.module).is_library
    }

    pub(super) fn types(&self) -> &TypeTable {
        &self.names.types
    }

    pub(super) fn type_name(&self, ty: TypeId) -> String {
        self.names.types.name(ty)
    }

    /// Reports an error, and gives up on the construct that has it.
    pub(super) fn reject<T>(&mut self, diagnostic: Diagnostic) -> Option<T> {
        self.names.reject(diagnostic)
    }

    /// The error for a field or method that a type lacks; `kind` says which.
    pub(super) fn unknown_member(
        &self,
        code: &'static Code,
        ty: TypeId,
        kind: &str,
        name: &ast::Name,
    ) -> Diagnostic {
        let ty = self.type_name(ty);
        let message = format!("`{ty}` has no {kind} `{}`", name.text);
        Diagnostic::new(code, name.span, message).because(Cause::unknown_member(&ty))
    }

    /// The error for a value of the wrong type.
    pub(super) fn mismatch(&self, expected: TypeId, found: TypeId, span: Span) -> Diagnostic {
        let (expected, found) = (self.type_name(expected), self.type_name(found));
        let message = format!("expected `{expected}`, found `{found}`");
        Diagnostic::new(&codes::MISMATCH, span, message).because(Cause::WrongType(expected.into()))
    }
}

/// All of them, if there are all.
pub(super) fn all<T>(list: Vec<Option<T>>) -> Option<Vec<T>> {
    list.into_iter().collect()
}
