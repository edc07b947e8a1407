//! A defective core: a thread that computes one operation wrongly every time. Only in builds with `cfg(pasc_probe)`.

use crate::program::instructions::{Opcode, REGISTERS, ROWS, Word};
use std::cell::Cell;

/// An operation of the machine.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Operation {
    /// The instruction with this opcode.
    Instruction(u8),
    /// The native function with this number.
    Native(u32),
}

thread_local! {
    static DEFECT: Cell<Option<Operation>> = const { Cell::new(None) };
}

/// Makes this thread flip the lowest bit of an operation's result, or of its last operand if it has no result.
pub fn set_defect(operation: Option<Operation>) {
    DEFECT.set(operation);
}

/// Called before and after each instruction.
#[inline]
pub(crate) fn miscalculate(word: Word, registers: &mut [u64; REGISTERS], is_after: bool) {
    let is_hit = match DEFECT.get() {
        None => return,
        Some(Operation::Instruction(opcode)) => word.opcode() == opcode,
        Some(Operation::Native(number)) => {
            word.opcode() == Opcode::Native as u8 && word.wide() == number
        }
    };
    let row = ROWS.iter().find(|row| row.opcode as u8 == word.opcode());
    let operands = row.filter(|_| is_hit).map_or(&[][..], |row| row.operands);
    let has_result = operands.iter().any(|(name, ..)| *name == "dst");
    let mut named = operands.iter().filter(|(_, ty, _)| *ty == "Reg");
    let chosen = named.rfind(|(name, ..)| !has_result || *name == "dst");
    let register = match chosen.filter(|_| has_result == is_after) {
        Some((.., "A")) => word.a(),
        Some((.., "B")) => word.b(),
        Some((.., "C")) => word.c(),
        Some(_) => word.d(),
        None => return,
    };
    registers[usize::from(register.0)] ^= 1;
}
