//! Builds conditions and assertions.

use pasc_vm::natives::Native;
use pasc_vm::types::TypeId;

use super::tree::*;
use crate::source::Span;

/// All of these hold.
pub(crate) fn all_of(tests: Vec<Expr>, ty: TypeId, span: Span) -> Expr {
    joined(tests, ExprKind::And, span).unwrap_or(Expr::new(ExprKind::Bool(true), ty, span))
}

/// Joins conditions with `and` or `or`. The tree is balanced, so that any number of them stays shallow.
pub(crate) fn joined(
    mut tests: Vec<Expr>,
    operator: fn(Box<Expr>, Box<Expr>) -> ExprKind,
    span: Span,
) -> Option<Expr> {
    if tests.len() < 2 {
        return tests.pop();
    }
    let right = joined(tests.split_off(tests.len().div_ceil(2)), operator, span)?;
    let left = joined(tests, operator, span)?;
    let ty = left.ty;
    Some(Expr::new(operator(left.into(), right.into()), ty, span))
}

/// Code that fails, with this message, unless the condition holds.
pub(crate) fn unless(
    condition: Expr,
    message: Option<Expr>,
    basic: Basic,
    span: Span,
) -> StatementKind {
    let fails = match message {
        Some(message) => ExprKind::Native(Native::FailWith, vec![message]),
        None => ExprKind::Native(
            Native::Fail,
            vec![Expr::new(ExprKind::Int(0), basic.int, span)],
        ),
    };
    let block = Block::new(vec![Statement {
        kind: StatementKind::Expr(Expr::new(fails, basic.int, span)),
        span,
    }]);
    let is_false = Expr::new(ExprKind::Not(condition.into()), basic.bool, span);
    StatementKind::If {
        arms: vec![Arm::new(is_false, block)],
        otherwise: None,
    }
}
