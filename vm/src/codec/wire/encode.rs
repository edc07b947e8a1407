//! The bytes of values that lie in a lane's memory or in the state.

use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::memory::{Memory, Role, at};
use crate::program::types::{Kind, Slot, Type, TypeId, TypeTable};
use crate::seam::{point, touch};
use crate::values::list::{self, COMPARE_FUEL, ListType};
use crate::values::map::{self, MapType};
use crate::values::sort::merge_sort;
use crate::values::{self, bytes};

/// Appends the bytes of a value to `out`, which may not become longer than `end`.
#[inline(always)]
pub(crate) fn encode_body(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    value: u64,
    out: &mut Vec<u8>,
    end: u64,
) -> Result<(), Stop> {
    memory.charge(1)?;
    if types.has_parts(ty) {
        encode_parts(memory, types, ty, value, out, end)?;
        return check_room(out, 0, end);
    }
    encode_other(memory, types, ty, value, out, end)
}

/// Appends the bytes of a value that is no record or tuple.
#[inline(never)]
fn encode_other(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    value: u64,
    out: &mut Vec<u8>,
    end: u64,
) -> Result<(), Stop> {
    match types.get(ty) {
        Some(Type::Int | Type::Duration | Type::Float) => {
            out.extend_from_slice(&value.to_le_bytes())
        }
        Some(Type::Bool) => out.push(value as u8),
        Some(Type::List { element }) => {
            let list = ListType::new(types, *element);
            let count = list::len(memory, value)?;
            check_room(out, count, end)?;
            memory.charge(count)?;
            out.extend((count as u32).to_le_bytes());
            for index in 0..count {
                let item = list::element(memory, list, value, index)?;
                let item = values::value_at(memory, types, *element, item)?;
                encode_body(memory, types, *element, item, out, end)?;
            }
        }
        Some(Type::Text | Type::Bytes | Type::Address) => {
            encode_string(memory, value, out, end)?;
        }
        Some(
            Type::Map { .. } | Type::Set { .. } | Type::OrderedMap { .. } | Type::OrderedSet { .. },
        ) => {
            let ty = MapType::of(types, ty)?;
            let count = map::len(memory, value)?;
            check_room(out, count, end)?;
            out.extend((count as u32).to_le_bytes());
            let start = memory.scratch().len();
            sort_entries(memory, ty, value)?;
            for index in start..memory.scratch().len() {
                show_scratch(memory)?;
                let entry = memory.scratch().get(index).copied().unwrap_or(0);
                let key = values::value_at(memory, types, ty.key, ty.key_of(entry))?;
                encode_body(memory, types, ty.key, key, out, end)?;
                if let Some(value) = ty.value {
                    let content = values::value_at(memory, types, value, ty.value_of(entry))?;
                    encode_body(memory, types, value, content, out, end)?;
                }
            }
            show_scratch(memory)?;
            memory.scratch().truncate(start);
        }
        Some(Type::Option { .. }) => {
            let is_some = memory.read(value)? != 0;
            out.push(u8::from(is_some));
            if is_some {
                let content = types.walk(ty).get(1).ok_or(Stop::trap(Trap::Code))?;
                encode_slot(memory, types, content, value, out, end)?;
            }
        }
        Some(Type::Enum { .. }) => {
            let variant = values::variant_of(memory, types, ty, value)?;
            out.push(variant as u8);
            for slot in types.variant_slots(ty, variant) {
                let slot = types.walk(ty).get(*slot).ok_or(Stop::trap(Trap::Code))?;
                encode_slot(memory, types, slot, value, out, end)?;
            }
        }
        Some(Type::Record { .. } | Type::Tuple { .. }) | None => {
            return Err(Trap::Code.into());
        }
    }
    check_room(out, 0, end)
}

