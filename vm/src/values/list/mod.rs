//! Lists. They grow and shrink at both ends in constant time, and elements move and are copied in blocks.

mod layout;
#[cfg(pasc_threaded)]
pub(crate) mod quick;
mod sorting;

pub(crate) use sorting::sorted;

use super::bytes;
use super::halves::low;
use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::memory::{LANE, Memory, Role, at};
use crate::program::types::{Type, TypeId, TypeTable};
use crate::values;
use layout::{Header, SEGMENT};
use std::cmp::Ordering;

/// What a comparison costs in instructions while a list is sorted.
pub(crate) const COMPARE_FUEL: u64 = 2;

const OUT_OF_RANGE: Stop = Stop::error(ErrorCode::IndexOutOfRange);

/// What an operation needs to know of a list's type.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ListType<'t> {
    pub(crate) types: &'t TypeTable,
    pub(crate) element: TypeId,
}

impl<'t> ListType<'t> {
    /// The type of a list with such elements.
    #[inline]
    pub(crate) fn new(types: &'t TypeTable, element: TypeId) -> ListType<'t> {
        ListType { types, element }
    }

    /// The parts of a list type.
    pub(crate) fn of(types: &'t TypeTable, ty: TypeId) -> Result<ListType<'t>, Stop> {
        match types.get(ty) {
            Some(Type::List { element }) => Ok(ListType::new(types, *element)),
            _ => Err(Trap::Code.into()),
        }
    }

    /// The words of an element; at least one, so that elements have addresses of their own.
    pub(crate) fn stride(self) -> u64 {
        u64::from(self.types.width(self.element)).max(1)
    }
}

/// The number of elements.
pub(crate) fn len(memory: &Memory<impl Role>, list: u64) -> Result<u64, Stop> {
    if list == 0 {
        Ok(0)
    } else {
        Ok(low(memory.read(list)?))
    }
}

/// The header of a list that has an element at the index.
#[inline]
fn header_with(
    memory: &Memory<impl Role>,
    stride: u64,
    list: u64,
    index: u64,
) -> Result<Header, Stop> {
    if list == 0 {
        return Err(OUT_OF_RANGE);
    }
    let header = Header::read(memory, list, stride)?;
    if index >= header.length {
        return Err(OUT_OF_RANGE);
    }
    Ok(header)
}

/// The address of an element.
pub(crate) fn element(
    memory: &Memory<impl Role>,
    ty: ListType,
    list: u64,
    index: u64,
) -> Result<u64, Stop> {
    element_by_stride(memory, ty.stride(), list, index)
}

/// The same for instructions that carry the words of an element, which the verifier has compared with their type.
#[inline]
pub(crate) fn element_by_stride(
    memory: &Memory<impl Role>,
    stride: u64,
    list: u64,
    index: u64,
) -> Result<u64, Stop> {
    header_with(memory, stride, list, index)?.slot(memory, index)
}

/// Adds a slot to the end of the list that the word at `place` refers to: its address. The caller writes all its words.
#[inline]
fn add_slot(memory: &mut Memory<impl Role>, ty: ListType, place: u64) -> Result<u64, Stop> {
    memory.charge(1)?;
    let mut header = Header::of_place(memory, place, ty.stride())?;
    header.reserve(memory, 1)?;
    header.length += 1;
    header.save(memory)?;
    header.slot(memory, header.length - 1)
}

/// Appends an empty element to the list that the word at `place` refers to: its address.
pub(crate) fn grow(memory: &mut Memory<impl Role>, ty: ListType, place: u64) -> Result<u64, Stop> {
    let slot = add_slot(memory, ty, place)?;
    (0..ty.stride()).try_for_each(|word| memory.write(at(slot, word), 0))?;
    Ok(slot)
}

/// Puts a deep copy of a value into a slot whose words mean nothing.
#[inline]
fn fill(memory: &mut Memory<impl Role>, ty: ListType, slot: u64, value: u64) -> Result<(), Stop> {
    if !ty.types.is_plain(ty.element) {
        (0..ty.stride()).try_for_each(|word| memory.write(at(slot, word), 0))?;
    }
    values::assign(memory, ty.types, ty.element, slot, value)
}

/// Appends a deep copy of a value.
pub(crate) fn push(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    place: u64,
    value: u64,
) -> Result<(), Stop> {
    let slot = add_slot(memory, ty, place)?;
    fill(memory, ty, slot, value)
}

/// Appends the words of a value to a list in the arena. The list shares what they refer to, so the verifier lets nothing change it.
pub(crate) fn borrow(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    place: u64,
    value: u64,
) -> Result<(), Stop> {
    let slot = add_slot(memory, ty, place)?;
    if !ty.types.is_in_place(ty.element) {
        return memory.write(slot, value);
    }
    let width = u64::from(ty.types.width(ty.element));
    memory.charge(width)?;
    memory.copy_words(value, slot, width)
}

/// Appends deep copies of the elements `from..to` of another list.
#[inline(never)]
fn append(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    place: u64,
    list: u64,
    mut from: u64,
    to: u64,
) -> Result<(), Stop> {
    if from > to || to > len(memory, list)? {
        return Err(OUT_OF_RANGE);
    }
    if from == to {
        return Ok(());
    }
    let stride = ty.stride();
    let mut target = Header::of_place(memory, place, stride)?;
    while from < to {
        let room = target.reserve(memory, to - from)?;
        target.save(memory)?;
        // Read anew, because a list that is appended to itself may have moved.
        let source = Header::read(memory, list, stride)?;
        let count = room.min(SEGMENT - source.offset(from));
        let (items, slots) = (
            source.slot(memory, from)?,
            target.slot(memory, target.length)?,
        );
        memory.charge(1 + count)?;
        if ty.types.is_plain(ty.element) {
            memory.copy_words(items, slots, count * stride)?;
        } else {
            for offset in (0..count).map(|index| index * stride) {
                let item = values::value_at(memory, ty.types, ty.element, at(items, offset))?;
                fill(memory, ty, at(slots, offset), item)?;
            }
        }
        target.length += count;
        from += count;
    }
    target.save(memory)
}

/// Appends deep copies of all elements of a list.
pub(crate) fn extend(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    place: u64,
    list: u64,
) -> Result<(), Stop> {
    let length = len(memory, list)?;
    append(memory, ty, place, list, 0, length)
}

/// Frees what the elements from an index on refer to.
fn release_from(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    list: u64,
    header: &Header,
    from: u64,
) -> Result<(), Stop> {
    if list & LANE != 0 || ty.types.is_plain(ty.element) {
        return Ok(());
    }
    for index in (from..header.length).rev() {
        memory.charge(1)?;
        let slot = header.slot(memory, index)?;
        values::release(memory, ty.types, ty.element, slot)?;
    }
    Ok(())
}

/// Removes the elements from `length` on; nothing if there are none.
#[inline(never)]
pub(crate) fn truncate(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    place: u64,
    length: u64,
) -> Result<(), Stop> {
    let list = memory.read(place)?;
    if length >= len(memory, list)? {
        return Ok(());
    }
    let mut header = Header::read(memory, list, ty.stride())?;
    release_from(memory, ty, list, &header, length)?;
    header.length = length;
    header.save(memory)
}

/// Inserts a deep copy of a value before element `index`. The elements on the shorter side move.
#[inline(never)]
pub(crate) fn insert(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    place: u64,
    index: u64,
    value: u64,
) -> Result<(), Stop> {
    let length = len(memory, memory.read(place)?)?;
    let after = length.checked_sub(index).ok_or(OUT_OF_RANGE)?;
    memory.charge(1)?;
    let mut header = Header::of_place(memory, place, ty.stride())?;
    if index < after {
        header.grow_front(memory)?;
        shift(memory, ty, &header, (1, 0), index)?;
    } else {
        header.reserve(memory, 1)?;
        header.length += 1;
        shift(memory, ty, &header, (index, index + 1), after)?;
    }
    header.save(memory)?;
    let slot = header.slot(memory, index)?;
    fill(memory, ty, slot, value)
}

/// Removes element `index`. The elements on the shorter side move.
#[inline(never)]
pub(crate) fn remove(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    place: u64,
    index: u64,
) -> Result<(), Stop> {
    let mut header = header_with(memory, ty.stride(), memory.read(place)?, index)?;
    let slot = header.slot(memory, index)?;
    values::release(memory, ty.types, ty.element, slot)?;
    let after = header.length - 1 - index;
    if index < after {
        shift(memory, ty, &header, (0, 1), index)?;
        header.shrink_front(memory)?;
    } else {
        shift(memory, ty, &header, (index + 1, index), after)?;
        header.length -= 1;
    }
    header.save(memory)
}

/// Moves the words of `count` elements to another index, and with them what they refer to.
fn shift(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    header: &Header,
    (from, to): (u64, u64),
    count: u64,
) -> Result<(), Stop> {
    let mut left = count;
    while left > 0 {
        // The longest run that crosses the end of a segment neither before nor after it moves.
        let (start, run) = if to < from {
            let done = count - left;
            let offset = header.offset(from + done).max(header.offset(to + done));
            (done, left.min(SEGMENT - offset))
        } else {
            let offset = header
                .offset(from + left - 1)
                .min(header.offset(to + left - 1));
            let run = left.min(offset + 1);
            (left - run, run)
        };
        let (source, target) = (
            header.slot(memory, from + start)?,
            header.slot(memory, to + start)?,
        );
        memory.charge(run * ty.stride())?;
        memory.move_words(source, target, run * ty.stride())?;
        left -= run;
    }
    Ok(())
}

/// Frees the list that the word at `place` refers to; the place is empty then.
pub(crate) fn free(memory: &mut Memory<impl Role>, ty: ListType, place: u64) -> Result<(), Stop> {
    let list = memory.read(place)?;
    if list == 0 {
        return Ok(());
    }
    if list & LANE == 0 {
        let header = Header::read(memory, list, ty.stride())?;
        release_from(memory, ty, list, &header, 0)?;
        header.free(memory)?;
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
    memory.write(place, 0)?;
    append(memory, ty, place, list, from, to)
}

/// Makes the place, which holds nothing to free, refer to a copy of the list.
pub(crate) fn copy(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    place: u64,
    list: u64,
) -> Result<(), Stop> {
    memory.write(place, 0)?;
    extend(memory, ty, place, list)
}

/// A list in the arena with the elements of both.
pub(crate) fn concat(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    left: u64,
    right: u64,
) -> Result<u64, Stop> {
    let place = memory.alloc_arena(1)?;
    extend(memory, ty, place, left)?;
    extend(memory, ty, place, right)?;
    memory.read(place)
}

/// The strings in a list with a separator between them, in the arena.
#[inline(never)]
pub(crate) fn join(
    memory: &mut Memory<impl Role>,
    ty: ListType,
    list: u64,
    separator: u64,
) -> Result<u64, Stop> {
    // Most results then need only one allocation.
    let mut joined = Vec::with_capacity(512);
    for index in 0..len(memory, list)? {
        if index > 0 && separator != 0 {
            bytes::read(memory, separator, &mut joined)?;
        }
        let item = memory.read(element(memory, ty, list, index)?)?;
        bytes::read(memory, item, &mut joined)?;
        if joined.len() as u64 / 8 > memory.limits().temporary_words {
            return Err(Stop::error(ErrorCode::ArenaFull));
        }
    }
    bytes::new(memory, &joined)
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
