//! Loops: `while`, `for`, comprehensions, quantifiers and sums.

use std::collections::BTreeSet;

use pasc_vm::isa::{Immediate, Instruction, Offset, Reg};
use pasc_vm::map::ENTRY_KEY;
use pasc_vm::native::Native;
use pasc_vm::types::Type;

use super::analysis::written_in_expr;
use super::code::{Code, Mark, Operand, Slot};
use super::memory::Location;
use super::operator::arithmetic_instruction;
use crate::source::Span;
use crate::typed::constant::constant_int;
use crate::typed::*;

impl Code<'_, '_> {
    /// Goes over a collection or range: `visit` makes the code for one turn, and what
    /// `visited` holds is what it looks at. If one of these changes the collection, the
    /// loop goes over a copy, so that it sees it as it was at first.
    pub(super) fn each(&mut self, clause: &Clause, visited: &[&Expr], visit: impl Fn(&mut Self)) {
        let mut written = BTreeSet::new();
        for expr in visited.iter().copied().chain(clause.condition.as_deref()) {
            written.append(&mut written_in_expr(self.module(), expr));
        }
        let next = self.mark();
        let end = self.mark();
        self.loop_over(clause, &written, next, end, &visit);
    }

    /// Goes over a collection or range; `written` is what the loop changes.
    pub(super) fn loop_over(
        &mut self,
        clause: &Clause,
        written: &BTreeSet<Root>,
        next: Mark,
        end: Mark,
        visit: &dyn Fn(&mut Self),
    ) {
        let source = match &clause.source {
            Source::Range(from, to) => {
                return self.range_loop(from, to, next, end, |code, number| {
                    code.turn(clause, next, visit, |code| {
                        code.bind_register(clause.key, number, from.span);
                    });
                });
            }
            Source::Values(source) => &**source,
        };
        let span = source.span;
        let bounds = self.window_bounds(&clause.window);
        let mut roots = self.roots(source);
        let mut values = self.value(source);
        if roots.iter().any(|root| written.contains(root)) {
            values = self.own(values, source.ty, None, span);
            roots.clear();
        }
        if let Some(&Type::List { element }) = self.ty(source.ty) {
            self.list_loop(values, span, next, end, |code, list, index| {
                code.turn(clause, next, visit, |code| {
                    code.bind_register(clause.key, index, span);
                    if let Some(local) = clause.value {
                        let value = code.element(list, index, source.ty, element, span);
                        code.declare(local, Slot::Register(value.register), roots);
                    }
                });
            });
        } else {
            let turn = |code: &mut Self, entry| {
                code.turn(clause, next, visit, |code| {
                    code.bind_entry(clause, source, entry, &roots);
                });
            };
            if clause.window.is_whole() {
                self.entry_loop(values, span, next, end, turn);
            } else {
                let ranks = self.window_ranks(values.register, source, &clause.window, bounds);
                self.window_loop(
                    values,
                    source,
                    ranks,
                    clause.window.reversed,
                    (next, end),
                    turn,
                );
            }
        }
    }

    /// One turn of a loop: declares its variables, asks for the condition and visits.
    fn turn(
        &mut self,
        clause: &Clause,
        next: Mark,
        visit: &dyn Fn(&mut Self),
        bind: impl FnOnce(&mut Self),
    ) {
        let before = self.open.len();
        bind(self);
        self.block_statements(&clause.parts);
        if let Some(condition) = &clause.condition {
            self.branch(condition, next, false);
        }
        visit(self);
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
    fn count(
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
    fn bind_register(&mut self, local: Option<LocalId>, src: Reg, span: Span) {
        let Some(local) = local else { return };
        if !self.body.locals[local.0].changeable {
            return self.declare_lent(local, src);
        }
        let dst = self.registers.take();
        self.emit(Instruction::Move { dst, src }, span);
        self.declare(local, Slot::Register(dst), Vec::new());
    }

    /// Declares the variables of a loop for the entry at an address.
    fn bind_entry(&mut self, clause: &Clause, source: &Expr, entry: Reg, roots: &[Root]) {
        let span = source.span;
        let (key, value) = match self.ty(source.ty) {
            Some(&(Type::Map { key, value } | Type::OrderedMap { key, value })) => {
                (key, Some(value))
            }
            Some(&(Type::Set { element } | Type::OrderedSet { element })) => (element, None),
            _ => unreachable!("only maps and sets have entries"),
        };
        let key_width = self.module().types.width(key);
        let parts = [
            (clause.key, Some(key), ENTRY_KEY),
            (clause.value, value, ENTRY_KEY + key_width),
        ];
        for (local, ty, offset) in parts {
            let (Some(local), Some(ty)) = (local, ty) else {
                continue;
            };
            let dst = self.registers.take();
            let entry = Operand::borrowed(entry);
            self.read(Location::Memory(entry, Offset(offset)), ty, Some(dst), span);
            self.declare(local, Slot::Register(dst), roots.to_vec());
        }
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
        self.each(clause, &[body], |code| {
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
        self.each(clause, &[body], |code| code.branch(body, end, !all));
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
        | ExprKind::State(_) => true,
        _ => false,
    }
}

/// Whether the condition is plain and no combination of others.
fn is_single(condition: &Expr) -> bool {
    let combined = matches!(condition.kind, ExprKind::And(..) | ExprKind::Or(..));
    !combined && is_plain(condition)
}
