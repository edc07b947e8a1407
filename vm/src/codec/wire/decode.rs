//! Values from the bytes of a body, in the memory of a lane.

use super::cursor::Cursor;
use crate::base::barrier::opaque;
use crate::base::error::{Refusal, Stop};
use crate::base::trap::Trap;
use crate::memory::{LANE, Memory, Role, at};
use crate::program::types::{Kind, Slot, Type, TypeId, TypeTable};
use crate::seam::{point, touch};
use crate::values::list::{self, ListType};
use crate::values::map::{self, MapType};
use crate::values::{self, bytes};

/// The bytes are none of the type.
const REFUSED: Stop = Stop::refused(Refusal::Body);

/// Decodes a body of type `ty` into the arena: the value in a register's representation.
#[inline]
pub(crate) fn decode_body(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    body: &[u8],
) -> Result<u64, Stop> {
    let mut cursor = Cursor { rest: body };
    let width = u64::from(types.width(ty));
    let place = if types.is_flat(ty) {
        // Each word is written below.
        let (place, _) = memory.take_arena(width)?;
        memory.charge(1)?;
        decode_parts(memory, types, ty, place, &mut cursor)?;
        place
    } else {
        let place = memory.alloc_arena(width.max(1))?;
        decode_into(memory, types, ty, place, &mut cursor)?;
        place
    };
    if !cursor.rest.is_empty() {
        return Err(Refusal::Body.into());
    }
    values::value_at(memory, types, ty, place)
}

/// Decodes a value at `place`. Numbers and strings, which most are, need no call.
#[inline(always)]
fn decode_value(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    place: u64,
    cursor: &mut Cursor,
) -> Result<(), Stop> {
    let word = match types.kind(ty).ok_or(Trap::Code)? {
        Kind::Int => cursor.int().ok_or(REFUSED)?.cast_unsigned(),
        kind @ (Kind::Bytes | Kind::Text | Kind::Address) => {
            bytes::new(memory, cursor.string(kind).ok_or(REFUSED)?)?
        }
        Kind::InPlace
            if place & LANE != 0
                && let Some(count) = types.integers_of(ty) =>
        {
            memory.charge(1)?;
            return decode_integers(memory, (place ^ LANE) as usize, count, cursor);
        }
        _ => return decode_into(memory, types, ty, place, cursor),
    };
    memory.charge(1)?;
    memory.write(place, word)
}

fn decode_into(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    place: u64,
    cursor: &mut Cursor,
) -> Result<(), Stop> {
    let refused = REFUSED;
    memory.charge(1)?;
    match types.get(ty).ok_or(Stop::trap(Trap::Code))? {
        Type::Int | Type::Duration => {
            memory.write(place, cursor.int().ok_or(refused)?.cast_unsigned())
        }
        Type::Float => memory.write(place, cursor.float().ok_or(refused)?.to_bits()),
        Type::Bool => memory.write(place, u64::from(cursor.bool().ok_or(refused)?)),
        string @ (Type::Text | Type::Bytes | Type::Address) => {
            let string = cursor.string(string.kind()).ok_or(refused)?;
            let reference = bytes::new(memory, string)?;
            memory.write(place, reference)
        }
        Type::List { element } => {
            let list = ListType::new(types, *element);
            for _ in 0..cursor.entries().ok_or(refused)? {
                let item = list::grow(memory, list, place)?;
                decode_value(memory, types, *element, item, cursor)?;
            }
            Ok(())
        }
        Type::Map { .. } | Type::Set { .. } | Type::OrderedMap { .. } | Type::OrderedSet { .. } => {
            decode_map(memory, MapType::of(types, ty)?, place, cursor)
        }
        Type::Record { .. } | Type::Tuple { .. } => decode_parts(memory, types, ty, place, cursor),
        // The words of what is not there stay 0, as the place is new.
        Type::Option { .. } => {
            let is_some = cursor.bool().ok_or(refused)?;
            memory.write(place, u64::from(is_some))?;
            if is_some {
                let content = types.walk(ty).get(1).ok_or(Stop::trap(Trap::Code))?;
                decode_slot(memory, types, content, place, cursor)?;
            }
            Ok(())
        }
        Type::Enum { .. } => {
            let variant = cursor.variant(types, ty).ok_or(refused)?;
            memory.write(place, variant as u64)?;
            types
                .variant_slots(ty, variant)
                .iter()
                .try_for_each(|slot| {
                    let slot = types.walk(ty).get(*slot).ok_or(Stop::trap(Trap::Code))?;
                    decode_slot(memory, types, slot, place, cursor)
                })
        }
    }
}

