//! The list methods that take a function of an element: `sorted` and `find`. Both become loops.

use pasc_vm::types::{Type, TypeId};

use super::checker::Checker;
use super::order::jumps;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

impl Checker<'_> {
    /// Reports a type without order.
    pub(super) fn has_order(&mut self, ty: TypeId, span: Span) -> bool {
        let has = self.types().is_ordered(ty);
        if !has {
            let message = format!("`{}` values cannot be ordered", self.type_name(ty));
            self.report(
                Diagnostic::new(&codes::BAD_OPERAND, span, message)
                    .hint("sort by one of its parts: `xs.sorted(by x => x.key)`"),
            );
        }
        has
    }

    /// `xs.sorted()` and `xs.sorted(by x => key)`
    pub(super) fn sorted(
        &mut self,
        list: Expr,
        element: TypeId,
        arguments: &[ast::Expr],
        name: &ast::Name,
        span: Span,
    ) -> Option<Expr> {
        let ty = list.ty;
        let (parameter, key) = match arguments {
            [] => {
                let kind = ExprKind::Sorted(list.into());
                return self
                    .has_order(element, span)
                    .then_some(Expr::new(kind, ty, span));
            }
            [
                ast::Expr {
                    kind: ast::ExprKind::Lambda(parameter, key),
                    ..
                },
            ] => (parameter, key),
            _ => {
                let message = format!("`{}` takes no arguments, or a key to sort by", name.text);
                return self.reject(
                    Diagnostic::new(&codes::WRONG_COUNT, name.span, message)
                        .hint("write `xs.sorted(by x => x.key)`"),
                );
            }
        };
        let int = self.names.basic.int;
        // Keys with their indices, which keep equal keys in order.
        self.bound(list, |checker, list, _, _| {
            let whole = |kind, ty| Expr::new(kind, ty, span);
            let (index, item, key) = checker.scoped(|checker| {
                let index = checker.declare_hidden("index", int, span)?;
                let item = checker.declare(parameter, Some(element), false)?;
                let key = checker.expr(key, None)?;
                Some((index, item, key))
            })?;
            if !checker.has_order(key.ty, key.span) {
                return None;
            }
            let elements = vec![key.ty, int];
            let pair = checker.names.intern(Type::Tuple { elements }, span)?;
            let pairs = checker.names.intern(Type::List { element: pair }, span)?;
            let entry = ExprKind::Record(vec![key, whole(ExprKind::Local(index), int)]);
            let keyed = ExprKind::ListComprehension {
                item: whole(entry, pair).into(),
                clause: Clause {
                    key: Some(index),
                    value: Some(item),
                    source: Source::Values(whole(ExprKind::Local(list), ty).into()),
                    window: Window::default(),
                    parts: Vec::new(),
                    condition: None,
                },
            };
            let sorted = ExprKind::Sorted(whole(keyed, pairs).into());
            let place = checker.scoped(|checker| checker.declare_hidden("place", pair, span))?;
            let at = ExprKind::Field(whole(ExprKind::Local(place), pair).into(), 1);
            let list = whole(ExprKind::Local(list), ty).into();
            let found = ExprKind::Index(list, whole(at, int).into());
            let result = ExprKind::ListComprehension {
                item: whole(found, element).into(),
                clause: Clause {
                    key: None,
                    value: Some(place),
                    source: Source::Values(whole(sorted, pairs).into()),
                    window: Window::default(),
                    parts: Vec::new(),
                    condition: None,
                },
            };
            Some(whole(result, ty))
        })
    }

    /// `xs.find(x => condition)`: the first such element.
    pub(super) fn find_item(
        &mut self,
        list: Expr,
        element: TypeId,
        arguments: &[ast::Expr],
        name: &ast::Name,
        span: Span,
    ) -> Option<Expr> {
        let [
            ast::Expr {
                kind: ast::ExprKind::Lambda(parameter, condition),
                ..
            },
        ] = arguments
        else {
            let message = format!("`{}` takes a condition", name.text);
            return self.reject(
                Diagnostic::new(&codes::WRONG_COUNT, name.span, message)
                    .hint("write `xs.find(x => x.key == 3)`, or `xs.index_of(x)` for a value"),
            );
        };
        let bool = self.names.basic.bool;
        let option = self.option_of(element, span)?;
        self.scoped(|checker| {
            let result = checker.declare_hidden("found", option, span)?;
            checker.scope.locals[result.0].changeable = true;
            let (item, condition) = checker.scoped(|checker| {
                let item = checker.declare(parameter, Some(element), false)?;
                let condition = checker.expr_of(condition, bool)?;
                Some((item, condition))
            })?;
            let none = checker.option(None, option, span);
            let value = Expr::local(item, element, span);
            let some = checker.option(Some(value), option, span);
            let place = Place {
                root: Root::Local(result),
                path: Vec::new(),
                ty: option,
                span,
            };
            let statement = |kind| Statement { kind, span };

            let keep = statement(StatementKind::Assign { place, value: some });
            let clause = Clause {
                key: None,
                value: Some(item),
                source: Source::Values(list.into()),
                window: Window::default(),
                parts: Vec::new(),
                condition: None,
            };
            let search = search(clause, condition, keep, span);
            let start = StatementKind::Let {
                local: result,
                value: none,
            };
            let statements = vec![statement(start), statement(search)];
            Some(Expr::local(result, option, span).after(statements, span))
        })
    }
}

/// A loop that runs `keep` for the first element that meets the condition.
fn search(clause: Clause, condition: Expr, keep: Statement, span: Span) -> StatementKind {
    let statement = |kind| Statement { kind, span };
    // A `for` statement would catch a `break` or `continue` that is meant for the loop around it.
    if jumps(&condition) || matches!(&clause.source, Source::Values(list) if jumps(list)) {
        let bool = condition.ty;
        let kept = Expr::new(ExprKind::Bool(true), bool, span).after(vec![keep], span);
        let body = Expr::new(ExprKind::And(condition.into(), kept.into()), bool, span).into();
        let all = false;
        let any = ExprKind::Quantifier { all, body, clause };
        return StatementKind::Expr(Expr::new(any, bool, span));
    }
    let found = Block::new(vec![keep, statement(StatementKind::Break)]);
    let look = StatementKind::If {
        arms: vec![Arm::new(condition, found)],
        otherwise: None,
    };
    let body = Block::new(vec![statement(look)]);
    StatementKind::For { clause, body }
}
