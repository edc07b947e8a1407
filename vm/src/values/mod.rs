//! Values in the machine's memory. The modules hold strings, lists, maps and native functions. This file holds what
//! works on a value of any type, by walking its structure: copying, freeing, comparing and hashing.
//!
//! A value is passed as a register holds it: the word itself, a reference, or the address of a record. A walk goes no
//! deeper than [`crate::program::types::MAX_TYPE_DEPTH`].

pub(crate) mod bytes;
pub(crate) mod growing;
mod halves;
pub(crate) mod host;
pub(crate) mod kept;
pub(crate) mod list;
pub(crate) mod map;
pub(crate) mod moves;
pub(crate) mod native;
mod prefix;
#[cfg(all(test, pasc_threaded))]
mod quick_tests;
pub(crate) mod random;
#[cfg(pasc_threaded)]
pub(crate) mod short;
pub(crate) mod sort;
pub(crate) mod windows;

use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::memory::{LANE, Memory, Role, at};
use crate::program::float::order_key;
use crate::program::types::{Kind, Slot, Type, TypeId, TypeTable};
use crate::seam::touch;
use list::ListType;
use map::{MapType, mix};
use std::cmp::Ordering;

/// The representation of the value of type `ty` that stands at `address`.
#[inline]
pub(crate) fn value_at(
    memory: &Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    address: u64,
) -> Result<u64, Stop> {
    if types.is_in_place(ty) {
        Ok(address)
    } else {
        memory.read(address)
    }
}

/// The part of a value in place that stands at `base`.
#[inline]
pub(crate) fn part_at(memory: &Memory<impl Role>, slot: Slot, base: u64) -> Result<u64, Stop> {
    let address = at(base, u64::from(slot.offset));
    if slot.kind == Kind::InPlace {
        Ok(address)
    } else {
        memory.read(address)
    }
}

/// Calls `visit` for each part of a value in place: the part, and its distance. Costs a step each,
/// so that one instruction on a large record is no way around the fuel.
#[inline]
pub(crate) fn for_parts<R: Role>(
    memory: &mut Memory<R>,
    types: &TypeTable,
    ty: TypeId,
    mut visit: impl FnMut(&mut Memory<R>, Slot, u64) -> Result<(), Stop>,
) -> Result<(), Stop> {
    let parts = types.walk(ty);
    memory.charge(parts.len() as u64)?;
    for slot in parts {
        touch(slot);
        visit(memory, *slot, u64::from(slot.offset))?;
    }
    Ok(())
}

/// Makes the place hold a deep copy of the value. What it held is freed or reused.
#[inline(always)]
pub(crate) fn assign(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    place: u64,
    value: u64,
) -> Result<(), Stop> {
    assign_by_kind(
        memory,
        types,
        (ty, types.kind(ty).ok_or(Trap::Code)?),
        place,
        value,
    )
}

#[inline(always)]
fn assign_by_kind(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    (ty, kind): (TypeId, Kind),
    place: u64,
    value: u64,
) -> Result<(), Stop> {
    match kind {
        Kind::Int | Kind::Bool | Kind::Float => memory.write(place, value),
        Kind::Bytes | Kind::Text | Kind::Address => bytes::assign(memory, place, value),
        Kind::Container => assign_container(memory, types, ty, place, value),
        Kind::InPlace => assign_parts(memory, types, ty, place, value),
    }
}

#[inline(never)]
fn assign_parts(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    place: u64,
    value: u64,
) -> Result<(), Stop> {
    if types.is_plain(ty) {
        let width = u64::from(types.width(ty));
        memory.charge(width)?;
        return memory.move_words(value, place, width);
    }
    for_parts(memory, types, ty, |memory, slot, offset| {
        let part = part_at(memory, slot, value)?;
        assign_by_kind(memory, types, (slot.ty, slot.kind), at(place, offset), part)
    })
}

#[inline(never)]
fn assign_container(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    place: u64,
    value: u64,
) -> Result<(), Stop> {
    if value == 0 && memory.read(place)? == 0 {
        return Ok(());
    }
    if let Some(Type::List { element }) = types.get(ty) {
        let ty = ListType::new(types, *element);
        if memory.read(place)? == value && value & LANE == 0 {
            return Ok(());
        }
        list::free(memory, ty, place)?;
        return list::copy(memory, ty, place, value);
    }
    let ty = MapType::of(types, ty)?;
    if memory.read(place)? == value {
        return if value & LANE == 0 {
            Ok(())
        } else {
            map::copy(memory, ty, place, value)
        };
    }
    map::free(memory, ty, place)?;
    map::copy(memory, ty, place, value)
}

