//! Attempts: blocks whose changes are undone if they fail.
//!
//! The machine undoes what is written to the state and gives the registers back as they were. It does not undo what is
//! written to new memory, so variables that lie there are copied before the attempt if it changes them.

use pasc_vm::isa::{Count, Instruction, Offset};
use pasc_vm::types::TypeId;

use super::analysis::written_in_block;
use super::code::{Code, Operand, Slot};
use super::memory::Location;
use crate::source::Span;
use crate::typed::*;

impl Code<'_, '_> {
    pub(super) fn attempt(&mut self, attempt: &Attempt, span: Span) {
        let written = written_in_block(self.module(), &attempt.body);
        let changed = attempt.variables.iter().copied();
        let changed: Vec<(LocalId, TypeId)> = changed
            .filter(|(local, _)| written.contains(&Root::Local(*local)))
            .collect();
        let copies: Vec<Option<Operand>> = changed
            .iter()
            .map(|(local, ty)| self.copy_of_variable(*local, *ty, span))
            .collect();
        let (failed, end) = (self.mark(), self.mark());
        let registers = Count(self.registers.end());
        let to = self.target(failed);
        self.emit(Instruction::Attempt { registers, to }, span);
        self.attempts += 1;
        self.block(&attempt.body);
        self.attempts -= 1;
        self.emit(Instruction::Keep {}, span);
        self.jump(end, span);
        self.place_mark(failed);
        for ((local, ty), copy) in changed.into_iter().zip(copies) {
            if let Some(copy) = copy {
                self.put_back(local, ty, copy, span);
            }
        }
        self.block(&attempt.otherwise);
        self.place_mark(end);
    }

    /// Control leaves all attempts but so many. What they changed stays.
    pub(super) fn leave_attempts(&mut self, remaining: usize, span: Span) {
        for _ in remaining..self.attempts {
            self.emit(Instruction::Keep {}, span);
        }
    }

    /// What the variable holds, if that lies in memory.
    fn copy_of_variable(&mut self, local: LocalId, ty: TypeId, span: Span) -> Option<Operand> {
        let is_word = matches!(self.slots[local.0], Slot::Register(_)) && !self.is_record(ty);
        if is_word {
            return None;
        }
        let kind = ExprKind::Local(local);
        let value = self.value(&Expr::new(kind, ty, span));
        Some(match self.is_scalar(ty) {
            true => value,
            false => self.own(value, ty, None, span),
        })
    }

    /// Gives the variable what it held before; the copy is used up.
    fn put_back(&mut self, local: LocalId, ty: TypeId, copy: Operand, span: Span) {
        match self.slots[local.0] {
            Slot::Register(register) => {
                self.settle(copy, Some(register), span);
            }
            Slot::Cell(register) | Slot::Place(register) => {
                let at = Operand::borrowed(register);
                let at = Location::Memory(at, Offset(0));
                match self.slots[local.0] {
                    Slot::Cell(_) => self.write_word(at, copy, span),
                    _ => self.store(at, copy, ty, span),
                }
                self.release(copy);
            }
            Slot::None | Slot::Found(_) | Slot::Parts(..) => {
                unreachable!("a variable that changes has a place")
            }
        }
    }
}
