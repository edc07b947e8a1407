//! Conditions as jumps, and `if` with and without a value.

use pasc_vm::instructions::{Instruction, Reg};

use super::code::{Code, Mark, Operand};
use crate::source::Span;
use crate::typed::constant::constant_bool;
use crate::typed::*;

impl Code<'_, '_> {
    /// Goes to `target` if the condition is `when`, else on to what follows.
    pub(super) fn branch(&mut self, condition: &Expr, target: Mark, when: bool) {
        if let Some(value) = constant_bool(condition) {
            if value == when {
                self.jump(target, condition.span);
            }
            return;
        }
        if self.starts_reading(condition) {
            return self.reading(|code| code.branch(condition, target, when));
        }
        match &condition.kind {
            ExprKind::Not(operand) => self.branch(operand, target, !when),
            // `and` is false as soon as one side is, `or` true as soon as one is.
            ExprKind::And(left, right) => self.branch_both(left, right, target, when, false),
            ExprKind::Or(left, right) => self.branch_both(left, right, target, when, true),
            ExprKind::Compare(comparison, left, right) if self.compares_as_word(left.ty) => {
                self.branch_words(*comparison, left, right, target, when, condition.span);
            }
            ExprKind::Compare(Comparison::NotEqual, left, right) => {
                let equal =
                    self.compare_values(Comparison::Equal, left, right, None, condition.span);
                self.branch_on(equal, target, !when, condition.span);
            }
            ExprKind::Contains(key, map) => {
                let found = self.find(key, map, condition.span);
                self.branch_on(found, target, when, condition.span);
            }
            ExprKind::Quantifier { all, body, clause } => {
                // The value that ends the search is what `all` does not want to see.
                let ends = !*all;
                if when == ends {
                    self.each(clause, |code| code.branch(body, target, ends));
                } else {
                    let skip = self.mark();
                    self.each(clause, |code| code.branch(body, skip, ends));
                    self.jump(target, condition.span);
                    self.place_mark(skip);
                }
            }
            ExprKind::Field(base, 0) if let Some(found) = self.found(base) => {
                self.branch_on(found, target, when, condition.span);
            }
            ExprKind::Block(block) => {
                let before = self.open.len();
                self.block_statements(&block.statements);
                if let Some(value) = self.reached_value(block) {
                    self.branch(value, target, when);
                }
                self.close(before);
            }
            _ => {
                let value = self.value(condition);
                self.branch_on(value, target, when, condition.span);
            }
        }
    }

    /// Goes to `target` if the word is not zero (`when`), or if it is.
    pub(super) fn branch_on(&mut self, value: Operand, target: Mark, when: bool, span: Span) {
        let (condition, to) = (value.register, self.target(target));
        let instruction = if when {
            Instruction::JumpIf { condition, to }
        } else {
            Instruction::JumpUnless { condition, to }
        };
        self.emit(instruction, span);
        self.release(value);
    }

    /// `and` or `or`, which one side decides alone if it is `decisive`.
    fn branch_both(&mut self, left: &Expr, right: &Expr, target: Mark, when: bool, decisive: bool) {
        if when == decisive {
            self.branch(left, target, when);
            self.branch(right, target, when);
        } else {
            let skip = self.mark();
            self.branch(left, skip, decisive);
            self.branch(right, target, when);
            self.place_mark(skip);
        }
    }

    fn branch_words(
        &mut self,
        comparison: Comparison,
        left: &Expr,
        right: &Expr,
        target: Mark,
        when: bool,
        span: Span,
    ) {
        let a = self.value(left);
        let b = self.value(right);
        let (comparison, turned) = comparison.turned();
        let (left, right) = if turned {
            (b.register, a.register)
        } else {
            (a.register, b.register)
        };
        let to = self.target(target);
        let instruction = match (comparison, when) {
            (Comparison::Equal, true) | (Comparison::NotEqual, false) => {
                Instruction::JumpEq { left, right, to }
            }
            (Comparison::Equal, false) | (Comparison::NotEqual, true) => {
                Instruction::JumpNe { left, right, to }
            }
            (Comparison::Less | Comparison::Greater, true) => {
                Instruction::JumpLt { left, right, to }
            }
            (Comparison::LessEqual | Comparison::GreaterEqual, true) => {
                Instruction::JumpLe { left, right, to }
            }
            (Comparison::Less | Comparison::Greater, false) => Instruction::JumpLe {
                left: right,
                right: left,
                to,
            },
            (Comparison::LessEqual | Comparison::GreaterEqual, false) => Instruction::JumpLt {
                left: right,
                right: left,
                to,
            },
        };
        self.emit(instruction, span);
        self.release(a);
        self.release(b);
    }

    /// A condition with several ways to its end, as a `bool`.
    pub(super) fn truth(&mut self, condition: &Expr, wanted: Option<Reg>) -> Operand {
        let result = self.destination(wanted);
        let dst = result.register;
        let end = self.mark();
        let sides = match &condition.kind {
            ExprKind::And(left, right) => Some((left, right, false)),
            ExprKind::Or(left, right) => Some((left, right, true)),
            _ => None,
        };
        if let Some((left, right, decisive)) = sides {
            self.word(i32::from(decisive), Some(dst), condition.span);
            self.branch(left, end, decisive);
            self.compute_into(right, dst);
            self.place_mark(end);
            return result;
        }
        self.word(0, Some(dst), condition.span);
        self.branch(condition, end, false);
        self.word(1, Some(dst), condition.span);
        self.place_mark(end);
        result
    }

    pub(super) fn if_statement(&mut self, arms: &[Arm], otherwise: Option<&Block>) {
        let end = self.mark();
        for (index, arm) in arms.iter().enumerate() {
            let next = self.mark();
            let before = self.open.len();
            self.enter_arm(arm, next);
            self.block(&arm.block);
            let is_last = index + 1 == arms.len() && otherwise.is_none();
            if !is_last {
                self.jump(end, arm.span());
            }
            self.place_mark(next);
            self.close(before);
        }
        if let Some(block) = otherwise {
            self.block(block);
        }
        self.place_mark(end);
    }

    pub(super) fn if_value(
        &mut self,
        arms: &[Arm],
        otherwise: &Block,
        wanted: Option<Reg>,
    ) -> Operand {
        let result = self.destination(wanted);
        self.each_arm(arms, otherwise, |code, value| {
            code.compute_into(value, result.register)
        });
        result
    }

    /// Chooses an arm and runs its statements. `finish` makes the code for an arm's value.
    pub(super) fn each_arm(
        &mut self,
        arms: &[Arm],
        otherwise: &Block,
        finish: impl Fn(&mut Self, &Expr),
    ) {
        let end = self.mark();
        for arm in arms {
            let next = self.mark();
            let before = self.open.len();
            self.enter_arm(arm, next);
            self.finish_block(&arm.block, &finish);
            self.jump(end, arm.span());
            self.place_mark(next);
            self.close(before);
        }
        self.finish_block(otherwise, &finish);
        self.place_mark(end);
    }

    /// Goes to `next` unless all conditions of the arm hold, and declares what its block sees.
    pub(super) fn enter_arm(&mut self, arm: &Arm, next: Mark) {
        for condition in &arm.conditions {
            for (local, value) in &condition.bound {
                self.let_statement(*local, value);
            }
            self.branch(&condition.holds, next, false);
        }
    }
}
