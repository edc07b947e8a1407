//! Lists: elements in place, in segments that never move once the list is large.
//!
//! | header word | content |
//! | --- | --- |
//! | 0 | elements:32, full segments that are allocated:32 (0: one small block) |
//! | 1 | the small block:32, its words:32; or the directory of segments:32, its words:32 |
//!
//! A list of up to [`SEGMENT`] elements lies in one block, which doubles as it grows. A longer one has
//! a directory of segments of [`SEGMENT`] elements each; only the directory doubles. So reading and
//! writing an element cost the same whatever the length, and appending copies a bounded number of
//! words, but for the directory's one word per segment. Addresses in 32 bits are relative to the
//! space, state or arena, in which the list lies.

use super::bytes;
use super::halves::{high, low, pair};
use super::sort::merge_sort;
use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::memory::{LANE, Memory, Role, at, heap};
use crate::program::types::{Type, TypeId, TypeTable};
use crate::values;
use std::cmp::Ordering;

/// The size in words of a header.
const HEADER: u64 = 2;
/// What a comparison costs in instructions while a list is sorted.
pub(crate) const COMPARE_FUEL: u64 = 2;
/// The number of elements of a segment.
const SEGMENT: u64 = 256;

/// What an operation needs to know of a list's type.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ListType<'t> {
    pub(crate) types: &'t TypeTable,
    pub(crate) element: TypeId,
}

