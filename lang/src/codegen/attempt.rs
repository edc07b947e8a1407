//! Attempts: blocks whose changes are undone if they fail.
//!
//! The machine does all the undoing: of the state, the registers and, after `track`, the arena. Only the value that an
//! attempt fails with is written so that it stays.

use pasc_vm::instructions::{Count, Instruction};

use super::code::Code;
use crate::source::Span;
use crate::typed::*;

impl Code<'_, '_> {
    pub(super) fn attempt(&mut self, attempt: &Attempt, span: Span) {
        // The only variable around the attempt that it does not list is the one for its value.
        let is_listed = |local: &LocalId| attempt.variables.iter().any(|it| it.0 == *local);
        let last = self.open.last().map(|open| open.local);
        let outcome = last.filter(|it| self.body.locals[it.0].changeable && !is_listed(it));
        let (failed, end) = (self.mark(), self.mark());
        let registers = Count(self.registers.end());
        let to = self.target(failed);
        self.emit(Instruction::Attempt { registers, to }, span);
        self.emit(Instruction::Track {}, span);
        let outer = std::mem::replace(&mut self.outcome, outcome);
        self.attempts += 1;
        self.block(&attempt.body);
        self.attempts -= 1;
        self.outcome = outer;
        self.emit(Instruction::Keep {}, span);
        self.jump(end, span);
        self.place_mark(failed);
        self.block(&attempt.otherwise);
        self.place_mark(end);
    }

    /// Control leaves all attempts but so many. What they changed stays.
    pub(super) fn leave_attempts(&mut self, remaining: usize, span: Span) {
        for _ in remaining..self.attempts {
            self.emit(Instruction::Keep {}, span);
        }
    }

    /// Writes a part of the value that the attempt fails with; whether the place is such a part.
    pub(super) fn assign_outcome(&mut self, place: &Place, value: &Expr, span: Span) -> bool {
        if self.outcome.map(Root::Local) != Some(place.root) || place.path.is_empty() {
            return false;
        }
        let (new, at) = (self.value(value), self.place_address(place));
        let (ty, place, value) = (place.ty, at.register, new.register);
        self.emit(Instruction::AssignKept { place, value, ty }, span);
        self.release(at);
        self.release(new);
        true
    }
}
