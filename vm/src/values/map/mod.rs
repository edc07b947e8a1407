//! Maps and sets. A set is a map whose values take no words.
//!
//! Entries are blocks of their own that never move. A list links them, in the order of insertion or in that of their keys,
//! and an index finds them: a hash table ([`hashed`]) or a tree ([`ordered`]).
//!
//! | header word | content |
//! | --- | --- |
//! | 0 | entries:32, for the index:32 |
//! | 1 | first entry:32, last entry:32 |
//! | 2 | for the index |
//!
//! | entry word | content |
//! | --- | --- |
//! | 0 | for the index |
//! | 1 | previous entry:32, next entry:32 |
//! | 2 … | the key, then the value, in place |
//!
//! Addresses in 32 bits are relative to the space, state or arena, in which the map lies; 0 is none.

mod entry;
mod hashed;
mod index;
mod ordered;
mod prefetcher;
#[cfg(pasc_threaded)]
pub(crate) mod quick;

pub(crate) use entry::{MapType, first_entry, len, next_entry, previous_entry};
pub(crate) use hashed::{hash_string, mix};
pub(crate) use index::Index;
pub(crate) use ordered::rank;
pub use prefetcher::Prefetcher;

use crate::base::error::{ErrorCode, Stop};
use crate::base::seeded::SplitMix64;
use crate::memory::{LANE, Memory, Role, heap};
use crate::program::types::Kind;
use crate::values;

/// The size in words of a header.
const HEADER: u64 = 3;
/// What it costs in instructions to add an entry.
const INSERT_FUEL: u64 = 32;

/// The entry with this key (in a register's representation), 0 if there is none.
#[inline(always)]
pub(crate) fn find(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    map: u64,
    key: u64,
) -> Result<u64, Stop> {
    #[cfg(pasc_threaded)]
    match quick::find(memory, ty, map, key) {
        Some(quick::Found::Entry(entry)) => return Ok(entry),
        Some(quick::Found::Nothing { hash }) => {
            if keeps_meaning(memory, ty, key)? {
                memory.work.local.recent.note_miss(map, key, hash);
            }
            return Ok(0);
        }
        None => {}
    }
    match (map, ty.sorted) {
        (0, _) => Ok(0),
        (_, false) => hashed::find(memory, ty, map, key),
        (_, true) => ordered::find(memory, ty, map, key),
    }
}

/// Whether the word of a key stands for the same value until the message ends.
#[inline(always)]
pub(crate) fn keeps_meaning(
    memory: &Memory<impl Role>,
    ty: MapType,
    key: u64,
) -> Result<bool, Stop> {
    match ty.key_kind {
        Kind::Int | Kind::Bool | Kind::Float => Ok(true),
        Kind::Bytes | Kind::Text | Kind::Address => values::growing::is_settled(memory, key),
        Kind::Container | Kind::InPlace => Ok(false),
    }
}

/// The entry with this key in the map that the word at `place` refers to, and whether it is
/// new. The value of a new entry is empty.
#[inline]
pub(crate) fn find_or_insert<R: Role>(
    memory: &mut Memory<R>,
    ty: MapType,
    place: u64,
    key: u64,
) -> Result<(u64, bool), Stop> {
    let map = match memory.read(place)? {
        0 => new(memory, ty, place, 1)?,
        map => map,
    };
    let make = move |memory: &mut Memory<R>| entry_with_key(memory, ty, map, key);
    if ty.sorted {
        ordered::find_or_insert(memory, ty, map, key, make)
    } else {
        hashed::find_or_insert(memory, ty, map, key, make)
    }
}

/// Makes the place refer to a map without entries, which expects this many: its address.
#[inline(never)]
pub(crate) fn new(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    place: u64,
    expected: u64,
) -> Result<u64, Stop> {
    let (map, _) = heap::alloc_zeroed(memory, place, HEADER)?;
    memory.write(place, map)?;
    heap::check_new(memory, place, map)?;
    if !ty.sorted {
        hashed::reserve(memory, map, expected)?;
    }
    Ok(map)
}

/// An entry with an empty key and value, which the map does not hold yet.
#[inline(always)]
pub(crate) fn new_entry(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    map: u64,
) -> Result<u64, Stop> {
    memory.charge(INSERT_FUEL)?;
    if ty.sorted || map & LANE != 0 {
        return Ok(heap::alloc_zeroed(memory, map, ty.entry_words())?.0);
    }
    // A hash table writes the words before the key whole, and each write to the state takes fuel.
    let (entry, _) = heap::alloc(memory, map, ty.entry_words())?;
    memory.write_zeros(ty.key_of(entry), ty.entry_words() - ty.key_of(0))?;
    Ok(entry)
}

