//! The methods that take a function of an element, such as `sorted`, `find` and `map`. The function's body becomes part of the caller.

use pasc_vm::natives::Native;
use pasc_vm::types::{Type, TypeId};

use super::call::Given;
use super::checker::Checker;
use super::pattern::lets;
use crate::aliases::has_containers;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::PRELUDE;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::behaviour::jumps;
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

    /// The parameter and the body of a method's only argument.
    pub(super) fn lambda<'e>(
        &mut self,
        name: &ast::Name,
        arguments: &'e [ast::Expr],
    ) -> Option<(&'e ast::Name, &'e ast::Expr)> {
        if let [
            ast::Expr {
                kind: ast::ExprKind::Lambda(parameter, body),
                ..
            },
        ] = arguments
        {
            return Some((parameter, body));
        }
        let message = format!("`{}` takes a function of an element", name.text);
        let hint = format!("write `xs.{}(x => …)`", name.text);
        self.reject(Diagnostic::new(&codes::WRONG_COUNT, name.span, message).hint(hint))
    }

    pub(super) fn lambda_parameter(&mut self, name: &ast::Name, ty: TypeId) -> Option<LocalId> {
        if name.text == "_" {
            self.declare_hidden("element", ty, name.span)
        } else {
            self.declare(name, Some(ty), false)
        }
    }

    /// `map`, `filter`, `any` and `all` of a list. `retain` asks for the same list as `filter`, and `min` and `max` for that of `map`.
    pub(super) fn list_lambda(
        &mut self,
        list: Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        let (parameter, body) = self.lambda(name, arguments)?;
        let (ty, element) = (list.ty, self.hinted_element(Some(list.ty))?);
        let bool = self.names.basic.bool;
        let is_mapping = ["map", "min", "max"].contains(&name.text.as_str());
        let expected = if is_mapping {
            self.hinted_element(hint)
        } else {
            Some(bool)
        };
        let (item, body) = self.scoped(|checker| {
            Some((
                checker.lambda_parameter(parameter, element)?,
                checker.expr_expecting(body, expected)?,
            ))
        })?;
        let mut clause = Clause::over(Source::Values(list.into()));
        clause.value = Some(item);
        Some(match name.text.as_str() {
            _ if is_mapping => {
                let ty = self.names.intern(Type::List { element: body.ty }, span)?;
                Expr::new(
                    ExprKind::ListComprehension {
                        item: body.into(),
                        clause,
                    },
                    ty,
                    span,
                )
            }
            asked @ ("any" | "all") => Expr::new(
                ExprKind::Quantifier {
                    all: asked == "all",
                    body: body.into(),
                    clause,
                },
                bool,
                span,
            ),
            _ => {
                clause.condition = Some(body.into());
                let item = Expr::local(item, element, span).into();
                Expr::new(ExprKind::ListComprehension { item, clause }, ty, span)
            }
        })
    }

    /// Whether a filter or sort should move the elements: they are dear to copy, and its result replaces the list. A wrong guess
    /// changes only the cost.
    fn moves_elements(&self, list: &Expr, name: &ast::Name) -> bool {
        let replaces = ["retain", "sort"].contains(&name.text.as_str())
            || self.scope.replacing_method == Some(name.span);
        replaces
            && self
                .hinted_element(Some(list.ty))
                .is_some_and(|element| has_containers(self.types(), element))
    }

    /// `xs.filter(x => condition)`, and the new value for `retain`.
    pub(super) fn filtered(
        &mut self,
        list: Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        if !self.moves_elements(&list, name) {
            return self.list_lambda(list, name, arguments, None, span);
        }
        self.bound(list, |checker, local, ty, _| {
            let list = Expr::local(local, ty, span);
            let filter = checker.list_lambda(list.clone(), name, arguments, None, span)?;
            let ExprKind::ListComprehension { mut clause, .. } = filter.kind else {
                unreachable!("a filter is a comprehension");
            };
            let item = clause.condition.take()?;
            let ty = checker
                .names
                .intern(Type::List { element: item.ty }, span)?;
            let verdicts = Expr::new(ExprKind::ListComprehension { item, clause }, ty, span);
            checker.library_value(
                PRELUDE,
                "list_kept",
                vec![Given::Value(list), Given::Value(verdicts)],
                span,
            )
        })
    }

    /// `xs.min(by x => key)` and `xs.max(by x => key)`
    pub(super) fn extreme_by(
        &mut self,
        list: Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        self.bound(list, |checker, local, ty, _| {
            let list = Expr::local(local, ty, span);
            let keys = checker.list_lambda(list.clone(), name, arguments, None, span)?;
            let key = checker.hinted_element(Some(keys.ty))?;
            checker.has_order(key, span).then_some(())?;
            checker.library_value(
                PRELUDE,
                &format!("list_{}_by", name.text),
                vec![Given::Value(list), Given::Value(keys)],
                span,
            )
        })
    }

    /// Whether the option in a variable has a value, and that value.
    fn option_parts(&self, local: LocalId, ty: TypeId, span: Span) -> Option<(Expr, Expr)> {
        let part = |index, part_ty| {
            Expr::new(
                ExprKind::Field(Expr::local(local, ty, span).into(), index),
                part_ty,
                span,
            )
        };
        Some((
            part(0, self.names.basic.bool),
            part(1, self.names.option_value(ty)?),
        ))
    }

    /// `option.map(x => value)`
    pub(super) fn map_option(
        &mut self,
        option: Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        let (parameter, body) = self.lambda(name, arguments)?;
        self.bound(option, |checker, local, ty, _| {
            let (is_some, content) = checker.option_parts(local, ty, span)?;
            let item = checker.lambda_parameter(parameter, content.ty)?;
            let value =
                checker.expr_expecting(body, hint.and_then(|ty| checker.names.option_value(ty)))?;
            let ty = checker.option_of(value.ty, span)?;
            let mapped = Block::with_value(
                lets(vec![(item, content)]).collect(),
                checker.option(Some(value), ty, span),
            );
            let otherwise = Block::with_value(Vec::new(), checker.option(None, ty, span));
            Some(Expr::new(
                ExprKind::If {
                    arms: vec![Arm::new(is_some, mapped)],
                    otherwise,
                },
                ty,
                span,
            ))
        })
    }

    /// `option.unwrap()`
    pub(super) fn unwrap(&mut self, option: Expr, span: Span) -> Option<Expr> {
        self.bound(option, |checker, local, ty, _| {
            let (is_some, content) = checker.option_parts(local, ty, span)?;
            let reason = checker.text_literal("the option is `none`", span);
            let fails =
                StatementKind::Expr(checker.native_expr(Native::FailWith, vec![reason], span));
            // The loop is never reached. It shows the verifier that only `some` gets to the content.
            let stays = StatementKind::While {
                condition: Expr::new(ExprKind::Bool(true), is_some.ty, span),
                body: Block::new(Vec::new()),
            };
            let otherwise = Some(Block::new(
                [fails, stays].map(|kind| Statement { kind, span }).into(),
            ));
            let kind = StatementKind::If {
                arms: vec![Arm::new(is_some, Block::new(Vec::new()))],
                otherwise,
            };
            Some(content.after(vec![Statement { kind, span }], span))
        })
    }

    /// `xs.sorted()` and `xs.sorted(by x => key)`, and the new value for `sort`.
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
                        .hint(format!("write `xs.{}(by x => x.key)`", name.text)),
                );
            }
        };
        let int = self.names.basic.int;
        let moves = self.moves_elements(&list, name);
        // Keys with their indices, which keep equal keys in order.
        self.bound(list, |checker, list, _, _| {
            let whole = |kind, ty| Expr::new(kind, ty, span);
            let (index, item, key) = checker.scoped(|checker| {
                let index = checker.declare_hidden("index", int, span)?;
                let item = checker.lambda_parameter(parameter, element)?;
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
            if moves {
                let given = [whole(ExprKind::Local(list), ty), whole(sorted, pairs)];
                return checker.library_value(
                    PRELUDE,
                    "list_reordered",
                    given.map(Given::Value).into(),
                    span,
                );
            }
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
                let item = checker.lambda_parameter(parameter, element)?;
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
