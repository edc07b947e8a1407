//! Statements and blocks.

use pasc_vm::isa::{Instruction, Offset, Reg};

use super::analysis::{Part, written_in_block, written_in_expr};
use super::code::{Code, Operand, Slot};
use super::memory::Location;
use crate::source::Span;
use crate::typed::constant::is_zero;
use crate::typed::*;

impl Code<'_, '_> {
    pub(super) fn block(&mut self, block: &Block) {
        self.scoped(block, |code| {
            let before = code.open.len();
            code.block_statements(&block.statements);
            code.close(before);
        });
    }

    /// Statements whose variables stay open.
    pub(super) fn block_statements(&mut self, statements: &[Statement]) {
        for statement in statements {
            if self.reachable {
                let part = Part::Statement(statement);
                self.narrowed(part, |code| code.statement(statement));
            }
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
                let mut written = written_in_block(self.module(), body);
                if let Some(condition) = &clause.condition {
                    written.append(&mut written_in_expr(self.module(), condition));
                }
                let (next, end) = (self.mark(), self.mark());
                self.loops.push((end, next, self.attempts));
                self.loop_over(clause, &written, next, end, &|code| code.block(body));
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
                let result = self.call(*function, arguments, None, span);
                self.release(result);
            }
            StatementKind::Send { to, message } => self.send(to, message, span),
        }
    }

    pub(super) fn let_statement(&mut self, local: LocalId, value: &Expr) {
        let changeable = self.body.locals[local.0].changeable;
        if let ExprKind::Get(map, key) = &value.kind
            && self.body.locals[local.0].parts_only
            && !self.is_changing(map)
            && !self.is_unstable(map)
        {
            // The parts of the option are looked at where they lie.
            let aliases = self.roots(map);
            let found = self.found_by(map, key, value.span);
            return self.declare(local, Slot::Found(found.register), aliases);
        }
        if changeable && self.is_collection(value.ty) {
            return self.declare_cell(local, value);
        }
        if self.used_by_parts[local.0] && self.is_spread(value) {
            let (slot, roots) = self.spread_value(value);
            return self.declare(local, slot, roots);
        }
        self.owned[local.0] = self.is_fresh(value) || self.is_changing(value);
        let dst = self.registers.take();
        let is_copied = changeable && self.is_record(value.ty) || self.is_changing(value);
        if is_copied && !self.is_fresh(value) {
            let view = self.value(value);
            self.own(view, value.ty, Some(dst), value.span);
        } else {
            self.compute(value, Some(dst));
        }
        let aliases = self
            .roots(value)
            .into_iter()
            .filter(|root| !self.changing.contains(root));
        let aliases = aliases.collect();
        self.declare(local, Slot::Register(dst), aliases);
    }

    /// A list, set or map that is going to change in place: its reference needs an address.
    fn declare_cell(&mut self, local: LocalId, value: &Expr) {
        let span = value.span;
        let start = (!value.kind.is_collection()).then(|| self.owned_value(value));
        let cell = self.registers.take();
        let place = Operand::borrowed(cell);
        self.new_words(1, Some(cell), span);
        match start {
            Some(start) => {
                self.write_word(Location::Memory(place, Offset(0)), start, span);
                self.release(start);
            }
            None => self.fill_collection(value, Location::Memory(place, Offset(0))),
        }
        self.declare(local, Slot::Cell(cell), Vec::new());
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

    pub(super) fn value_block(&mut self, block: &Block, dst: Reg) {
        self.scoped_value(block, |code| {
            let before = code.open.len();
            code.block_statements(&block.statements);
            match code.reached_value(block) {
                // Another arm may give new words, which a part of new words is not.
                Some(value) if code.is_record(value.ty) && code.is_part_of_local(value) => {
                    let view = code.value(value);
                    code.own(view, value.ty, Some(dst), value.span);
                }
                Some(value) => code.compute_into(value, dst),
                None => {}
            }
            code.close(before);
        });
    }

    /// Whether the value is a part of a variable that the function or handler was not given.
    pub(super) fn is_part_of_local(&self, value: &Expr) -> bool {
        let ExprKind::Field(base, _) = &value.kind else {
            return false;
        };
        match &base.kind {
            ExprKind::Local(local) => !self.body.locals[local.0].given,
            _ => self.is_part_of_local(base),
        }
    }
}
