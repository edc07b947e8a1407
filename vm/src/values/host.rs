//! Converts between values in the machine's memory and the [`Value`]s that hosts see.

use super::bytes;
use super::list::{self, ListType};
use super::map::{self, MapType};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::memory::state::StateCopy;
use crate::memory::{LANE, Memory, Role, at};
use crate::program::float::Float;
use crate::program::host_value::Value;
use crate::program::types::{Type, TypeId, TypeTable};
use crate::values;

/// Steps enough to read a state in which every block has one owner; links that go round, as in a
/// damaged snapshot, use them up.
pub(crate) fn reading_fuel(types: &TypeTable, copy: &StateCopy) -> u64 {
    let words = copy.words().len() as u64;
    words.saturating_mul(2 + u64::from(types.most_parts()))
}

/// The value for a host to read. Entries come in the order in which a loop visits them.
pub(crate) fn read(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    value: u64,
) -> Result<Value, Stop> {
    Ok(match types.get(ty) {
        Some(Type::Int) => Value::Int(value.cast_signed()),
        Some(Type::Float) => Value::Float(Float::from_bits(value).ok_or(Trap::State)?),
        Some(Type::Bool) => Value::Bool(value != 0),
        Some(string @ (Type::Text | Type::Bytes | Type::Address)) => {
            let mut bytes = Vec::new();
            bytes::read(memory, value, &mut bytes)?;
            match string {
                Type::Bytes => Value::Bytes(bytes),
                Type::Text => Value::Text(String::from_utf8_lossy(&bytes).into_owned()),
                _ => Value::Address(String::from_utf8_lossy(&bytes).into_owned()),
            }
        }
        Some(Type::Duration) => Value::Duration(value.cast_signed()),
        Some(Type::List { element }) => {
            let ty = ListType::new(types, *element);
            let mut items = Vec::new();
            for index in 0..list::len(memory, value)? {
                memory.charge(1)?;
                let item = list::element(memory, ty, value, index)?;
                let item = values::value_at(memory, types, *element, item)?;
                items.push(read(memory, types, *element, item)?);
            }
            Value::List(items)
        }
        Some(Type::Set { element } | Type::OrderedSet { element }) => {
            let ty = MapType::of(types, ty)?;
            let mut items = Vec::new();
            let mut entry = map::first_entry(memory, value)?;
            while entry != 0 {
                memory.charge(1)?;
                let item = values::value_at(memory, types, *element, ty.key_of(entry))?;
                items.push(read(memory, types, *element, item)?);
                entry = map::next_entry(memory, entry)?;
            }
            Value::Set(items)
        }
        Some(Type::Map { value: content, .. } | Type::OrderedMap { value: content, .. }) => {
            let ty = MapType::of(types, ty)?;
            let mut entries = Vec::new();
            let mut entry = map::first_entry(memory, value)?;
            while entry != 0 {
                memory.charge(1)?;
                let key = values::value_at(memory, types, ty.key, ty.key_of(entry))?;
                let inner = values::value_at(memory, types, *content, ty.value_of(entry))?;
                entries.push((
                    read(memory, types, ty.key, key)?,
                    read(memory, types, *content, inner)?,
                ));
                entry = map::next_entry(memory, entry)?;
            }
            Value::Map(entries)
        }
        Some(Type::Record { .. }) => Value::Record(read_fields(memory, types, ty, value)?),
        Some(Type::Tuple { .. }) => Value::Tuple(read_fields(memory, types, ty, value)?),
        Some(Type::Option { .. }) => {
            let mut parts = read_fields(memory, types, ty, value)?;
            match (parts.pop(), parts.pop()) {
                (Some(content), Some(Value::Bool(true))) => Value::Option(Some(content.into())),
                _ => Value::Option(None),
            }
        }
        Some(Type::Enum { .. }) => {
            let variant = values::variant_of(memory, types, ty, value)?;
            let mut parts = read_fields(memory, types, ty, value)?;
            let slots = types.variant_slots(ty, variant).iter();
            let take = |slot: &usize| std::mem::replace(&mut parts[*slot], Value::Bool(false));
            Value::Variant(variant as u32, slots.map(take).collect())
        }
        None => return Err(Trap::Code.into()),
    })
}