#[inline(never)]
fn entry_with_key(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    map: u64,
    key: u64,
) -> Result<u64, Stop> {
    let entry = new_entry(memory, ty, map)?;
    values::assign(memory, ty.types, ty.key, ty.key_of(entry), key)?;
    Ok(entry)
}

/// Adds a new entry, whose key is greater than all that the map has.
#[inline]
pub(crate) fn add(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    map: u64,
    entry: u64,
) -> Result<(), Stop> {
    if ty.sorted {
        return ordered::append(memory, ty, map, entry);
    }
    let key = ty.key_at(memory, entry)?;
    let hash = hashed::key_hash(memory, ty, key)?;
    hashed::insert(memory, map, entry, hash)
}

/// Makes the place, which holds nothing to free, refer to a copy of the map. No key is hashed or compared.
pub(crate) fn copy(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    place: u64,
    source: u64,
) -> Result<(), Stop> {
    let count = len(memory, source)?;
    if count == 0 {
        return memory.write(place, 0);
    }
    let map = new(memory, ty, place, count)?;
    let mut original = first_entry(memory, source)?;
    while original != 0 {
        let entry = entry_with_key(memory, ty, map, ty.key_at(memory, original)?)?;
        if ty.sorted {
            ordered::append(memory, ty, map, entry)?;
        } else {
            hashed::insert(memory, map, entry, hashed::hash_of(memory, original)?)?;
        }
        if let Some(content) = ty.value {
            let value = values::value_at(memory, ty.types, content, ty.value_of(original))?;
            values::assign(memory, ty.types, content, ty.value_of(entry), value)?;
        }
        original = next_entry(memory, original)?;
    }
    Ok(())
}

/// The entry of an ordered map with this rank, or an error.
pub(crate) fn nth(memory: &mut Memory<impl Role>, map: u64, rank: u64) -> Result<u64, Stop> {
    if rank >= len(memory, map)? {
        return Err(Stop::error(ErrorCode::IndexOutOfRange));
    }
    ordered::nth(memory, map, rank)
}

/// The entry that a random number picks, or an error if there is none.
#[inline(never)]
pub(crate) fn sample(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    map: u64,
    seed: u64,
) -> Result<u64, Stop> {
    let mut random = SplitMix64(seed);
    match (len(memory, map)?, ty.sorted) {
        (0, _) => Err(Stop::error(ErrorCode::IndexOutOfRange)),
        (_, false) => hashed::sample(memory, map, &mut random),
        (count, true) => ordered::nth(memory, map, random.below(count)),
    }
}

/// Removes the key from the map that the word at `place` refers to; whether it was there.
pub(crate) fn remove(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    place: u64,
    key: u64,
) -> Result<bool, Stop> {
    let map = memory.read(place)?;
    let entry = match (map, ty.sorted) {
        (0, _) => 0,
        (_, false) => hashed::remove(memory, ty, map, key)?,
        (_, true) => ordered::remove(memory, ty, map, key)?,
    };
    if entry != 0 {
        memory.work.local.recent.clear();
        entry::unlink(memory, map, entry)?;
        free_entry(memory, ty, entry)?;
    }
    Ok(entry != 0)
}

fn free_entry(memory: &mut Memory<impl Role>, ty: MapType, entry: u64) -> Result<(), Stop> {
    values::release(memory, ty.types, ty.key, ty.key_of(entry))?;
    if let Some(value) = ty.value {
        values::release(memory, ty.types, value, ty.value_of(entry))?;
    }
    heap::free(memory, entry, heap::block_words(ty.entry_words()))
}

/// Frees the map that the word at `place` refers to, entries and all; the place is empty then.
pub(crate) fn free(memory: &mut Memory<impl Role>, ty: MapType, place: u64) -> Result<(), Stop> {
    let map = memory.read(place)?;
    if map == 0 {
        return Ok(());
    }
    memory.write(place, 0)?;
    if map & LANE != 0 {
        return Ok(());
    }
    memory.work.local.recent.clear();
    let mut entry = first_entry(memory, map)?;
    while entry != 0 {
        memory.charge(1)?;
        let next = next_entry(memory, entry)?;
        free_entry(memory, ty, entry)?;
        entry = next;
    }
    if ty.sorted {
        ordered::free(memory, map)?;
    } else {
        hashed::free(memory, map)?;
    }
    heap::free(memory, map, HEADER)
}

#[cfg(test)]
mod tests;