impl<'t> ListType<'t> {
    /// The parts of a list type.
    pub(crate) fn of(types: &'t TypeTable, ty: TypeId) -> Result<ListType<'t>, Stop> {
        match types.get(ty) {
            Some(Type::List { element }) => Ok(ListType {
                types,
                element: *element,
            }),
            _ => Err(Trap::Code.into()),
        }
    }

    /// The words of an element; at least one, so that elements have addresses of their own.
    fn stride(self) -> u64 {
        u64::from(self.types.width(self.element)).max(1)
    }
}

/// The address of an element of a list that lies where `word` reads.
#[cfg(pasc_threaded)]
#[inline(always)]
fn quick_element_by(
    word: impl Fn(u64) -> Option<u64>,
    stride: u64,
    list: u64,
    index: u64,
) -> Option<u64> {
    if list == 0 || stride == 0 {
        return None;
    }
    let counts = word(list)?;
    if index >= low(counts) {
        return None;
    }
    let space = list & LANE;
    let block = low(word(at(list, 1))?) | space;
    if high(counts) == 0 {
        return Some(at(block, index * stride));
    }
    let segment = low(word(at(block, index / SEGMENT))?) | space;
    Some(at(segment, index % SEGMENT * stride))
}

/// The word at an address of a lane's own memory, of which `used` is in use.
#[cfg(pasc_threaded)]
#[inline(always)]
fn lane_word(used: &[u64], address: u64) -> Option<u64> {
    used.get((address ^ LANE) as usize).copied()
}

/// The number of elements.
pub(crate) fn len(memory: &Memory<impl Role>, list: u64) -> Result<u64, Stop> {
    if list == 0 {
        Ok(0)
    } else {
        Ok(low(memory.read(list)?))
    }
}

/// The address of an element.
pub(crate) fn element(
    memory: &Memory<impl Role>,
    ty: ListType,
    list: u64,
    index: u64,
) -> Result<u64, Stop> {
    if list == 0 {
        return Err(Stop::Error(ErrorCode::IndexOutOfRange));
    }
    let counts = memory.read(list)?;
    if index >= low(counts) {
        return Err(Stop::Error(ErrorCode::IndexOutOfRange));
    }
    slot_address(memory, ty, list, high(counts), index)
}

/// The address of an element, where all that leads to it can be had by [`Memory::peek`].
#[cfg(pasc_threaded)]
#[inline(always)]
pub(crate) fn quick_element(
    memory: &Memory<impl Role>,
    stride: u64,
    list: u64,
    index: u64,
) -> Option<u64> {
    if list & LANE == 0 {
        quick_element_by(|address| memory.peek_state(address), stride, list, index)
    } else {
        quick_lane_element(memory, stride, list, index)
    }
}

/// [`quick_element`] for lists in the lane's own memory.
#[cfg(pasc_threaded)]
#[inline(always)]
pub(crate) fn quick_lane_element(
    memory: &Memory<impl Role>,
    stride: u64,
    list: u64,
    index: u64,
) -> Option<u64> {
    let used = memory.peek_used()?;
    quick_element_by(|address| lane_word(used, address), stride, list, index)
}

/// A word of an element, as [`quick_element`].
#[cfg(pasc_threaded)]
#[inline(always)]
pub(crate) fn quick_element_word(
    memory: &Memory<impl Role>,
    stride: u64,
    list: u64,
    index: u64,
    offset: u64,
) -> Option<u64> {
    if list & LANE == 0 {
        let word = |address| memory.peek_state(address);
        let element = quick_element_by(word, stride, list, index)?;
        word(at(element, offset))
    } else {
        let used = memory.peek_used()?;
        let word = |address| lane_word(used, address);
        let element = quick_element_by(word, stride, list, index)?;
        word(at(element, offset))
    }
}

/// Appends a word to the list in a place, if both lie in the lane's own memory, the elements are
/// single words that own nothing, and the last block has room.
#[cfg(pasc_threaded)]
#[inline(always)]
pub(crate) fn quick_push(memory: &mut Memory<impl Role>, place: u64, value: u64) -> Option<()> {
    let used = memory.peek_used()?;
    let list = lane_word(used, place)?;
    let counts = lane_word(used, list)?;
    let block = lane_word(used, at(list, 1))?;
    let (length, segments) = (low(counts), high(counts));
    let slot = if segments == 0 {
        if length >= high(block).min(SEGMENT) {
            return None;
        }
        at(low(block), length)
    } else {
        if length >= segments * SEGMENT || length >= 0xffff_ffff {
            return None;
        }
        let segment = lane_word(used, at(low(block) | LANE, length / SEGMENT))?;
        at(low(segment), length % SEGMENT)
    };
    // As much as the whole meaning takes.
    if memory.work.fuel == 0 {
        return None;
    }
    if !memory.poke_lane(slot | LANE, value) {
        return None;
    }
    // Read a moment ago, so it can be written.
    memory
        .poke_lane(list, pair(length + 1, segments))
        .then_some(())?;
    memory.work.fuel -= 1;
    Some(())
}

/// The address of slot `index` of a list with `segments` segments.
fn slot_address(
    memory: &Memory<impl Role>,
    ty: ListType,
    list: u64,
    segments: u64,
    index: u64,
) -> Result<u64, Stop> {
    let space = list & LANE;
    let block = low(memory.read(at(list, 1))?) | space;
    if segments == 0 {
        return Ok(at(block, index * ty.stride()));
    }
    let segment = low(memory.read(at(block, index / SEGMENT))?) | space;
    Ok(at(segment, index % SEGMENT * ty.stride()))
}

/// Appends an empty element to the list that the word at `place` refers to: its address.
pub(crate) fn grow(memory: &mut Memory<impl Role>, ty: ListType, place: u64) -> Result<u64, Stop> {
    memory.charge(1)?;
    let mut list = memory.read(place)?;
    if list == 0 {
        list = heap::alloc(memory, place, HEADER)?.0;
        memory.write(list, 0)?;
        memory.write(at(list, 1), 0)?;
        memory.write(place, list)?;
        heap::check_new(memory, place, list)?;
    }
    let counts = memory.read(list)?;
    let (length, mut segments) = (low(counts), high(counts));
    if length == 0xffff_ffff {
        return Err(Stop::Error(ErrorCode::StateFull));
    }
    if segments == 0 {
        segments = grow_block(memory, ty, list, length)?;
    } else if length == segments * SEGMENT {
        segments = grow_directory(memory, ty, list, segments)?;
    }
    memory.write(list, pair(length + 1, segments))?;
    let slot = slot_address(memory, ty, list, segments, length)?;
    (0..ty.stride()).try_for_each(|word| memory.write(at(slot, word), 0))?;
    Ok(slot)
}

/// Makes room for element `length` of a small list; the number of segments then.
fn grow_block(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    list: u64,
    length: u64,
) -> Result<u64, Stop> {
    let block = memory.read(at(list, 1))?;
    let (address, size) = (low(block) | list & LANE, high(block));
    if (length + 1) * ty.stride() <= size && length < SEGMENT {
        return Ok(0);
    }
    if length < SEGMENT {
        let elements = (2 * length).clamp(4, SEGMENT);
        let (larger, room) = heap::alloc(memory, list, elements * ty.stride())?;
        copy_words(memory, address, larger, length * ty.stride())?;
        if size != 0 {
            heap::free(memory, address, size)?;
        }
        memory.write(at(list, 1), pair(larger, room))?;
        return Ok(0);
    }
    let segment = if size >= SEGMENT * ty.stride() {
        address
    } else {
        return Err(Trap::Heap.into());
    };
    let (directory, room) = heap::alloc(memory, list, 4)?;
    memory.write(directory, pair(segment, size))?;
    memory.write(at(list, 1), pair(directory, room))?;
    add_segment(memory, ty, list, 1)
}

/// Adds a segment to a list that has `segments` full ones; their number then.
fn grow_directory(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    list: u64,
    segments: u64,
) -> Result<u64, Stop> {
    let block = memory.read(at(list, 1))?;
    let (address, size) = (low(block) | list & LANE, high(block));
    if segments >= size {
        let (larger, room) = heap::alloc(memory, list, 2 * size)?;
        copy_words(memory, address, larger, segments)?;
        heap::free(memory, address, size)?;
        memory.write(at(list, 1), pair(larger, room))?;
    }
    add_segment(memory, ty, list, segments)
}

fn add_segment(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    list: u64,
    segments: u64,
) -> Result<u64, Stop> {
    let directory = low(memory.read(at(list, 1))?) | list & LANE;
    let (segment, size) = heap::alloc(memory, list, SEGMENT * ty.stride())?;
    memory.write(at(directory, segments), pair(segment, size))?;
    Ok(segments + 1)
}

fn copy_words(memory: &mut Memory<impl Role>, from: u64, to: u64, count: u64) -> Result<(), Stop> {
    memory.charge(count)?;
    for word in 0..count {
        let value = memory.read(at(from, word))?;
        memory.write(at(to, word), value)?;
    }
    Ok(())
}

/// Appends a deep copy of a value.
pub(crate) fn push(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    place: u64,
    value: u64,
) -> Result<(), Stop> {
    let slot = grow(memory, ty, place)?;
    values::assign(memory, ty.types, ty.element, slot, value)
}

/// The strings in a list with a separator between them, in the arena.
#[inline(never)]
pub(crate) fn join(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    list: u64,
    separator: u64,
) -> Result<u64, Stop> {
    let mut joined = Vec::new();
    for index in 0..len(memory, list)? {
        if index > 0 {
            bytes::read(memory, separator, &mut joined)?;
        }
        let item = memory.read(element(memory, ty, list, index)?)?;
        bytes::read(memory, item, &mut joined)?;
        if joined.len() as u64 / 8 > memory.limits().temporary_words {
            return Err(Stop::Error(ErrorCode::ArenaFull));
        }
    }
    bytes::new(memory, &joined)
}

/// Removes the elements from `length` on; nothing if there are none.
pub(crate) fn truncate(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    place: u64,
    length: u64,
) -> Result<(), Stop> {
    let list = memory.read(place)?;
    let old = len(memory, list)?;
    for index in (length..old).rev() {
        memory.charge(1)?;
        let slot = element(memory, ty, list, index)?;
        values::release(memory, ty.types, ty.element, slot)?;
    }
    if length < old {
        let counts = memory.read(list)?;
        memory.write(list, pair(length, high(counts)))?;
    }
    Ok(())
}

/// Inserts a deep copy of a value before element `index`; the later ones move up.
pub(crate) fn insert(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    place: u64,
    index: u64,
    value: u64,
) -> Result<(), Stop> {
    let length = len(memory, memory.read(place)?)?;
    if index > length {
        return Err(Stop::Error(ErrorCode::IndexOutOfRange));
    }
    grow(memory, ty, place)?;
    let list = memory.read(place)?;
    for to in (index + 1..=length).rev() {
        move_element(memory, ty, list, to - 1, to)?;
    }
    let slot = element(memory, ty, list, index)?;
    (0..ty.stride()).try_for_each(|word| memory.write(at(slot, word), 0))?;
    values::assign(memory, ty.types, ty.element, slot, value)
}

/// Removes element `index`; the later ones move down.
pub(crate) fn remove(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    place: u64,
    index: u64,
) -> Result<(), Stop> {
    let list = memory.read(place)?;
    let slot = element(memory, ty, list, index)?;
    values::release(memory, ty.types, ty.element, slot)?;
    let length = len(memory, list)?;
    for from in index + 1..length {
        move_element(memory, ty, list, from, from - 1)?;
    }
    let counts = memory.read(list)?;
    memory.write(list, pair(length - 1, high(counts)))
}

/// Moves the words of an element, and with them what they refer to.
fn move_element(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    list: u64,
    from: u64,
    to: u64,
) -> Result<(), Stop> {
    let (from, to) = (
        element(memory, ty, list, from)?,
        element(memory, ty, list, to)?,
    );
    copy_words(memory, from, to, ty.stride())
}

/// Frees the list that the word at `place` refers to; the place is empty then.
pub(crate) fn free(memory: &mut Memory<impl Role>, ty: ListType, place: u64) -> Result<(), Stop> {
    let list = memory.read(place)?;
    if list == 0 {
        return Ok(());
    }
    if list & LANE == 0 {
        truncate(memory, ty, place, 0)?;
        let block = memory.read(at(list, 1))?;
        for segment in 0..high(memory.read(list)?) {
            memory.charge(1)?;
            let entry = memory.read(at(low(block), segment))?;
            heap::free(memory, low(entry), high(entry))?;
        }
        if high(block) != 0 {
            heap::free(memory, low(block), high(block))?;
        }
        heap::free(memory, list, HEADER)?;
    }
    memory.write(place, 0)
}

/// Makes the place, which holds nothing to free, refer to a copy of the elements `from..to`.
pub(crate) fn slice(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    place: u64,
    list: u64,
    from: u64,
    to: u64,
) -> Result<(), Stop> {
    if from > to || to > len(memory, list)? {
        return Err(Stop::Error(ErrorCode::IndexOutOfRange));
    }
    memory.write(place, 0)?;
    for index in from..to {
        let item = element(memory, ty, list, index)?;
        let item = values::value_at(memory, ty.types, ty.element, item)?;
        push(memory, ty, place, item)?;
    }
    Ok(())
}

/// Makes the place, which holds nothing to free, refer to a copy of the list.
pub(crate) fn copy(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    place: u64,
    list: u64,
) -> Result<(), Stop> {
    let length = len(memory, list)?;
    slice(memory, ty, place, list, 0, length)
}

/// A list in the arena with the elements of both.
pub(crate) fn concat(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    left: u64,
    right: u64,
) -> Result<u64, Stop> {
    let place = memory.alloc_arena(1)?;
    copy(memory, ty, place, left)?;
    for index in 0..len(memory, right)? {
        let item = element(memory, ty, right, index)?;
        let item = values::value_at(memory, ty.types, ty.element, item)?;
        push(memory, ty, place, item)?;
    }
    memory.read(place)
}

/// A list in the arena with the elements in ascending order; equal ones keep theirs.
pub(crate) fn sorted(memory: &mut Memory<impl Role>, ty: ListType, list: u64) -> Result<u64, Stop> {
    let start = memory.scratch().len();
    for index in 0..len(memory, list)? {
        memory.charge(1)?;
        let item = element(memory, ty, list, index)?;
        memory.scratch().push(item);
    }
    let mut items = std::mem::take(memory.scratch());
    let sorted = merge_sort::<Stop>(&mut items, start, |left, right| {
        let left = values::value_at(memory, ty.types, ty.element, left)?;
        let right = values::value_at(memory, ty.types, ty.element, right)?;
        memory.charge(COMPARE_FUEL)?;
        Ok(values::compare(memory, ty.types, ty.element, left, right)?.is_le())
    });
    *memory.scratch() = items;
    sorted?;
    let place = memory.alloc_arena(1)?;
    for index in start..memory.scratch().len() {
        let item = memory.scratch().get(index).copied().unwrap_or(0);
        let item = values::value_at(memory, ty.types, ty.element, item)?;
        push(memory, ty, place, item)?;
    }
    memory.scratch().truncate(start);
    memory.read(place)
}

/// Compares two elements of a type.
type Order<R> = fn(&mut Memory<R>, &TypeTable, TypeId, u64, u64) -> Result<Ordering, Stop>;

/// The order of two lists, element by element, by the order `compare` of elements.
pub(crate) fn compare<R: Role>(
    memory: &mut Memory<R>,
    ty: ListType,
    left: u64,
    right: u64,
    compare: Order<R>,
) -> Result<Ordering, Stop> {
    let lengths = (len(memory, left)?, len(memory, right)?);
    for index in 0..lengths.0.min(lengths.1) {
        memory.charge(1)?;
        let a = element(memory, ty, left, index)?;
        let a = values::value_at(memory, ty.types, ty.element, a)?;
        let b = element(memory, ty, right, index)?;
        let b = values::value_at(memory, ty.types, ty.element, b)?;
        let order = compare(memory, ty.types, ty.element, a, b)?;
        if order.is_ne() {
            return Ok(order);
        }
    }
    Ok(lengths.0.cmp(&lengths.1))
}
