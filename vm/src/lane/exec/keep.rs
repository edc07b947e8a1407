//! The end of an attempt that has succeeded.
//!
//! If a function returns from it, and it has changed no older word of the arena, only the result can refer to what it has allocated.
//! That memory is then given back, so a loop of such calls runs in bounded memory. This costs no fuel: the allocations have paid for it.

use super::Step;
use crate::base::barrier::clear_direction;
use crate::base::error::Stop;
use crate::codec::wire;
use crate::memory::{Memory, Role};
use crate::program::Program;
use crate::program::instructions::{Instruction, Kind, Reg, Word};
use crate::program::types::{TypeId, TypeTable};
use crate::values::windows;

/// An attempt that has allocated less keeps its memory.
const WORTHWHILE_WORDS: usize = 64 << 10;

impl<R: Role> Step<'_, '_, R> {
    pub(crate) fn keep(self, _: Word) -> Result<(), Stop> {
        keep(self)
    }
}

/// Its local variables would keep the threaded dispatcher from jumping to the next instruction.
#[inline(never)]
fn keep(mut step: Step<impl Role>) -> Result<(), Stop> {
    let local = &step.context.memory.work.local;
    local.touch_bounds();
    if local.top.saturating_sub(local.untracked) >= WORTHWHILE_WORDS {
        free_all_but_result(&mut step)?;
    }
    let memory = &mut step.context.memory;
    let state_words = memory.limits().state_words;
    memory.work.keep(state_words)
}

#[cold]
#[inline(never)]
fn free_all_but_result(step: &mut Step<impl Role>) -> Result<(), Stop> {
    clear_direction();
    let (types, work) = (step.types(), &step.context.memory.work);
    let attempt = work
        .self_contained_attempt()
        .filter(|_| !work.keeps_released_layout);
    let Some((register, ty)) =
        attempt.and_then(|position| result_after_attempts(step.program(), position))
    else {
        return Ok(());
    };
    windows::close_all(step.context.memory)?;
    let value = step.get(register);
    let fuel = step.context.memory.work.fuel.left();
    let moved = move_down(step.context.memory, types, ty, value);
    step.context.memory.work.refuel(fuel);
    step.set(register, moved?)
}

/// The register and type of the result, if every attempt of the function around this position ends by returning that register.
fn result_after_attempts(program: &Program, position: u32) -> Option<(Reg, TypeId)> {
    let function = program
        .functions
        .iter()
        .find(|it| (it.region.start.0..it.region.end.0).contains(&position))?;
    let words = program
        .code
        .get(function.region.start.0 as usize..function.region.end.0 as usize)?;
    let mut instructions = words.iter().map(|word| Instruction::decode(Word(*word)));
    let (mut result, mut follows_keep) = (None, false);
    while let Some(instruction) = instructions.next() {
        let instruction = instruction?;
        match instruction {
            _ if !follows_keep => {}
            Instruction::Return { value } if *result.get_or_insert(value) == value => {}
            _ => return None,
        }
        follows_keep = instruction == Instruction::Keep {};
        if instruction.opcode().kind() == Kind::End {
            let _signature = instructions.next();
        }
    }
    result.zip(function.result)
}

/// Builds the value again where the attempt's memory began, unless it is too large for that to gain much.
fn move_down(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    value: u64,
) -> Result<u64, Stop> {
    let local = &memory.work.local;
    let (allocated, left) = (
        local.top.saturating_sub(local.untracked) as u64,
        memory
            .limits()
            .temporary_words
            .saturating_sub(local.taken()),
    );
    let mut encoded = Vec::new();
    memory.work.refuel(allocated);
    // Strings that were shared get a block each, which takes up to half a word for each encoded byte.
    match wire::encode_body(
        memory,
        types,
        ty,
        value,
        &mut encoded,
        2 * allocated.min(left),
    ) {
        Err(stop) if stop.is_error() => return Ok(value),
        result => result?,
    }
    memory.work.free_attempt_memory();
    memory.work.refuel(u32::MAX.into());
    wire::decode_body(memory, types, ty, &encoded)
}
