//! Statements and blocks.

use pasc_vm::instructions::Instruction;

use super::analysis::Part;
use super::code::Code;
use super::source::Turns;
use crate::source::Span;
use crate::typed::constant::is_zero;
use crate::typed::*;

impl Code<'_, '_> {
    pub(super) fn block(&mut self, block: &Block) {
        let before = self.open.len();
        self.block_statements(&block.statements);
        self.close(before);
    }

    /// Statements whose variables stay open. Those that control never reaches are left out.
    pub(super) fn block_statements(&mut self, statements: &[Statement]) {
        let mut rest = statements;
        while let (true, [statement, after @ ..]) = (self.reachable, rest) {
            rest = match rest.split_first_chunk() {
                Some((three, after)) if self.swap(three) => after,
                _ => {
                    self.narrowed(Part::Statement(statement), |code| code.statement(statement));
                    after
                }
            };
        }
    }

    /// Statements that declare what the rest of an expression reads. The rest is made even if control never gets there, so
    /// these are too.
    pub(super) fn declarations(&mut self, statements: &[Statement]) {
        for statement in statements {
            self.narrowed(Part::Statement(statement), |code| code.statement(statement));
        }
    }

    fn statement(&mut self, statement: &Statement) {
        let span = statement.span;
        match &statement.kind {
            StatementKind::Let { local, value } => self.let_statement(*local, value),
            StatementKind::Assign { place, value } => self.assign(place, value, span),
            StatementKind::Put { place, value } => self.put_entry(place, value, span),
            StatementKind::Update {
                place,
                operator,
                value,
            } => {
                self.update(place, *operator, value, span);
            }
            StatementKind::Broadcast { to, message } => self.broadcast(to, message, span),
            StatementKind::SetTimer { timer, key, delay } => {
                self.set_timer(*timer, key.as_ref(), delay, span);
            }
            StatementKind::CancelTimer { timer, key } => {
                self.cancel_timer(*timer, key.as_ref(), span);
            }
            StatementKind::Change { place, change } => self.change(place, change, span),
            StatementKind::Expr(Expr {
                kind: ExprKind::Insert(place, item),
                ..
            }) => self.insert_statement(place, item, span),
            StatementKind::Expr(Expr {
                kind: ExprKind::Take(place, index),
                ..
            }) => self.take_statement(place, index, span),
            StatementKind::Expr(value) => {
                let value = self.value(value);
                self.release(value);
            }
            StatementKind::If { arms, otherwise } => self.if_statement(arms, otherwise.as_ref()),
            StatementKind::Block(inner) => self.block(inner),
            StatementKind::For { clause, body } => {
                let (next, end) = (self.mark(), self.mark());
                self.loops.push((end, next, self.attempts));
                let visit = &|code: &mut Self| code.block(body);
                self.loop_over(&Turns {
                    clause,
                    next,
                    end,
                    body: Some(body),
                    visit,
                });
                self.loops.pop();
            }
            StatementKind::While { condition, body } => {
                self.while_statement(condition, body);
            }
            StatementKind::Break => {
                if let Some(&(end, _, attempts)) = self.loops.last() {
                    self.leave_attempts(attempts, span);
                    self.jump(end, span);
                }
            }
            StatementKind::Continue => {
                if let Some(&(_, next, attempts)) = self.loops.last() {
                    self.leave_attempts(attempts, span);
                    self.jump(next, span);
                }
            }
            StatementKind::Attempt(attempt) => self.attempt(attempt, span),
            StatementKind::Undo => self.end_with(Instruction::Undo {}, span),
            StatementKind::Return(value) => self.return_statement(value.as_ref(), span),
            StatementKind::Call(function, arguments) => {
                if !self.append_called(*function, arguments, span) {
                    let result = self.call(*function, arguments, None, span);
                    self.release(result);
                }
            }
            StatementKind::Send { to, message } => self.send(to, message, span),
        }
    }

    /// Gives a variable of the state its first value.
    pub(super) fn initial_value(&mut self, state: StateId, span: Span) {
        let Some(value) = self.body.block.value.as_deref() else {
            return;
        };
        // The state begins as zeros.
        if is_zero(value) {
            return;
        }
        let place = Place {
            root: Root::State(state),
            path: Vec::new(),
            ty: value.ty,
            span,
        };
        self.assign(&place, value, span.to(value.span));
    }

    /// The statements of the body, then `Halt`.
    pub(super) fn run(&mut self) {
        self.block_statements(&self.body.block.statements);
        self.end_with(Instruction::Halt {}, self.body.span.last_byte());
    }

    /// The value of the body as the result.
    pub(super) fn result(&mut self) {
        self.block_statements(&self.body.block.statements);
        if let Some(value) = &self.body.block.value {
            self.narrowed(Part::Value(value), |code| {
                let result = code.value(value);
                code.end_with(
                    Instruction::Result {
                        value: result.register,
                    },
                    value.span,
                );
                code.release(result);
            });
        }
    }

    /// The value of a block whose statements were made, if control gets there.
    pub(super) fn reached_value<'b>(&self, block: &'b Block) -> Option<&'b Expr> {
        block.value.as_deref().filter(|_| self.reachable)
    }

    /// Runs the statements of a block. `finish` makes the code for its value.
    pub(super) fn finish_block(&mut self, block: &Block, finish: impl FnOnce(&mut Self, &Expr)) {
        let before = self.open.len();
        self.block_statements(&block.statements);
        if let Some(value) = self.reached_value(block) {
            finish(self, value);
        }
        self.close(before);
    }
}
