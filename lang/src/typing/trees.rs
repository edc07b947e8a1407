//! The syntax trees of a whole program, for the reference evaluator in `lang/tests/search`.

use std::collections::BTreeMap;

use pasc_vm::types::{Type, TypeId};

use super::checker::Checker;
use crate::resolve::{Files, PRELUDE};
use crate::source::Span;
use crate::syntax::ast::{self, ExprKind};

/// The types of expressions, by the start and end of their spans.
pub(crate) type ExprTypes = BTreeMap<(u32, u32), Type>;

/// The files of a program that has no errors.
pub struct Trees {
    /// The main file comes first.
    pub files: Vec<Tree>,
    types: ExprTypes,
}

/// One file.
pub struct Tree {
    /// Its declarations.
    pub program: ast::Program,
    /// What other files write before its names, if they can use them.
    pub prefix: Option<String>,
    /// Whether it is a module of the standard library.
    pub is_library: bool,
    /// Its place in the order of handlers.
    pub rank: usize,
}

impl Trees {
    pub(crate) fn new(files: &Files, types: ExprTypes) -> Trees {
        let trees = files.modules().into_iter().map(|module| Tree {
            program: module.program.clone(),
            prefix: module.prefix.map(str::to_string),
            is_library: module.is_library,
            rank: module.rank,
        });
        Trees {
            files: trees.collect(),
            types,
        }
    }

    /// The type of a number or text literal. An `int` directly after a minus sign has none.
    pub fn type_of_literal(&self, expr: &ast::Expr) -> Option<&Type> {
        self.types.get(&(expr.span.start, expr.span.end))
    }

    /// The type of a set or map in braces, or of a call such as `sum(xs)`. Panics for other expressions.
    pub fn type_of(&self, expr: &ast::Expr) -> &Type {
        &self.types[&(expr.span.start, expr.span.end)]
    }
}

impl Checker<'_> {
    /// Remembers the type of an expression for [`Trees::type_of`].
    pub(super) fn note_type(&mut self, expr: &ast::Expr, ty: TypeId) {
        // The prelude is a text of its own, so its spans mean something else.
        if let Some(types) = &mut self.expr_types
            && self.functions.module != PRELUDE
            && let ExprKind::Set(_)
            | ExprKind::Map(_)
            | ExprKind::SetComprehension(..)
            | ExprKind::MapComprehension(..)
            | ExprKind::Int(_)
            | ExprKind::Float(..)
            | ExprKind::Text(_)
            | ExprKind::Call(..)
            | ExprKind::Method(..)
            | ExprKind::Quantifier(..) = expr.kind
            && let Some(ty) = self.names.types.get(ty)
        {
            let Span { start, end } = expr.span;
            types.insert((start, end), ty.clone());
        }
    }
}
