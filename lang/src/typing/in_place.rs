//! Loops and methods that change the elements of a collection where they are: `for var`, `retain` and `sort`.
//!
//! Each uses its collection several times, so the keys on the way to the collection are computed once, before anything else.

use pasc_vm::types::Type;

use super::call::Given;
use super::checker::Checker;
use super::method_table::Receiver;
use super::pattern::has_alias;
use super::pattern::lets;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::PRELUDE;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::alias::{Alias, Step};
use crate::typed::*;

impl Checker<'_> {
    /// `for var x in xs`, `for i, var x in xs` and `for k, var v in m`. The loop goes over the indices or keys, and `x` is short for `xs[i]`.
    pub(super) fn changing_loop(
        &mut self,
        written: &ast::ForClause,
        body: &ast::Block,
        span: Span,
    ) -> Option<StatementKind> {
        let mut before = Vec::new();
        let mut element = Vec::new();
        let clause = self.changing_clause(written, &mut before, &mut element);
        if clause.is_none() {
            let patterns = [&written.first].into_iter().chain(&written.second);
            self.scoped(|checker| {
                patterns.for_each(|pattern| checker.declare_missing_names(pattern));
                checker.loop_body(body)
            });
            return None;
        }
        let (clause, mut body) = (clause?, self.loop_body(body)?);
        body.statements.splice(..0, element);
        let kind = StatementKind::For { clause, body };
        let statements = lets(before).chain([Statement { kind, span }]);
        Some(StatementKind::Block(Block::new(statements.collect())))
    }

    fn changing_clause(
        &mut self,
        written: &ast::ForClause,
        before: &mut Vec<(LocalId, Expr)>,
        out: &mut Vec<Statement>,
    ) -> Option<Clause> {
        let (key_pattern, pattern) = match &written.second {
            Some(second) => (Some(&written.first), second),
            None => (None, &written.first),
        };
        let ast::Source::Values(source) = &written.source else {
            return self.misplaced_var(pattern.span);
        };
        let collection = self.changeable_subject(source, before)?;
        if !self.is_variable(source) {
            let message = "this is a copy, so the loop's changes would be lost";
            let hint = "loop over the variable itself: `for var x in xs { … }`, or `for _, var v in m { … }` for a map's values";
            return self
                .reject(Diagnostic::new(&codes::NOT_A_PLACE, source.span, message).hint(hint));
        }
        let (container, span) = (collection.ty, source.span);
        let is_list = matches!(self.receiver(container), Receiver::List(_));
        let has_values = matches!(self.receiver(container).unordered(), Receiver::Map(..))
            && key_pattern.is_some();
        if !is_list && !has_values || key_pattern.is_some_and(has_alias) {
            return self.misplaced_var(written.first.span);
        }
        let (key_ty, ty) = self.indexed(container, span)?;
        let mut clause = Clause::over(Source::Range(
            self.number(0, span).into(),
            self.length(collection.value(span)).into(),
        ));
        let named = key_pattern
            .and_then(|pattern| self.loop_variable(pattern, Some(key_ty), &mut clause.parts));
        let key = named.or_else(|| self.declare_hidden("key", key_ty, span))?;
        if is_list {
            clause.key = Some(key);
        } else {
            let function = self.receiver(container).prelude_function("keys");
            let keys = self.library_value(
                PRELUDE,
                &function,
                vec![Given::Value(collection.value(span))],
                span,
            )?;
            let is_there = ExprKind::Contains(
                Expr::local(key, key_ty, span).into(),
                collection.value(span).into(),
            );
            clause.source = Source::Values(keys.into());
            clause.value = Some(key);
            clause.condition = Some(Expr::new(is_there, self.names.basic.bool, span).into());
        }
        let mut element = Alias { ty, ..collection };
        element.path.push(Step::Index {
            container,
            key: (key, key_ty),
        });
        self.let_pattern(
            false,
            pattern,
            Some((element.value(span), Some(element))),
            None,
            out,
        )?;
        Some(clause)
    }

    pub(super) fn misplaced_var<T>(&mut self, span: Span) -> Option<T> {
        let message = "`var` works only for the elements of a list or the values of a map, in a `for` statement";
        let hint = "write `for var x in xs { … }` or `for k, var v in m { … }`";
        self.reject(Diagnostic::new(&codes::BAD_PATTERN, span, message).hint(hint))
    }

    /// `retain(x => condition)`, `sort()` and `sort(by x => key)`
    pub(super) fn rearrange(
        &mut self,
        place: Place,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<StatementKind> {
        let mut before = Vec::new();
        let collection = self.fixed_place(place.clone(), &mut before)?;
        let (value, place) = (collection.value(place.span), collection.place(place.span));
        let kind = match self.receiver(place.ty) {
            Receiver::List(element) if name.text == "sort" => {
                let value = self.sorted(value, element, arguments, name, span)?;
                StatementKind::Assign { place, value }
            }
            Receiver::List(_) => {
                let value = self.filtered(value, name, arguments, span)?;
                StatementKind::Assign { place, value }
            }
            _ => {
                let rejected = self.rejected_keys(value, name, arguments, span)?;
                self.remove_all(place, rejected, &mut before, span)?
            }
        };
        let statements = lets(before).chain([Statement { kind, span }]);
        Some(StatementKind::Block(Block::new(statements.collect())))
    }

    /// The keys of a set or map that fail the condition of `retain`. A map's condition gets pairs of a key and its value.
    fn rejected_keys(
        &mut self,
        collection: Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        let (key_ty, value_ty) = self.types().get(collection.ty)?.entries()?;
        let (parameter, condition) = self.lambda(name, arguments)?;
        let bool = self.names.basic.bool;
        self.scoped(|checker| {
            let mut clause = Clause::over(Source::Values(collection.into()));
            let key = checker.declare_hidden("key", key_ty, span)?;
            clause.key = Some(key);
            let mut entry = Expr::local(key, key_ty, span);
            if let Some(value_ty) = value_ty {
                let value = checker.declare_hidden("value", value_ty, span)?;
                clause.value = Some(value);
                let pair = checker.names.intern(
                    Type::Tuple {
                        elements: vec![key_ty, value_ty],
                    },
                    span,
                )?;
                entry = Expr::new(
                    ExprKind::Record(vec![entry, Expr::local(value, value_ty, span)]),
                    pair,
                    span,
                );
            }
            let local = checker.lambda_parameter(parameter, entry.ty)?;
            clause.parts = lets(vec![(local, entry)]).collect();
            let is_rejected = ExprKind::Not(checker.expr_of(condition, bool)?.into());
            clause.condition = Some(Expr::new(is_rejected, bool, span).into());
            let list = checker.names.intern(Type::List { element: key_ty }, span)?;
            let item = Expr::local(key, key_ty, span).into();
            Some(Expr::new(
                ExprKind::ListComprehension { item, clause },
                list,
                span,
            ))
        })
    }

    /// A loop that removes a list of keys, which is computed `before`.
    fn remove_all(
        &mut self,
        place: Place,
        keys: Expr,
        before: &mut Vec<(LocalId, Expr)>,
        span: Span,
    ) -> Option<StatementKind> {
        let key_ty = self.hinted_element(Some(keys.ty))?;
        let list = self.declare_hidden("keys", keys.ty, span)?;
        let key = self.declare_hidden("key", key_ty, span)?;
        let mut clause = Clause::over(Source::Values(Expr::local(list, keys.ty, span).into()));
        clause.value = Some(key);
        before.push((list, keys));
        let remove = ExprKind::Remove(place.into(), Expr::local(key, key_ty, span).into());
        let kind = StatementKind::Expr(Expr::new(remove, self.names.basic.bool, span));
        let body = Block::new(vec![Statement { kind, span }]);
        Some(StatementKind::For { clause, body })
    }
}