/// A deep copy of the value in the arena, in a register's representation.
pub(crate) fn own(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    value: u64,
) -> Result<u64, Stop> {
    match types.get(ty) {
        Some(Type::Int | Type::Bool | Type::Duration | Type::Float) => Ok(value),
        Some(Type::Text | Type::Bytes | Type::Address) => bytes::own(memory, value),
        Some(_) => {
            let place = memory.alloc_arena(u64::from(types.width(ty)))?;
            assign(memory, types, ty, place, value)?;
            value_at(memory, types, ty, place)
        }
        None => Err(Trap::Code.into()),
    }
}

/// Frees what the value at `place` refers to; references there become empty.
pub(crate) fn release(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    place: u64,
) -> Result<(), Stop> {
    match types.get(ty) {
        Some(Type::Int | Type::Bool | Type::Duration | Type::Float) => Ok(()),
        Some(Type::Text | Type::Bytes | Type::Address) => bytes::free(memory, place),
        Some(Type::List { element }) => list::free(memory, ListType::new(types, *element), place),
        Some(
            Type::Map { .. } | Type::Set { .. } | Type::OrderedMap { .. } | Type::OrderedSet { .. },
        ) => map::free(memory, MapType::of(types, ty)?, place),
        Some(
            Type::Record { .. } | Type::Tuple { .. } | Type::Option { .. } | Type::Enum { .. },
        ) => for_parts(memory, types, ty, |memory, slot, offset| match slot.kind {
            Kind::Int | Kind::Bool | Kind::Float => Ok(()),
            Kind::Bytes | Kind::Text | Kind::Address => bytes::free(memory, at(place, offset)),
            _ => release(memory, types, slot.ty, at(place, offset)),
        }),
        None => Err(Trap::Code.into()),
    }
}

/// Whether two values are equal. The order of maps does not count.
pub(crate) fn equal(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    left: u64,
    right: u64,
) -> Result<bool, Stop> {
    match types.get(ty) {
        Some(Type::Int | Type::Bool | Type::Duration) => Ok(left == right),
        Some(Type::Float) => Ok(order_key(left) == order_key(right)),
        Some(Type::Text | Type::Bytes | Type::Address) => bytes::equal(memory, left, right),
        Some(Type::List { element }) => {
            let ty = ListType::new(types, *element);
            Ok(list::len(memory, left)? == list::len(memory, right)?
                && list::compare(memory, ty, left, right, equal_order)?.is_eq())
        }
        Some(
            Type::Map { .. } | Type::Set { .. } | Type::OrderedMap { .. } | Type::OrderedSet { .. },
        ) => maps_equal(memory, MapType::of(types, ty)?, left, right),
        Some(
            Type::Record { .. } | Type::Tuple { .. } | Type::Option { .. } | Type::Enum { .. },
        ) => {
            let mut same = true;
            for_parts(memory, types, ty, |memory, slot, _| {
                if same {
                    let left = part_at(memory, slot, left)?;
                    let right = part_at(memory, slot, right)?;
                    same = match slot.kind {
                        Kind::Int | Kind::Bool => left == right,
                        Kind::Bytes | Kind::Text | Kind::Address => {
                            bytes::equal(memory, left, right)?
                        }
                        _ => equal(memory, types, slot.ty, left, right)?,
                    };
                }
                Ok(())
            })?;
            Ok(same)
        }
        None => Err(Trap::Code.into()),
    }
}

/// `Equal` if two values are equal, else something else: equality in the form of an order.
fn equal_order(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    left: u64,
    right: u64,
) -> Result<Ordering, Stop> {
    let equal = equal(memory, types, ty, left, right)?;
    Ok(if equal {
        Ordering::Equal
    } else {
        Ordering::Less
    })
}

fn maps_equal(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    left: u64,
    right: u64,
) -> Result<bool, Stop> {
    if map::len(memory, left)? != map::len(memory, right)? {
        return Ok(false);
    }
    let mut entry = map::first_entry(memory, left)?;
    while entry != 0 {
        memory.charge(1)?;
        let key = value_at(memory, ty.types, ty.key, ty.key_of(entry))?;
        let other = map::find(memory, ty, right, key)?;
        if other == 0 {
            return Ok(false);
        }
        if let Some(content) = ty.value {
            let value = value_at(memory, ty.types, content, ty.value_of(entry))?;
            let other = value_at(memory, ty.types, content, ty.value_of(other))?;
            if !equal(memory, ty.types, content, value, other)? {
                return Ok(false);
            }
        }
        entry = map::next_entry(memory, entry)?;
    }
    Ok(true)
}

