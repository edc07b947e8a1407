//! `attempt` and `fail`.
//!
//! An attempt with a value assigns it to a hidden option. `fail value` writes the parts of that option instead, which no
//! failure undoes, so what runs after a failure first looks whether there is a value.

use pasc_vm::natives::Native;
use pasc_vm::types::{Type, TypeId};

use super::checker::Checker;
use super::scope::Outcome;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

impl Checker<'_> {
    /// Reports a `fail` that is neither inside an attempt nor the name of a variable.
    pub(super) fn fail_outside(&mut self, span: Span) {
        let message = "`fail` outside an attempt";
        let hint = "in a function called from an attempt, use `assert` to make the attempt fail";
        self.report(Diagnostic::new(&codes::OUTSIDE_ATTEMPT, span, message).hint(hint));
    }

    /// An attempt without a value.
    pub(super) fn attempt_statement(&mut self, attempt: &ast::Attempt) -> Option<StatementKind> {
        let variables = self.changeable_variables();
        self.scope.attempts.push(None);
        let body = self.in_attempt(attempt, |checker| checker.block(&attempt.body));
        self.scope.attempts.pop();
        let otherwise = match &attempt.otherwise {
            Some(block) => self.after_failure(attempt, |checker| checker.block(block))?,
            None => Block::new(Vec::new()),
        };
        Some(StatementKind::Attempt(Attempt {
            body: body?,
            otherwise,
            variables,
        }))
    }

    pub(super) fn in_attempt<T>(
        &mut self,
        attempt: &ast::Attempt,
        check: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let outer = std::mem::replace(&mut self.scope.explains_failure, attempt.reason.is_some());
        let body = check(self);
        self.scope.explains_failure = outer;
        body
    }

    pub(super) fn declare_reason(&mut self, attempt: &ast::Attempt) -> Option<LocalId> {
        self.declare(attempt.reason.as_ref()?, Some(self.names.basic.text), false)
    }

    /// Checks the `else` block, which sees the reason.
    fn after_failure(
        &mut self,
        attempt: &ast::Attempt,
        check: impl FnOnce(&mut Self) -> Option<Block>,
    ) -> Option<Block> {
        self.scoped(|checker| {
            let local = checker.declare_reason(attempt);
            let mut block = check(checker)?;
            if let Some(local) = local {
                let span = checker.scope.locals[local.0].span;
                let value =
                    checker.native_expr(Native::FailureReason, vec![checker.number(0, span)], span);
                block.statements.insert(
                    0,
                    Statement {
                        kind: StatementKind::Let { local, value },
                        span,
                    },
                );
            }
            Some(block)
        })
    }

    /// An attempt with a value.
    pub(super) fn attempt_value(
        &mut self,
        attempt: &ast::Attempt,
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        let Some(otherwise) = &attempt.otherwise else {
            let message = "an `attempt` used as a value needs an `else`";
            return self.reject(Diagnostic::new(&codes::NO_VALUE, span, message));
        };
        self.scope.values += 1;
        let value = self.scoped(|checker| checker.outcome(attempt, otherwise, hint, span));
        self.scope.values -= 1;
        value
    }

    fn outcome(
        &mut self,
        attempt: &ast::Attempt,
        otherwise: &ast::Block,
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        let variables = self.changeable_variables();
        let option = self.declare_hidden("outcome", self.names.basic.bool, span)?;
        self.scope.locals[option.0].changeable = true;
        self.scope.attempts.push(Some(Outcome {
            option,
            ty: hint,
            fails_with: false,
            sketch: None,
        }));
        let body = self.in_attempt(attempt, |checker| checker.value_block(&attempt.body, hint));
        let outcome = self.scope.attempts.pop().flatten()?;
        let found = body.as_ref().and_then(|body| body.value.as_ref());
        let found = found.map(|value| (value.ty, value.span));
        if let (Some(expected), Some((found, span))) = (outcome.ty, found) {
            self.same_type(expected, found, span)?;
        }
        let known = outcome.ty.or(found.map(|(ty, _)| ty));
        let otherwise =
            self.after_failure(attempt, |checker| checker.value_block(otherwise, known));
        let (mut body, mut otherwise) = (body?, otherwise?);
        let last = otherwise.value.as_ref().map(|value| value.ty);
        let Some(ty) = known.or(last) else {
            self.no_value(span);
            return None;
        };
        let whole = self.names.intern(Type::Option { value: ty }, span)?;
        self.scope.locals[option.0].ty = Some(whole);
        for block in [&mut body, &mut otherwise] {
            if let Some(value) = block.value.take() {
                let span = value.span;
                let value = self.option(Some(*value), whole, span);
                let place = Place {
                    root: Root::Local(option),
                    path: Vec::new(),
                    ty: whole,
                    span,
                };
                let kind = StatementKind::Assign { place, value };
                block.statements.push(Statement { kind, span });
            }
        }
        let at = |index, ty| {
            let whole = Expr::local(option, whole, span);
            Expr::new(ExprKind::Field(whole.into(), index), ty, span)
        };
        let bool = self.names.basic.bool;
        if outcome.fails_with {
            let is_open = Expr::new(ExprKind::Not(at(0, bool).into()), bool, span);
            let kind = StatementKind::If {
                arms: vec![Arm::new(is_open, otherwise)],
                otherwise: None,
            };
            otherwise = Block::new(vec![Statement { kind, span }]);
        }
        let none = Expr::new(ExprKind::Empty, whole, span);
        let attempt = Attempt {
            body,
            otherwise,
            variables,
        };
        let kinds = [
            StatementKind::Let {
                local: option,
                value: none,
            },
            StatementKind::Attempt(attempt),
        ];
        let statements = kinds.map(|kind| Statement { kind, span });
        Some(at(1, ty).after(statements.into(), span))
    }

    /// `fail`, which may give the attempt a value.
    pub(super) fn fail(
        &mut self,
        value: Option<&ast::Expr>,
        span: Span,
        out: &mut Vec<Statement>,
    ) -> Option<StatementKind> {
        if self.scope.explains_failure && !self.scope.attempts.is_empty() {
            // Only a runtime error leaves a reason.
            let reason = match value {
                Some(reason) => self.expr_of(reason, self.names.basic.text)?,
                None => self.text_literal("failed", span),
            };
            let kind = StatementKind::Expr(self.native_expr(Native::FailWith, vec![reason], span));
            out.push(Statement { kind, span });
            return Some(StatementKind::Undo);
        }
        if let Some(value) = value
            && let Some(Some(Outcome {
                sketch: Some(_), ..
            })) = self.scope.attempts.last()
        {
            let found = self.sketch(value);
            let outcome = self.scope.attempts.last_mut()?.as_mut()?;
            outcome.sketch = outcome.sketch.take().map(|known| known.merge(found));
            return Some(StatementKind::Undo);
        }
        let known = self.scope.attempts.last();
        let known = known.map(|outcome| outcome.as_ref().map(|it| (it.option, it.ty)));
        let expected = known.flatten().and_then(|(_, ty)| ty);
        let given = value.map(|value| self.expr_expecting(value, expected));
        let Some(outcome) = known else {
            self.fail_outside(span);
            return None;
        };
        let Some(given) = given else {
            return Some(StatementKind::Undo);
        };
        let given = given?;
        let Some((option, _)) = outcome else {
            let message = "this attempt has no value, so it cannot fail with one";
            let hint = "give it one, `let result = attempt { … } else { … }`, or name the reason: `attempt { … } else why { … }`";
            return self.reject(Diagnostic::new(&codes::MISMATCH, given.span, message).hint(hint));
        };
        if let Some(Some(outcome)) = self.scope.attempts.last_mut() {
            outcome.fails_with = true;
            outcome.ty.get_or_insert(given.ty);
        }
        let basic = self.names.basic;
        let whole = self.names.intern(Type::Option { value: given.ty }, span)?;
        let is_some = Expr::new(ExprKind::Bool(true), basic.bool, span);
        out.push(give(option, whole, 1, given));
        out.push(give(option, whole, 0, is_some));
        Some(StatementKind::Undo)
    }

    /// The variables that an attempt may change, with their types.
    fn changeable_variables(&self) -> Vec<(LocalId, TypeId)> {
        let visible = self.scope.visible.iter();
        let visible = visible.map(|local| (*local, &self.scope.locals[local.0]));
        let changeable = visible.filter(|(_, known)| known.changeable && known.alias.is_none());
        changeable
            .filter_map(|(local, known)| Some((local, known.ty?)))
            .collect()
    }
}

/// Writes a part of an option.
fn give(option: LocalId, whole: TypeId, index: usize, value: Expr) -> Statement {
    let span = value.span;
    let place = Place {
        root: Root::Local(option),
        path: vec![PathStep::Field {
            record: whole,
            index,
        }],
        ty: value.ty,
        span,
    };
    let kind = StatementKind::Assign { place, value };
    Statement { kind, span }
}

impl Statement {
    /// An attempt that the compiler adds. It changes no part of a variable around it.
    pub(super) fn attempt(
        body: Vec<Statement>,
        otherwise: Vec<Statement>,
        span: Span,
    ) -> Statement {
        let kind = StatementKind::Attempt(Attempt {
            body: Block::new(body),
            otherwise: Block::new(otherwise),
            variables: Vec::new(),
        });
        Statement { kind, span }
    }
}
