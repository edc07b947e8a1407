//! Blocks, with and without a value, and statements that control never reaches.

use pasc_vm::types::TypeId;

use super::checker::Checker;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

impl Checker<'_> {
    /// A block without a value.
    pub(super) fn block(&mut self, block: &ast::Block) -> Option<Block> {
        let statements = self.in_block(block, |checker| checker.statements(&block.statements));
        Some(Block::new(statements?))
    }

    /// A block whose last statement gives its value.
    pub(super) fn value_block(
        &mut self,
        block: &ast::Block,
        hint: Option<TypeId>,
    ) -> Option<Block> {
        self.in_block(block, |checker| {
            let Some((last, before)) = block.statements.split_last() else {
                checker.no_value(block.span);
                return None;
            };
            if leaves(block) {
                // Nobody is there any more to whom a value could be given.
                let statements = checker.statements(&block.statements)?;
                return Some(Block::new(statements));
            }
            let statements = checker.statements(before);
            if let Some(before) = before.last() {
                checker.reached(before, last.span);
                checker.check_leading_minus(before, last.span);
            }
            let value = match &last.kind {
                ast::StatementKind::Expr(value) | ast::StatementKind::Value(value) => {
                    checker.expr_expecting(value, hint)
                }
                ast::StatementKind::If(value) => checker.if_value(value, hint, last.span),
                ast::StatementKind::Match(value) => checker.match_value(value, hint, last.span),
                ast::StatementKind::Attempt(value) => checker.attempt_value(value, hint, last.span),
                ast::StatementKind::Error => None,
                _ => {
                    checker.statement(last, &mut Vec::new());
                    checker.no_value(last.span);
                    None
                }
            };
            if value.is_none() {
                checker.scope.note_rejected(last.span);
            }
            let mut statements = statements?;
            statements.extend(checker.reach(last.span));
            Some(Block::with_value(statements, value?))
        })
    }

    pub(super) fn no_value(&mut self, span: Span) {
        let message = "a value is needed here, but this does not produce one";
        self.report(
            Diagnostic::new(&codes::NO_VALUE, span, message)
                .hint("end the block with an expression, which becomes its value"),
        );
    }

    pub(super) fn statements(&mut self, statements: &[ast::Statement]) -> Option<Vec<Statement>> {
        let mut typed = Vec::new();
        let mut complete = true;
        for (index, statement) in statements.iter().enumerate() {
            if index > 0 {
                self.reached(&statements[index - 1], statement.span);
            }
            if self.statement(statement, &mut typed).is_none() {
                self.scope.note_rejected(statement.span);
                complete = false;
            }
        }
        if !complete {
            self.scope.remains = Some(Block::new(typed));
            return None;
        }
        Some(typed)
    }

    /// Warns of what stands after a statement that leaves.
    fn reached(&mut self, before: &ast::Statement, span: Span) {
        let after = match &before.kind {
            ast::StatementKind::Return(_) => "the `return` before it",
            ast::StatementKind::Break => "the `break` before it",
            ast::StatementKind::Continue => "the `continue` before it",
            ast::StatementKind::Fail(_) => "the `fail` before it",
            _ if statement_leaves(before) => "the statement before it, which always leaves",
            _ => return,
        };
        let message = format!("this never runs because of {after}");
        let hint = "move it up if it must run, or delete it";
        self.report(Diagnostic::new(&codes::UNREACHABLE, span, message).hint(hint));
    }
}

/// Whether the expression at `span` would be the value of the block, if the block had one.
pub(super) fn ends_with(block: &ast::Block, span: Span) -> bool {
    let is_end = |block: &ast::Block| ends_with(block, span);
    match block.statements.last().map(|last| &last.kind) {
        Some(ast::StatementKind::Expr(value)) => value.span == span,
        Some(ast::StatementKind::If(value)) => value.otherwise.as_ref().is_some_and(|otherwise| {
            is_end(otherwise) || value.arms.iter().any(|arm| is_end(&arm.1))
        }),
        Some(ast::StatementKind::Match(value)) => value.arms.iter().any(|arm| is_end(&arm.body)),
        Some(ast::StatementKind::Attempt(value)) => {
            is_end(&value.body) || value.otherwise.as_ref().is_some_and(is_end)
        }
        _ => false,
    }
}

/// Whether control never gets to the end of a block.
pub(super) fn leaves(block: &ast::Block) -> bool {
    block.statements.last().is_some_and(statement_leaves)
}

fn statement_leaves(statement: &ast::Statement) -> bool {
    match &statement.kind {
        ast::StatementKind::Return(_)
        | ast::StatementKind::Fail(_)
        | ast::StatementKind::Break
        | ast::StatementKind::Continue => true,
        ast::StatementKind::If(value) => {
            let otherwise = value.otherwise.as_ref();
            otherwise.is_some_and(leaves) && value.arms.iter().all(|arm| leaves(&arm.1))
        }
        ast::StatementKind::Attempt(value) => {
            leaves(&value.body) && value.otherwise.as_ref().is_some_and(leaves)
        }
        ast::StatementKind::Match(value) => {
            !value.arms.is_empty() && value.arms.iter().all(|arm| leaves(&arm.body))
        }
        _ => false,
    }
}
