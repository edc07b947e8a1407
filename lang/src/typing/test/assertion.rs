//! `assert` in a test, and the probe that explains why it fails.

use pasc_vm::types::Type;

use super::variables::Variable;
use crate::syntax::ast::{self, BinaryOperator};
use crate::typed::script::{Assertion, ProbeId};
use crate::typed::*;
use crate::typing::checker::Checker;

/// The conditions that are joined by `and`.
fn conditions(whole: &ast::Expr) -> Vec<&ast::Expr> {
    match &whole.kind {
        ast::ExprKind::Binary(BinaryOperator::And, left, right) => {
            [conditions(left), conditions(right)].concat()
        }
        _ => vec![whole],
    }
}

impl Checker<'_> {
    pub(super) fn assert_step(
        &mut self,
        written: &ast::Assertion,
        variables: &[Variable],
    ) -> Option<Assertion> {
        let (condition, message) = written.parts();
        let draft = self.begin_probe(variables, condition.span)?;
        let holds = self.expr_of(condition, self.names.basic.bool)?;
        Some(Assertion {
            probe: self.end_probe("assert", draft, Some(holds))?,
            text: self.source.slice(condition.span).to_string(),
            message: match message {
                Some(it) => {
                    Some(self.value_probe("assert", it, self.names.basic.text, variables)?)
                }
                None => None,
            },
            sides: self
                .extras
                .sides
                .then(|| self.explanation(condition, variables))
                .flatten(),
        })
    }

    fn explanation(&mut self, whole: &ast::Expr, variables: &[Variable]) -> Option<ProbeId> {
        let (basic, span) = (self.names.basic, whole.span);
        let (mut draft, mut arms) = (self.begin_probe(variables, span)?, Vec::new());
        for condition in conditions(whole) {
            let fails = ExprKind::Not(self.expr_of(condition, basic.bool)?.into());
            let text = ExprKind::Blob(self.source.slice(condition.span).into());
            let mut values = vec![Expr::new(text, basic.text, span)];
            // A side such as `[]` may have no type by itself.
            let reported = self.names.diagnostics.len();
            values.extend(self.compared_sides(condition).into_iter().flatten());
            self.names.diagnostics.truncate(reported);
            arms.push(Arm::new(
                Expr::new(fails, basic.bool, span),
                Block::new(vec![self.give(values, span)?]),
            ));
        }
        let kind = StatementKind::If {
            arms,
            otherwise: None,
        };
        draft.statements.push(Statement { kind, span });
        self.end_probe("assert", draft, None)
    }

    fn compared_sides(&mut self, condition: &ast::Expr) -> Option<[Expr; 2]> {
        let ast::ExprKind::Binary(operator, left, right) = &condition.kind else {
            return None;
        };
        Some(match operator {
            BinaryOperator::Or => return None,
            _ if let ast::ExprKind::Range(from, to, _) = &right.kind => {
                let [value, from, to] = self.range_operands([left, from, to])?;
                let elements = vec![value.ty; 2];
                let bounds = self.names.intern(Type::Tuple { elements }, right.span)?;
                [
                    value,
                    Expr::new(ExprKind::Record(vec![from, to]), bounds, right.span),
                ]
            }
            BinaryOperator::In | BinaryOperator::NotIn => {
                [self.expr(left, None)?, self.expr(right, None)?]
            }
            _ if self.is_flexible(left) && !self.is_flexible(right) => {
                let right = self.expr(right, None)?;
                [self.expr(left, Some(right.ty))?, right]
            }
            _ => {
                let left = self.expr(left, None)?;
                let right = self.expr(right, Some(left.ty))?;
                [left, right]
            }
        })
    }
}