/// The order of two values of an ordered type.
pub(crate) fn compare(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    left: u64,
    right: u64,
) -> Result<Ordering, Stop> {
    match types.get(ty) {
        Some(Type::Int | Type::Duration) => Ok(left.cast_signed().cmp(&right.cast_signed())),
        Some(Type::Float) => Ok(order_key(left).cmp(&order_key(right))),
        Some(Type::Bool) => Ok(left.cmp(&right)),
        Some(Type::Text | Type::Bytes | Type::Address) => bytes::compare(memory, left, right),
        Some(
            Type::Record { .. } | Type::Tuple { .. } | Type::Option { .. } | Type::Enum { .. },
        ) => {
            let mut order = Ordering::Equal;
            for_parts(memory, types, ty, |memory, slot, _| {
                if order.is_eq() {
                    let left = part_at(memory, slot, left)?;
                    let right = part_at(memory, slot, right)?;
                    order = compare_by_kind(memory, types, (slot.ty, slot.kind), left, right)?;
                }
                Ok(())
            })?;
            Ok(order)
        }
        Some(Type::List { element }) => {
            let ty = ListType::new(types, *element);
            list::compare(memory, ty, left, right, compare)
        }
        Some(
            Type::Set { .. } | Type::Map { .. } | Type::OrderedSet { .. } | Type::OrderedMap { .. },
        )
        | None => Err(Trap::Code.into()),
    }
}

/// The same as [`compare`], without looking up the type of a number or a string.
#[inline(always)]
fn compare_by_kind(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    (ty, kind): (TypeId, Kind),
    left: u64,
    right: u64,
) -> Result<Ordering, Stop> {
    match kind {
        Kind::Int => Ok(left.cast_signed().cmp(&right.cast_signed())),
        Kind::Float => Ok(order_key(left).cmp(&order_key(right))),
        Kind::Bytes | Kind::Text | Kind::Address => bytes::compare(memory, left, right),
        _ => compare(memory, types, ty, left, right),
    }
}

/// The keyed hash of a value of an ordered type, continued from `sum`.
pub(crate) fn hash(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    value: u64,
    keys: [u64; 2],
    sum: u64,
) -> Result<u64, Stop> {
    match types.get(ty) {
        Some(Type::Int | Type::Bool | Type::Duration) => Ok(mix(sum, value, keys[1])),
        Some(Type::Float) => Ok(mix(sum, order_key(value).cast_unsigned(), keys[1])),
        Some(Type::Text | Type::Bytes | Type::Address) => {
            map::hash_string(memory, value, keys[1], sum)
        }
        Some(
            Type::Record { .. } | Type::Tuple { .. } | Type::Option { .. } | Type::Enum { .. },
        ) => {
            let mut sum = sum;
            for_parts(memory, types, ty, |memory, slot, _| {
                let part = part_at(memory, slot, value)?;
                sum = match slot.kind {
                    Kind::Int | Kind::Bool => mix(sum, part, keys[1]),
                    Kind::Bytes | Kind::Text | Kind::Address => {
                        map::hash_string(memory, part, keys[1], sum)?
                    }
                    _ => hash(memory, types, slot.ty, part, keys, sum)?,
                };
                Ok(())
            })?;
            Ok(sum)
        }
        Some(Type::List { element }) => {
            let ty = ListType::new(types, *element);
            let length = list::len(memory, value)?;
            let mut sum = mix(sum, length, keys[1]);
            for index in 0..length {
                memory.charge(1)?;
                let item = list::element(memory, ty, value, index)?;
                let item = value_at(memory, types, *element, item)?;
                sum = hash(memory, types, *element, item, keys, sum)?;
            }
            Ok(sum)
        }
        Some(
            Type::Set { .. } | Type::Map { .. } | Type::OrderedSet { .. } | Type::OrderedMap { .. },
        )
        | None => Err(Trap::Code.into()),
    }
}

/// Which variant a value of an enum is. Any other number is no work of the compiler.
pub(crate) fn variant_of(
    memory: &Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    value: u64,
) -> Result<usize, Stop> {
    let variant = memory.read(value)?;
    if variant < types.variants(ty).len() as u64 {
        Ok(variant as usize)
    } else {
        Err(Trap::State.into())
    }
}
