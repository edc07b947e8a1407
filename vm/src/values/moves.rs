//! Moving a value from one place to another without copying its strings and containers.
//!
//! [`detach`] takes the references out of a place, and the lane *holds* them from then on. [`adopt`] stores a value like
//! an assignment, but takes over each reference that the lane holds and copies only the others. What the lane still holds
//! when the handler ends is freed, so every block has exactly one owner at all times, whatever the code does.

use super::{assign, bytes, release};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::memory::held::Held;
use crate::memory::{LANE, Memory, Role, at, heap};
use crate::program::types::{Kind, Slot, TypeId, TypeTable};
use crate::seam::touch;

/// How many of the latest held references an adoption searches, besides those that it adds itself. An older one is copied.
const SEARCHED: usize = 64;

/// One word of a value.
#[derive(Clone, Copy)]
struct Leaf {
    offset: u64,
    ty: TypeId,
    kind: Kind,
}

impl Leaf {
    fn is_string(self) -> bool {
        matches!(self.kind, Kind::Bytes | Kind::Text | Kind::Address)
    }

    fn is_reference(self) -> bool {
        self.is_string() || self.kind == Kind::Container
    }
}

/// Calls `visit` for each word of a value that starts at `offset`.
#[inline(never)]
fn for_leaves<R: Role>(
    memory: &mut Memory<R>,
    types: &TypeTable,
    ty: TypeId,
    offset: u64,
    visit: &mut impl FnMut(&mut Memory<R>, Leaf) -> Result<(), Stop>,
) -> Result<(), Stop> {
    let kind = types.kind(ty).ok_or(Trap::Code)?;
    // A leaf is its own only part, so that `visit` is called in one place, and inlined.
    let mut parts = &[Slot {
        offset: 0,
        ty,
        kind,
        run: 0,
    }][..];
    if kind == Kind::InPlace {
        parts = types.walk(ty);
        parts.iter().for_each(touch);
        memory.charge(parts.len() as u64)?;
    }
    for part in parts {
        let (offset, ty) = (offset + u64::from(part.offset), part.ty);
        match part.kind {
            Kind::InPlace => for_leaves(memory, types, ty, offset, visit)?,
            kind => visit(memory, Leaf { offset, ty, kind })?,
        }
    }
    Ok(())
}

/// The address of the words of a value, which a register holds.
fn words_of(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    value: u64,
) -> Result<u64, Stop> {
    if types.is_in_place(ty) {
        return Ok(value);
    }
    let cell = memory.alloc_arena(1)?;
    memory.write(cell, value)?;
    Ok(cell)
}

/// The same value with its words in the arena. It shares what they refer to.
pub(crate) fn shallow_copy(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    value: u64,
) -> Result<u64, Stop> {
    if !types.is_in_place(ty) {
        return Ok(value);
    }
    let width = u64::from(types.width(ty));
    let copy = memory.alloc_arena(width)?;
    memory.copy_words(value, copy, width)?;
    Ok(copy)
}

/// Takes the value out of a place, whose strings and containers are empty afterwards.
pub(crate) fn detach<R: Role>(
    memory: &mut Memory<R>,
    types: &TypeTable,
    ty: TypeId,
    place: u64,
) -> Result<u64, Stop> {
    let words = memory.alloc_arena(u64::from(types.width(ty)))?;
    for_leaves(memory, types, ty, 0, &mut |memory, leaf| {
        let from = at(place, leaf.offset);
        let mut word = memory.read(from)?;
        if leaf.is_string() && place & LANE != 0 {
            // A place in the arena does not own its string.
            word = bytes::own(memory, word)?;
        } else if leaf.is_reference() {
            hold_reference(memory, leaf, from, word)?;
        }
        memory.write(at(words, leaf.offset), word)
    })?;
    super::value_at(memory, types, ty, words)
}

/// Empties the word at `place`. The lane holds the reference that was there.
fn hold_reference(
    memory: &mut Memory<impl Role>,
    leaf: Leaf,
    place: u64,
    reference: u64,
) -> Result<(), Stop> {
    if reference == 0 {
        return Ok(());
    }
    if !leaf.is_string() || place & LANE == 0 {
        memory
            .work
            .local
            .held
            .push(Held::reference(reference, leaf.ty));
    }
    memory.write(place, 0)
}

/// Makes the place hold the value. The value may be built from parts of what the place held, which then stay where they
/// are; the other old parts are freed last.
pub(crate) fn adopt<R: Role>(
    memory: &mut Memory<R>,
    types: &TypeTable,
    ty: TypeId,
    place: u64,
    value: u64,
) -> Result<(), Stop> {
    let words = words_of(memory, types, ty, value)?;
    let before = memory.work.local.held.len();
    for_leaves(memory, types, ty, 0, &mut |memory, leaf| {
        if !leaf.is_reference() {
            return Ok(());
        }
        let to = at(place, leaf.offset);
        let old = memory.read(to)?;
        match old == memory.read(at(words, leaf.offset))? {
            true => Ok(()),
            false => hold_reference(memory, leaf, to, old),
        }
    })?;
    let first = before.saturating_sub(SEARCHED + types.width(ty) as usize);
    for_leaves(memory, types, ty, 0, &mut |memory, leaf| {
        let (to, word) = (at(place, leaf.offset), memory.read(at(words, leaf.offset))?);
        if memory.read(to)? == word {
            return Ok(());
        }
        if !leaf.is_reference() {
            return memory.write(to, word);
        }
        if (word ^ place) & LANE == 0 {
            let searched = memory.work.local.held.len().saturating_sub(first);
            memory.charge(searched as u64 / 8)?;
            if memory.work.local.held.take(first, word) {
                return memory.write(to, word);
            }
        }
        assign(memory, types, leaf.ty, to, word)
    })?;
    free_held(memory, types, before)
}

/// A new place that adopts the value and lasts until the handler ends. It lies in the state if the value has a reference
/// into the state, because only there can the value change without being copied.
pub(crate) fn hold<R: Role>(
    memory: &mut Memory<R>,
    types: &TypeTable,
    ty: TypeId,
    value: u64,
) -> Result<u64, Stop> {
    let words = words_of(memory, types, ty, value)?;
    let mut space = LANE;
    for_leaves(memory, types, ty, 0, &mut |memory, leaf| {
        let word = memory.read(at(words, leaf.offset))?;
        if leaf.is_reference() && word & LANE == 0 && memory.work.local.held.has(word, SEARCHED) {
            space = 0;
        }
        Ok(())
    })?;
    let width = u64::from(types.width(ty));
    let (place, size) = heap::alloc_zeroed(memory, space, width)?;
    if space != LANE {
        memory.work.local.held.push(Held::place(place, ty, size));
    }
    adopt(memory, types, ty, place, value)?;
    Ok(place)
}

/// Frees all but the first `kept` of the things that the lane holds.
#[cold]
#[inline(never)]
pub(crate) fn free_held(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    kept: usize,
) -> Result<(), Stop> {
    while let Some(held) = memory.work.local.held.pop(kept) {
        if held.place_words != 0 {
            release(memory, types, held.ty, held.address)?;
            heap::free(memory, held.address, held.place_words)?;
        } else if held.address != 0 && held.address & LANE == 0 {
            let cell = words_of(memory, types, held.ty, held.address)?;
            release(memory, types, held.ty, cell)?;
        }
    }
    memory.work.local.held.trim();
    Ok(())
}
