//! Ranges of ordered maps and sets, and the methods that pick a key.
//!
//! As a value, a range is a comprehension that copies a window of the collection. A loop, and a further range method, take
//! the window out of that comprehension instead, so they copy nothing. So does `nearest.rs`.

use pasc_vm::types::{Type, TypeId};

use super::call::Given;
use super::checker::Checker;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

impl Checker<'_> {
    fn entry_types(&self, collection: TypeId) -> Option<(TypeId, Option<TypeId>)> {
        self.types().get(collection)?.entries()
    }

    /// `base.after(key)` and its like. `is_call` says whether the base is written as a method call.
    pub(super) fn range(
        &mut self,
        base: Expr,
        is_call: bool,
        bounds: &[BoundKind],
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        if arguments.len() != bounds.len() {
            self.wrong_count(name, bounds.len(), arguments.len(), None);
            return None;
        }
        let (key, _) = self.entry_types(base.ty)?;
        let (base, mut window) = opened(base, is_call);
        for (&kind, argument) in bounds.iter().zip(arguments) {
            let ty = match kind {
                BoundKind::Skip | BoundKind::Limit => self.names.basic.int,
                _ => key,
            };
            let value = self.expr_of(argument, ty)?;
            window.bounds.push(Bound { kind, value });
        }
        self.scoped(|checker| checker.copy_of_window(base, window, span))
    }

    fn copy_of_window(&mut self, base: Expr, window: Window, span: Span) -> Option<Expr> {
        let ty = base.ty;
        let (key_ty, value_ty) = self.entry_types(ty)?;
        let key = self.declare_hidden("key", key_ty, span)?;
        let value = match value_ty {
            Some(ty) => Some((self.declare_hidden("value", ty, span)?, ty)),
            None => None,
        };
        let clause = Clause {
            key: Some(key),
            value: value.map(|(local, _)| local),
            source: Source::Values(base.into()),
            window,
            parts: Vec::new(),
            condition: None,
        };
        let key = Expr::local(key, key_ty, span).into();
        let kind = match value.map(|(local, ty)| Expr::local(local, ty, span).into()) {
            Some(value) => ExprKind::MapComprehension { key, value, clause },
            None => ExprKind::SetComprehension { item: key, clause },
        };
        Some(Expr::new(kind, ty, span))
    }

    /// What follows `in`: the collection, and in `window` the part of it that the loop visits.
    pub(super) fn loop_source(&mut self, source: &ast::Expr, window: &mut Window) -> Option<Expr> {
        let (written, reversed) = match &source.kind {
            ast::ExprKind::Method(base, name, arguments)
                if name.text == "reversed" && arguments.is_empty() && !self.is_module(base) =>
            {
                (&**base, Some(name))
            }
            _ => (source, None),
        };
        let values = self.expr(written, None)?;
        if let Some(name) = reversed
            && !self.types().get(values.ty).is_some_and(Type::is_sorted)
        {
            return self.method_of(values, name, &[], None, source.span);
        }
        let (values, found) = opened(values, matches!(written.kind, ast::ExprKind::Method(..)));
        *window = Window {
            reversed: reversed.is_some(),
            ..found
        };
        Some(values)
    }

    /// Whether the expression is the name of a module that has a function `reversed`.
    fn is_module(&self, base: &ast::Expr) -> bool {
        let module = self.module_before(base);
        module.is_some_and(|(_, module)| self.names.function(module, "reversed").is_some())
    }

    pub(super) fn misplaced_reversed(&mut self, name: &ast::Name) -> Option<Expr> {
        let message =
            "an ordered map or set can be reversed only as the last step of a loop's source";
        let hint =
            "write `for x in xs.after(a).reversed()`, or `[x for x in xs.reversed()]` for a list";
        self.reject(Diagnostic::new(&codes::MISMATCH, name.span, message).hint(hint))
    }

    /// `base.random_key()` or `base.random_element()`
    pub(super) fn random_key(
        &mut self,
        base: Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        let [] = self.arguments(name, arguments)?;
        self.may_act(span, "draw random numbers").then_some(())?;
        self.scope.effects.acts = true;
        let seed = ExprKind::Random(self.number(i64::MAX, span).into());
        let seed = Expr::new(seed, self.names.basic.int, span);
        let function = self.receiver(base.ty).prelude_function("sample");
        let given = vec![Given::Value(base), Given::Value(seed)];
        self.prelude_value(&function, given, name, None, span)
    }

    /// `native_nth(collection, rank)`, `native_after(collection, key)` or `native_sample(collection, seed)` in the prelude.
    pub(super) fn picked_key(
        &mut self,
        query: Query,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        let [base, argument] = self.arguments(name, arguments)?;
        let base = self.expr(base, None)?;
        let (key, _) = self.entry_types(base.ty)?;
        let ty = if matches!(query, Query::After) {
            key
        } else {
            self.names.basic.int
        };
        let argument = self.expr_of(argument, ty)?;
        Some(Expr::new(
            ExprKind::Query(query, base.into(), argument.into()),
            key,
            span,
        ))
    }
}

/// The collection and the window of a range; any other value with the whole window. Among method calls, only ranges give a
/// comprehension of a set or map.
pub(super) fn opened(value: Expr, is_call: bool) -> (Expr, Window) {
    match value.kind {
        ExprKind::MapComprehension {
            clause:
                Clause {
                    source: Source::Values(base),
                    window,
                    ..
                },
            ..
        }
        | ExprKind::SetComprehension {
            clause:
                Clause {
                    source: Source::Values(base),
                    window,
                    ..
                },
            ..
        } if is_call => (*base, window),
        _ => (value, Window::default()),
    }
}