/// Decodes a map or set, whose keys must ascend.
#[inline(never)]
fn decode_map(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    place: u64,
    cursor: &mut Cursor,
) -> Result<(), Stop> {
    let types = ty.types;
    let count = cursor.entries().ok_or(REFUSED)? as u64;
    if count == 0 {
        return Ok(());
    }
    let map = map::new(memory, ty, place, count)?;
    let mut last: Option<u64> = None;
    for _ in 0..count {
        let entry = map::new_entry(memory, ty, map)?;
        decode_value(memory, types, ty.key, ty.key_of(entry), cursor)?;
        let key = ty.key_at(memory, entry)?;
        if let Some(last) = last.replace(key)
            && ty.compare_keys(memory, last, key)?.is_ge()
        {
            return Err(REFUSED);
        }
        map::add(memory, ty, map, entry)?;
        if let Some(value) = ty.value {
            decode_value(memory, types, value, ty.value_of(entry), cursor)?;
        }
    }
    Ok(())
}

/// Decodes the parts of a record or tuple at `place`.
#[inline(always)]
fn decode_parts(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    place: u64,
    cursor: &mut Cursor,
) -> Result<(), Stop> {
    let walk = types.walk(ty);
    if place & LANE == 0 {
        return (walk.iter()).try_for_each(|slot| decode_slot(memory, types, slot, place, cursor));
    }
    let start = (place ^ LANE) as usize;
    let mut index = 0;
    while let Some(slot) = walk.get(index) {
        touch(slot);
        let word = start.wrapping_add(slot.offset as usize);
        index += slot.together();
        match slot.kind {
            Kind::Int => decode_integers(memory, word, slot.together(), cursor)?,
            Kind::InPlace if let Some(count) = types.integers_of(slot.ty) => {
                memory.charge(1)?;
                decode_integers(memory, word, count, cursor)?;
            }
            Kind::Text if let Some((bits, length)) = cursor.short_text() => {
                memory.charge(1)?;
                let reference = bytes::of_bits(memory, bits, length)?;
                put(memory, word, reference)?;
            }
            Kind::Bytes | Kind::Text | Kind::Address => {
                memory.charge(1)?;
                let string = cursor.string(slot.kind).ok_or(REFUSED)?;
                let reference = bytes::new_inline(memory, string)?;
                put(memory, word, reference)?;
            }
            Kind::Float => {
                memory.charge(1)?;
                put(memory, word, cursor.float().ok_or(REFUSED)?.to_bits())?;
            }
            _ => decode_slot(memory, types, slot, place, cursor)?,
        }
    }
    Ok(())
}

/// Decodes integers into the arena, from this index on.
#[inline(always)]
fn decode_integers(
    memory: &mut Memory<impl Role>,
    start: usize,
    count: usize,
    cursor: &mut Cursor,
) -> Result<(), Stop> {
    memory.charge(count as u64)?;
    let ints = cursor.take(8 * count).ok_or(REFUSED)?;
    for (index, int) in ints.as_chunks::<8>().0.iter().enumerate() {
        put(memory, start.wrapping_add(index), u64::from_le_bytes(*int))?;
    }
    Ok(())
}

/// Decodes one part of the value at `place`.
fn decode_slot(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    slot: &Slot,
    place: u64,
    cursor: &mut Cursor,
) -> Result<(), Stop> {
    touch(slot);
    decode_into(
        memory,
        types,
        slot.ty,
        at(place, u64::from(slot.offset)),
        cursor,
    )
}

/// Writes a word of the arena.
#[inline(always)]
#[cfg_attr(
    not(pasc_probe),
    expect(unused_mut, reason = "a fault can change them")
)]
fn put<R: Role>(memory: &mut Memory<R>, mut index: usize, mut word: u64) -> Result<(), Stop> {
    point!("write", |v: &mut crate::seam::Visitor| {
        v.side = R::SIDE;
        v.local("address.write", &mut index);
        v.local("value.write", &mut word);
        crate::seam::Visit::visit(&mut memory.work, v);
    });
    let words = &mut memory.work.local;
    touch(&words.arena);
    touch(&words.top);
    touch(&words.words);
    if index < words.arena || index >= words.top {
        return Err(Trap::Address.into());
    }
    let place = words.words.get_mut(index).ok_or(Trap::Address)?;
    touch(place);
    *place = opaque(word);
    Ok(())
}
