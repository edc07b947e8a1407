//! Loops: `while`, `for`, comprehensions, quantifiers and sums.

use pasc_vm::instructions::{Immediate, Instruction, Reg};
use pasc_vm::natives::Native;
use pasc_vm::types::Type;

use super::code::{Code, Mark, Operand, Slot};
use super::operator::arithmetic_instruction;
use super::source::Turns;
use crate::source::Span;
use crate::typed::constant::constant_int;
use crate::typed::*;

impl Code<'_, '_> {
    /// Goes over a collection or range; `visit` makes the code for one turn.
    pub(super) fn each(&mut self, clause: &Clause, visit: impl Fn(&mut Self)) {
        let (next, end, body, visit) = (self.mark(), self.mark(), None, &visit);
        self.loop_over(&Turns {
            clause,
            next,
            end,
            body,
            visit,
        });
    }

    pub(super) fn loop_over(&mut self, turns: &Turns<'_, Self>) {
        match &turns.clause.source {
            Source::Range(from, to) => {
                self.range_loop(from, to, turns.next, turns.end, |code, number| {
                    code.turn(turns, |code| {
                        code.bind_register(turns.clause.key, number, from.span)
                    });
                });
            }
            Source::Values(source) => self.collection_loop(source, turns),
        }
    }

    /// One turn of a loop: declares its variables, asks for the condition and visits.
    pub(super) fn turn(&mut self, turns: &Turns<'_, Self>, bind: impl FnOnce(&mut Self)) {
        let before = self.open.len();
        bind(self);
        self.declarations(&turns.clause.parts);
        if let Some(condition) = &turns.clause.condition {
            self.branch(condition, turns.next, false);
        }
        (turns.visit)(self);
        self.close(before);
    }

    /// Goes over the numbers from one to another, which it computes once; `turn` makes
    /// the code for the number in a register.
    fn range_loop(
        &mut self,
        from: &Expr,
        to: &Expr,
        next: Mark,
        end: Mark,
        turn: impl FnOnce(&mut Self, Reg),
    ) {
        let span = from.span.to(to.span);
        let number = self.take();
        self.compute_into(from, number.register);
        let bound = if self.never_changes(to) {
            self.value(to)
        } else {
            let bound = self.take();
            self.compute_into(to, bound.register);
            bound
        };
        self.count(number, bound, span, next, end, |code| {
            turn(code, number.register)
        });
    }

    /// Whether the value stands in a register of its own that nothing writes.
    fn never_changes(&self, value: &Expr) -> bool {
        match &value.kind {
            ExprKind::Local(local) => {
                let known = &self.body.locals[local.0];
                !known.changeable && matches!(self.slots[local.0], Slot::Register(_))
            }
            ExprKind::Field(base, index) => {
                self.cached_field(base, *index).is_some() || self.part(value).is_some()
            }
            _ => false,
        }
    }

    /// Goes over a list, which is used up; `turn` makes the code for an index.
    pub(super) fn list_loop(
        &mut self,
        list: Operand,
        span: Span,
        next: Mark,
        end: Mark,
        turn: impl FnOnce(&mut Self, Reg, Reg),
    ) {
        let index = self.word(0, None, span);
        let length = self.take();
        let measure = Instruction::ListLen {
            dst: length.register,
            list: list.register,
        };
        self.emit(measure, span);
        self.count(index, length, span, next, end, |code| {
            turn(code, list.register, index.register);
        });
        self.release(list);
    }

    /// Counts a number up to a bound; both are used up.
    pub(super) fn count(
        &mut self,
        number: Operand,
        bound: Operand,
        span: Span,
        next: Mark,
        end: Mark,
        turn: impl FnOnce(&mut Self),
    ) {
        let (left, right) = (number.register, bound.register);
        let to = self.target(end);
        let over = Instruction::JumpLe {
            left: right,
            right: left,
            to,
        };
        self.emit(over, span);
        let top = self.mark();
        self.place_loop_mark(top);
        turn(self);
        self.place_mark(next);
        let step = Instruction::AddImm {
            dst: left,
            left,
            value: Immediate(1),
        };
        self.emit(step, span);
        let to = self.target(top);
        self.emit(Instruction::JumpLt { left, right, to }, span);
        self.release(number);
        self.release(bound);
        self.place_mark(end);
    }

