//! Instructions that call out: native functions, slicing, sorting, encoding and packing.

use super::{Step, type_of};
use crate::base::barrier::clear_direction;
use crate::base::error::Stop;
use crate::codec::{packed, wire};
use crate::memory::Role;
use crate::program::instructions::Word;
use crate::program::packing::PackingId;
use crate::program::types::TypeId;
use crate::values::list::{self, ListType};
use crate::values::{bytes, native};

impl<R: Role> Step<'_, '_, R> {
    pub(crate) fn native(self, word: Word) -> Result<(), Stop> {
        clear_direction();
        run_native(self, word)
    }

    pub(crate) fn list_slice(self, word: Word) -> Result<(), Stop> {
        clear_direction();
        slice(self, word)
    }

    pub(crate) fn list_sort(self, word: Word) -> Result<(), Stop> {
        clear_direction();
        sort(self, word)
    }

    pub(crate) fn list_arrange(self, word: Word) -> Result<(), Stop> {
        clear_direction();
        arrange(self, word)
    }

    pub(crate) fn encode_value(self, word: Word) -> Result<(), Stop> {
        clear_direction();
        encode(self, word)
    }

    pub(crate) fn pack_record(self, word: Word) -> Result<(), Stop> {
        clear_direction();
        pack(self, word)
    }

    pub(crate) fn unpack_record(self, word: Word) -> Result<(), Stop> {
        clear_direction();
        unpack(self, word)
    }
}

// These keep local variables in memory, so they are no part of the instruction's own function, which
// must end in a jump.

#[inline(never)]
fn run_native(mut step: Step<impl Role>, word: Word) -> Result<(), Stop> {
    let arguments = [word.b(), word.c(), word.d()].map(|register| step.get(register));
    let result = native::run(step.context.memory, word.wide(), arguments)?;
    step.set(word.a(), result)
}

#[inline(never)]
fn slice(mut step: Step<impl Role>, word: Word) -> Result<(), Stop> {
    let ty = ListType::of(step.types(), TypeId(word.wide()))?;
    let [list, from, to] = [word.b(), word.c(), word.d()].map(|register| step.get(register));
    let place = step.context.memory.alloc_arena(1)?;
    list::slice(step.context.memory, ty, place, list, from, to)?;
    let result = step.context.memory.read(place)?;
    step.set(word.a(), result)
}

#[inline(never)]
fn sort(mut step: Step<impl Role>, word: Word) -> Result<(), Stop> {
    let ty = ListType::of(step.types(), type_of(word))?;
    let list = step.get(word.b());
    let result = list::sorted(step.context.memory, ty, list, list::push)?;
    step.set(word.a(), result)
}

#[inline(never)]
fn arrange(step: Step<impl Role>, word: Word) -> Result<(), Stop> {
    let ty = ListType::of(step.types(), type_of(word))?;
    let place = step.get(word.a());
    let memory = &mut *step.context.memory;
    let list = memory.read(place)?;
    let sorted = list::sorted(memory, ty, list, list::borrow)?;
    memory.write(place, sorted)
}

#[inline(never)]
fn encode(mut step: Step<impl Role>, word: Word) -> Result<(), Stop> {
    let types = step.types();
    let value = step.get(word.b());
    let memory = &mut step.context.memory;
    let end = memory.limits().message_bytes;
    let mut bytes = Vec::new();
    wire::encode_body(memory, types, type_of(word), value, &mut bytes, end)?;
    let result = bytes::new(memory, &bytes)?;
    step.set(word.a(), result)
}

#[inline(never)]
fn pack(mut step: Step<impl Role>, word: Word) -> Result<(), Stop> {
    let (program, packing) = (step.program(), PackingId(word.immediate()));
    let value = step.get(word.b());
    let result = packed::pack(step.context.memory, program, packing, value)?;
    step.set(word.a(), result)
}

#[inline(never)]
fn unpack(mut step: Step<impl Role>, word: Word) -> Result<(), Stop> {
    let (program, packing) = (step.program(), PackingId(word.immediate()));
    let [source, from] = [word.b(), word.c()].map(|register| step.get(register));
    let result = packed::unpack(step.context.memory, program, packing, source, from)?;
    step.set(word.a(), result)
}