fn read_fields(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    value: u64,
) -> Result<Vec<Value>, Stop> {
    let mut values = Vec::new();
    values::for_parts(memory, types, ty, |memory, slot, _| {
        let part = values::part_at(memory, slot, value)?;
        values.push(read(memory, types, slot.ty, part)?);
        Ok(())
    })?;
    Ok(values)
}

/// Writes a value to a place whose words are 0, of the state or of the arena. Maps and sets keep the order in which
/// their entries come.
pub(crate) fn write(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    place: u64,
    value: &Value,
) -> Result<(), Stop> {
    let wrong = Stop::trap(Trap::Code);
    match (value, types.get(ty).ok_or(wrong)?) {
        (Value::Int(int) | Value::Duration(int), Type::Int | Type::Duration) => {
            memory.write(place, int.cast_unsigned())
        }
        (Value::Float(float), Type::Float) => memory.write(place, float.to_bits()),
        (Value::Bool(bool), Type::Bool) => memory.write(place, u64::from(*bool)),
        (Value::Text(text), Type::Text) | (Value::Address(text), Type::Address) => {
            write_bytes(memory, place, text.as_bytes())
        }
        (Value::Bytes(bytes), Type::Bytes) => write_bytes(memory, place, bytes),
        (Value::List(items), Type::List { element }) => {
            let list = ListType::of(types, ty)?;
            for item in items {
                let slot = list::grow(memory, list, place)?;
                write(memory, types, *element, slot, item)?;
            }
            Ok(())
        }
        (Value::Set(items), Type::Set { element } | Type::OrderedSet { element }) => {
            for item in items {
                write_entry(memory, types, (ty, *element), place, item)?;
            }
            Ok(())
        }
        (Value::Map(entries), Type::Map { key, value } | Type::OrderedMap { key, value }) => {
            for (entry_key, content) in entries {
                let at = write_entry(memory, types, (ty, *key), place, entry_key)?;
                write(memory, types, *value, at, content)?;
            }
            Ok(())
        }
        (Value::Record(values), Type::Record { .. })
        | (Value::Tuple(values), Type::Tuple { .. }) => {
            let slots: Vec<usize> = (0..values.len()).collect();
            write_slots(memory, types, ty, place, (&slots, values))
        }
        (Value::Option(None), Type::Option { .. }) => Ok(()),
        (Value::Option(Some(content)), Type::Option { .. }) => {
            memory.write(place, 1)?;
            write_slots(
                memory,
                types,
                ty,
                place,
                (&[1], std::slice::from_ref(&**content)),
            )
        }
        (Value::Variant(variant, values), Type::Enum { .. }) => {
            memory.write(place, u64::from(*variant))?;
            let slots = types.variant_slots(ty, *variant as usize);
            write_slots(memory, types, ty, place, (slots, values))
        }
        _ => Err(wrong),
    }
}

fn write_bytes(memory: &mut Memory<impl Role>, place: u64, bytes: &[u8]) -> Result<(), Stop> {
    let top = memory.work.local.top;
    let string = bytes::new_inline(memory, bytes)?;
    bytes::assign(memory, place, string)?;
    forget(memory, place, top);
    Ok(())
}

/// Adds a key to the map or set: where its value stands.
pub(crate) fn write_entry(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    (map, key): (TypeId, TypeId),
    place: u64,
    value: &Value,
) -> Result<u64, Stop> {
    let top = memory.work.local.top;
    let own = memory.alloc_arena(u64::from(types.width(key)).max(1))?;
    write(memory, types, key, own, value)?;
    let key = values::value_at(memory, types, key, own)?;
    let map = MapType::of(types, map)?;
    let (entry, _) = map::find_or_insert(memory, map, place, key)?;
    forget(memory, place, top);
    Ok(map.value_of(entry))
}

fn write_slots(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    place: u64,
    (slots, values): (&[usize], &[Value]),
) -> Result<(), Stop> {
    for (slot, value) in slots.iter().zip(values) {
        let slot = types.walk(ty).get(*slot).ok_or(Stop::trap(Trap::Code))?;
        write(
            memory,
            types,
            slot.ty,
            at(place, u64::from(slot.offset)),
            value,
        )?;
    }
    Ok(())
}

/// Gives back what the arena took since, once the state has a copy.
fn forget(memory: &mut Memory<impl Role>, place: u64, top: usize) {
    if place & LANE == 0 {
        memory.work.local.drop_from(top);
    }
}
