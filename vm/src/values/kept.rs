//! Protects the value that an attempt fails with. The failure takes back what the attempt has appended to older buffers, so the
//! value's windows into such buffers get bytes of their own.

use super::list::{self, ListType};
use super::map::{self, MapType};
use super::{for_parts, value_at, windows};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::memory::{Memory, Role, at};
use crate::program::types::{Type, TypeId, TypeTable};

/// Protects a value that [`super::own`] has just returned, and returns it.
pub(crate) fn protect(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    value: u64,
) -> Result<u64, Stop> {
    if types.is_plain(ty) {
        return Ok(value);
    }
    match types.get(ty).ok_or(Trap::Code)? {
        Type::Int | Type::Bool | Type::Duration | Type::Float => {}
        Type::Text | Type::Bytes | Type::Address => return windows::lasting(memory, value),
        Type::List { element } => {
            let list = ListType::new(types, *element);
            for index in 0..list::len(memory, value)? {
                let place = list::element(memory, list, value, index)?;
                protect_at(memory, types, *element, place)?;
            }
        }
        Type::Map { .. } | Type::Set { .. } | Type::OrderedMap { .. } | Type::OrderedSet { .. } => {
            let map = MapType::of(types, ty)?;
            let mut entry = map::first_entry(memory, value)?;
            while entry != 0 {
                protect_at(memory, types, map.key, map.key_of(entry))?;
                if let Some(content) = map.value {
                    protect_at(memory, types, content, map.value_of(entry))?;
                }
                entry = map::next_entry(memory, entry)?;
            }
        }
        Type::Record { .. } | Type::Tuple { .. } | Type::Option { .. } | Type::Enum { .. } => {
            for_parts(memory, types, ty, |memory, slot, offset| {
                protect_at(memory, types, slot.ty, at(value, offset))
            })?;
        }
    }
    Ok(value)
}

fn protect_at(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    place: u64,
) -> Result<(), Stop> {
    memory.charge(1)?;
    let value = value_at(memory, types, ty, place)?;
    let protected = protect(memory, types, ty, value)?;
    if protected != value {
        memory.write(place, protected)?;
    }
    Ok(())
}