/// Appends the bytes of the parts of a record or tuple.
#[inline(never)]
fn encode_parts(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    value: u64,
    out: &mut Vec<u8>,
    end: u64,
) -> Result<(), Stop> {
    let walk = types.walk(ty);
    let mut index = 0;
    while let Some(slot) = walk.get(index) {
        touch(slot);
        index += slot.together();
        let place = at(value, u64::from(slot.offset));
        match slot.kind {
            Kind::Int => encode_integers(memory, place, slot.together(), out, end)?,
            Kind::InPlace if let Some(count) = types.integers_of(slot.ty) => {
                memory.charge(1)?;
                encode_integers(memory, place, count, out, end)?;
            }
            Kind::Bytes | Kind::Text | Kind::Address => {
                memory.charge(1)?;
                let string = memory.read(place)?;
                encode_string(memory, string, out, end)?;
            }
            _ => encode_slot(memory, types, slot, value, out, end)?,
        }
    }
    Ok(())
}

#[inline(always)]
fn encode_integers(
    memory: &mut Memory<impl Role>,
    place: u64,
    count: usize,
    out: &mut Vec<u8>,
    end: u64,
) -> Result<(), Stop> {
    memory.charge(count as u64)?;
    check_room(out, 8 * count as u64, end)?;
    for index in 0..count as u64 {
        let int = memory.read(at(place, index))?;
        out.extend_from_slice(&int.to_le_bytes());
    }
    Ok(())
}

/// Appends the bytes of one part of the value in place.
fn encode_slot(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    slot: &Slot,
    value: u64,
    out: &mut Vec<u8>,
    end: u64,
) -> Result<(), Stop> {
    touch(slot);
    let content = values::part_at(memory, *slot, value)?;
    encode_body(memory, types, slot.ty, content, out, end)
}

/// Appends length and bytes of a string.
#[inline(always)]
fn encode_string(
    memory: &mut Memory<impl Role>,
    string: u64,
    out: &mut Vec<u8>,
    end: u64,
) -> Result<(), Stop> {
    let length = bytes::len(memory, string)?;
    check_room(out, 4 + length, end)?;
    out.extend_from_slice(&(length as u32).to_le_bytes());
    bytes::read_known(memory, string, length, out)
}

/// A fault can change what is collected.
#[inline]
#[cfg_attr(not(pasc_probe), expect(unused_variables, reason = "only faults look"))]
fn show_scratch<R: Role>(memory: &mut Memory<R>) -> Result<(), Stop> {
    point!("scratch", |v: &mut crate::seam::Visitor| {
        v.side = R::SIDE;
        v.slice("scratch", &mut memory.work.local.scratch);
    });
    Ok(())
}

/// Puts the entries of a map into the scratch, in the order of their keys.
fn sort_entries(memory: &mut Memory<impl Role>, ty: MapType, map: u64) -> Result<(), Stop> {
    let start = memory.scratch().len();
    let mut entry = map::first_entry(memory, map)?;
    while entry != 0 {
        memory.charge(1)?;
        show_scratch(memory)?;
        memory.scratch().push(entry);
        entry = map::next_entry(memory, entry)?;
    }
    show_scratch(memory)?;
    let mut entries = std::mem::take(memory.scratch());
    let sorted = merge_sort::<Stop>(&mut entries, start, |left, right| {
        let left = values::value_at(memory, ty.types, ty.key, ty.key_of(left))?;
        let right = values::value_at(memory, ty.types, ty.key, ty.key_of(right))?;
        memory.charge(COMPARE_FUEL)?;
        Ok(values::compare(memory, ty.types, ty.key, left, right)?.is_le())
    });
    *memory.scratch() = entries;
    show_scratch(memory)?;
    sorted
}

/// Whether `more` bytes behind `out` end before `end`.
fn check_room(out: &[u8], more: u64, end: u64) -> Result<(), Stop> {
    if out.len() as u64 + more > end {
        return Err(Stop::error(ErrorCode::MessageTooLarge));
    }
    Ok(())
}