    /// Goes over a map or set, which is used up; `turn` makes the code for the entry at
    /// the address in a register.
    pub(super) fn entry_loop(
        &mut self,
        map: Operand,
        span: Span,
        next: Mark,
        end: Mark,
        turn: impl FnOnce(&mut Self, Reg),
    ) {
        self.release(map);
        let cursor = self.take();
        let entry = cursor.register;
        let first = Instruction::MapFirst {
            dst: entry,
            map: map.register,
        };
        self.emit(first, span);
        self.branch_on(Operand::borrowed(entry), end, false, span);
        let top = self.mark();
        self.place_loop_mark(top);
        turn(self, entry);
        self.place_mark(next);
        self.emit(Instruction::MapNext { dst: entry, entry }, span);
        self.branch_on(cursor, top, true, span);
        self.place_mark(end);
    }

    /// Declares a variable of a loop with the word in a register, a copy of it if it may change.
    pub(super) fn bind_register(&mut self, local: Option<LocalId>, src: Reg, span: Span) {
        let Some(local) = local else { return };
        if !self.body.locals[local.0].changeable {
            return self.declare_lent(local, src);
        }
        let dst = self.registers.take();
        self.emit(Instruction::Move { dst, src }, span);
        self.declare(local, Slot::Register(dst));
    }

    /// `sum(body for …)`
    pub(super) fn sum(
        &mut self,
        body: &Expr,
        clause: &Clause,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        let result = self.word(0, wanted, span);
        let dst = result.register;
        self.each(clause, |code| {
            let value = code.value(body);
            let operator = match code.ty(body.ty) {
                Some(Type::Float) => Arithmetic::Float(Native::FloatAdd),
                _ => Arithmetic::Add,
            };
            let add = arithmetic_instruction(operator, dst, dst, value.register);
            code.emit(add, body.span);
            code.release(value);
        });
        result
    }

    /// `all` or `any` as a `bool`.
    pub(super) fn quantifier(
        &mut self,
        all: bool,
        body: &Expr,
        clause: &Clause,
        wanted: Option<Reg>,
        span: Span,
    ) -> Operand {
        let end = self.mark();
        // The first result holds if the search ends early.
        let result = self.word(i32::from(!all), wanted, span);
        self.each(clause, |code| code.branch(body, end, !all));
        self.word(i32::from(all), Some(result.register), span);
        self.place_mark(end);
        result
    }

    /// The condition is asked for before the loop and at its end, so that a turn jumps once; a
    /// larger one is asked for at the beginning alone.
    pub(super) fn while_statement(&mut self, condition: &Expr, body: &Block) {
        let (top, next, end) = (self.mark(), self.mark(), self.mark());
        let twice = is_plain(condition);
        if twice {
            self.branch(condition, end, false);
        }
        self.place_loop_mark(top);
        if !twice {
            self.branch(condition, end, false);
        }
        let again = if twice { next } else { top };
        self.loops.push((end, again, self.attempts));
        self.block(body);
        self.loops.pop();
        self.place_mark(next);
        if twice {
            self.branch(condition, top, true);
        } else {
            self.jump(top, condition.span);
        }
        self.place_mark(end);
    }
}

/// Whether the code of a condition is short enough to stand there twice.
fn is_plain(condition: &Expr) -> bool {
    match &condition.kind {
        ExprKind::Not(operand)
        | ExprKind::Field(operand, _)
        | ExprKind::ListLen(operand)
        | ExprKind::MapLen(operand)
        | ExprKind::BytesLen(operand) => is_plain(operand),
        ExprKind::Compare(_, left, right) | ExprKind::Index(left, right) => {
            is_plain(left) && is_plain(right)
        }
        ExprKind::And(left, right) | ExprKind::Or(left, right) => {
            is_single(left) && is_single(right)
        }
        ExprKind::Native(Native::ByteAt, arguments) => arguments.iter().all(is_plain),
        ExprKind::Arithmetic(Arithmetic::Add | Arithmetic::Sub, left, right) => {
            is_plain(left) && constant_int(right).is_some()
        }
        ExprKind::Int(_)
        | ExprKind::Bool(_)
        | ExprKind::Local(_)
        | ExprKind::Param(_)
        | ExprKind::Prebuilt(..)
        | ExprKind::State(_) => true,
        _ => false,
    }
}

/// Whether the condition is plain and no combination of others.
fn is_single(condition: &Expr) -> bool {
    let combined = matches!(condition.kind, ExprKind::And(..) | ExprKind::Or(..));
    !combined && is_plain(condition)
}
