//! What each instruction means, written once, for one lane.
//!
//! [`Step`] is what an instruction can reach. It has a method for each row of the instruction table, under the row's name.
//! The gate's dispatchers call these methods.

mod arithmetic;
mod control;
mod data;
mod decimals;
mod floats;
mod keep;
mod lists;
mod maps;
mod moves;
mod natives;
mod timers;

use super::Constants;
use super::code::Guarded;
use super::outbox::Outbox;
use crate::base::error::{ErrorCode, ErrorPlace, Stop};
use crate::base::trap::Trap;
use crate::memory::{Memory, Role};
use crate::program::Program;
use crate::program::instructions::{REGISTERS, ROWS, Reg, Word};
use crate::program::types::{TypeId, TypeTable};
use crate::seam::touch;

/// Where control goes at the end of a block.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Next {
    /// To the block at this position.
    Block(u32),
    /// Nowhere: the body of the handler is done.
    Halt,
    /// Nowhere: the guard, invariant or probe gives this word.
    Result(u64),
}

/// Stands in for the end of a lane that has not ended.
pub(crate) const NO_END: Result<Next, Stop> = Err(Stop::trap(Trap::ControlFlow));

/// The processor of one lane while it handles a message.
pub(crate) struct Cpu<'m, R: Role> {
    pub(crate) registers: &'m mut [u64; REGISTERS],
    pub(crate) code: Guarded<'m>,
    pub(crate) context: Context<'m, R>,
}

/// What the instructions of a lane can reach besides its registers.
pub(crate) struct Context<'m, R: Role> {
    pub(crate) constants: &'m Constants,
    pub(crate) memory: &'m mut Memory<'m, R>,
    pub(crate) outbox: &'m mut Outbox,
}

/// A lane at one instruction. It is handed on by value, in two machine registers, so that the
/// meanings can be called from a dispatcher that keeps no variables in memory.
pub(crate) struct Step<'c, 'm, R: Role> {
    pub(crate) registers: &'c mut [u64; REGISTERS],
    pub(crate) context: &'c mut Context<'m, R>,
}

impl<'m, R: Role> Step<'_, 'm, R> {
    #[inline]
    pub(crate) fn program(&self) -> &'m Program {
        &self.context.constants.program
    }

    #[inline]
    pub(crate) fn types(&self) -> &'m TypeTable {
        &self.program().types
    }

    #[inline]
    pub(crate) fn get(&self, register: Reg) -> u64 {
        let place = &self.registers[usize::from(register.0)];
        touch(place);
        *place
    }

    #[inline]
    pub(crate) fn int(&self, register: Reg) -> i64 {
        self.get(register).cast_signed()
    }

    #[inline]
    pub(crate) fn set(&mut self, register: Reg, value: u64) -> Result<(), Stop> {
        let place = &mut self.registers[usize::from(register.0)];
        touch(place);
        *place = value;
        // Through a wrong pointer, `x = (x == y)` runs twice in one lane and not in the other, which can leave both as they were.
        // Fault injection goes without this check, because the common cases of the threaded dispatcher do.
        if !cfg!(pasc_probe) {
            self.context.memory.tally(value);
        }
        Ok(())
    }

    /// Notes where an error happened and what stood in the instruction's operands.
    pub(crate) fn note_place(self, code: ErrorCode, word: Word, position: u32) {
        let row = ROWS.iter().find(|row| row.opcode as u8 == word.opcode());
        let operand = |slot: &str, register: Reg| {
            let is_used = row.is_some_and(|row| {
                let mut operands = row.operands.iter();
                operands.any(|(_, ty, at)| (*ty, *at) == ("Reg", slot))
            });
            if is_used { self.get(register) } else { 0 }
        };
        let operands = [operand("B", word.b()), operand("C", word.c())];
        touch(&self.context.memory.work.error_place);
        self.context.memory.work.error_place = ErrorPlace {
            position,
            operands,
            code: code as u8,
        };
    }

    #[inline]
    pub(crate) fn set_bool(&mut self, register: Reg, value: bool) -> Result<(), Stop> {
        self.set(register, u64::from(value))
    }
}

/// The addresses of what a lane works on: registers, code, its own memory with log and fuel, outbox,
/// state copy.
pub(crate) type Bases = [usize; 5];

/// The type operand of an instruction.
fn type_of(word: Word) -> TypeId {
    TypeId(word.immediate())
}
