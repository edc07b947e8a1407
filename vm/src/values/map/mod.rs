//! Maps and sets: keyed hash tables in words that remember the order of insertion. A set is a map
//! whose values take no words.
//!
//! The table grows by linear hashing: an insertion splits at most two buckets, so no single message
//! pays for a whole rehash. Entries are blocks of their own that never move; they hang in two lists,
//! the chain of their bucket and the order of insertion. Reading, inserting and removing cost the
//! same whatever the size.
//!
//! | header word | content |
//! | --- | --- |
//! | 0 | entries:32, buckets in use:32 (0 stands for one) |
//! | 1 | first entry:32, last entry:32 |
//! | 2 | one bucket: its chain; up to [`SEGMENT`] words of buckets: their block:32, its words:32; more: the directory of segments:32, its words:32 |
//!
//! | entry word | content |
//! | --- | --- |
//! | 0 | next of the chain:32, hash:32 |
//! | 1 | previous in order:32, next in order:32 |
//! | 2 … | the key, then the value, in place |
//!
//! A bucket is half a word: the address of the first entry of its chain. Addresses in 32 bits are
//! relative to the space, state or arena, in which the map lies; 0 is none.

use super::bytes;
use super::halves::{high, low, pair, space, whole};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::memory::state::HASH_KEY;
use crate::memory::{LANE, Memory, Role, at, heap};
use crate::program::abi::ENTRY_KEY;
use crate::program::types::{Kind, Type, TypeId, TypeTable};
use crate::seam::touch;
use crate::values;

/// The size in words of a header.
const HEADER: u64 = 3;
/// The size in words of a full segment of buckets.
const SEGMENT: u64 = 512;
/// How many entries a map may have before it gets a second bucket.
const ONE_BUCKET: u64 = 8;

/// What it costs in instructions to find a key, and to add one. Large maps are not in the processor's cache.
const FIND_FUEL: u64 = 16;
const INSERT_FUEL: u64 = 32;
/// The links of a chain that cost nothing. Chance makes no longer ones: a bucket has 2 entries on average at most.
const USUAL_LINKS: u64 = 32;

/// What an operation needs to know of a map's type.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MapType<'t> {
    pub(crate) types: &'t TypeTable,
    pub(crate) key: TypeId,
    /// `None` in sets.
    pub(crate) value: Option<TypeId>,
    key_kind: Kind,
    key_words: u64,
}

impl<'t> MapType<'t> {
    /// The parts of a map or set type.
    #[inline]
    pub(crate) fn of(types: &'t TypeTable, ty: TypeId) -> Result<MapType<'t>, Stop> {
        let (key, value) = match types.get(ty) {
            Some(Type::Map { key, value }) => (*key, Some(*value)),
            Some(Type::Set { element }) => (*element, None),
            _ => return Err(Trap::Code.into()),
        };
        Ok(MapType {
            types,
            key,
            value,
            key_kind: types.kind(key).ok_or(Trap::Code)?,
            key_words: u64::from(types.width(key)),
        })
    }

    /// The address of an entry's key.
    #[inline]
    pub(crate) fn key_of(self, entry: u64) -> u64 {
        at(entry, u64::from(ENTRY_KEY))
    }

    /// The address of an entry's value.
    #[inline]
    pub(crate) fn value_of(self, entry: u64) -> u64 {
        at(self.key_of(entry), self.key_words)
    }

    fn entry_words(self) -> u64 {
        self.value_of(0)
            + self
                .value
                .map_or(0, |value| u64::from(self.types.width(value)))
    }
}

/// Where a bucket lies.
#[derive(Clone, Copy)]
struct Place {
    /// The address of the word that holds it, and its shift there.
    word: u64,
    shift: u64,
}

/// What a look into a chain gave.
struct Found {
    /// The entry with the key, 0 if there is none.
    entry: u64,
    /// The entry before it, or the last one; 0 if there is none.
    before: u64,
    place: Place,
}

/// The number of entries.
pub(crate) fn len(memory: &Memory<impl Role>, map: u64) -> Result<u64, Stop> {
    if map == 0 {
        Ok(0)
    } else {
        Ok(low(memory.read(map)?))
    }
}

/// The first entry in the order of insertion, 0 if there is none.
pub(crate) fn first_entry(memory: &Memory<impl Role>, map: u64) -> Result<u64, Stop> {
    if map == 0 {
        Ok(0)
    } else {
        Ok(whole(low(memory.read(at(map, 1))?), space(map)))
    }
}

/// The entry after this one in the order of insertion, 0 after the last.
pub(crate) fn next_entry(memory: &Memory<impl Role>, entry: u64) -> Result<u64, Stop> {
    Ok(whole(high(memory.read(at(entry, 1))?), space(entry)))
}

/// The entry with this key (in a register's representation), 0 if there is none.
pub(crate) fn find(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    map: u64,
    key: u64,
) -> Result<u64, Stop> {
    if map == 0 {
        return Ok(0);
    }
    let hash = key_hash(memory, ty, key)?;
    Ok(chain_find(memory, ty, map, key, hash)?.entry)
}

/// Looks for the entry with this key in the chain of its bucket.
fn chain_find(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    map: u64,
    key: u64,
    hash: u64,
) -> Result<Found, Stop> {
    let buckets = high(memory.read(map)?).max(1);
    let block = memory.read(at(map, 2))?;
    let place = bucket_place(memory, map, block, buckets, bucket_of(hash, buckets))?;
    memory.charge(FIND_FUEL)?;
    let mut before = 0;
    let mut links = 0;
    let mut entry = whole(low(memory.read(place.word)? >> place.shift), space(map));
    while entry != 0 {
        charge_link(memory, &mut links)?;
        let link = memory.read(entry)?;
        if high(link) == hash {
            let known = key_at(memory, ty, entry)?;
            if keys_equal(memory, ty, known, key)? {
                break;
            }
        }
        before = entry;
        entry = whole(low(link), space(map));
    }
    Ok(Found {
        entry,
        before,
        place,
    })
}

/// Takes fuel for a link of a chain that is longer than chance makes it. The others cost nothing, so that the
/// fuel that a handler takes does not depend on the key of the hashes.
#[inline]
fn charge_link(memory: &mut Memory<impl Role>, links: &mut u64) -> Result<(), Stop> {
    *links += 1;
    if *links > USUAL_LINKS {
        memory.charge(FIND_FUEL)?;
    }
    Ok(())
}

/// The key of an entry, in a register's representation.
#[inline]
fn key_at(memory: &Memory<impl Role>, ty: MapType, entry: u64) -> Result<u64, Stop> {
    if ty.key_kind == Kind::InPlace {
        Ok(ty.key_of(entry))
    } else {
        memory.read(ty.key_of(entry))
    }
}

#[inline]
fn keys_equal(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    left: u64,
    right: u64,
) -> Result<bool, Stop> {
    match ty.key_kind {
        Kind::Int | Kind::Bool => Ok(left == right),
        Kind::Bytes | Kind::Text | Kind::Address => bytes::equal(memory, left, right),
        _ => values::equal(memory, ty.types, ty.key, left, right),
    }
}

/// Where a bucket lies, in a map of which `block` is the word that refers to the buckets.
#[inline(always)]
fn bucket_place(
    memory: &Memory<impl Role>,
    map: u64,
    block: u64,
    buckets: u64,
    bucket: u64,
) -> Result<Place, Stop> {
    if buckets == 1 {
        return Ok(Place {
            word: at(map, 2),
            shift: 0,
        });
    }
    let (word, shift) = (bucket / 2, 32 * (bucket % 2));
    let base = whole(low(block), space(map));
    if buckets <= 2 * SEGMENT {
        let word = at(base, word);
        return Ok(Place { word, shift });
    }
    let segment = memory.read(at(base, word / SEGMENT))?;
    let word = at(whole(segment, space(map)), word % SEGMENT);
    Ok(Place { word, shift })
}

fn set_half(memory: &mut Memory<impl Role>, word: u64, shift: u64, half: u64) -> Result<(), Stop> {
    let kept = memory.read(word)? & !(0xffff_ffff << shift);
    memory.write(word, kept | low(half) << shift)
}

/// Makes the entry the first of the bucket's chain.
#[inline]
fn set_bucket(memory: &mut Memory<impl Role>, place: Place, entry: u64) -> Result<(), Stop> {
    set_half(memory, place.word, place.shift, entry)
}

/// The entry with this key in the map that the word at `place` refers to, and whether it is
/// new. The value of a new entry is empty.
#[inline]
pub(crate) fn find_or_insert(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    place: u64,
    key: u64,
) -> Result<(u64, bool), Stop> {
    let hash = key_hash(memory, ty, key)?;
    let mut map = memory.read(place)?;
    if map == 0 {
        map = new(memory, place)?;
    }
    let found = chain_find(memory, ty, map, key, hash)?;
    if found.entry != 0 {
        return Ok((found.entry, false));
    }
    Ok((insert(memory, ty, map, (key, hash), found.place)?, true))
}

/// Makes the place refer to a map without entries: its address.
#[cold]
#[inline(never)]
fn new(memory: &mut Memory<impl Role>, place: u64) -> Result<u64, Stop> {
    let map = heap::alloc(memory, place, HEADER)?.0;
    (0..HEADER).try_for_each(|word| memory.write(at(map, word), 0))?;
    memory.write(place, map)?;
    heap::check_new(memory, place, map)?;
    Ok(map)
}

/// Adds an entry with a key that the map does not have to the bucket at this place.
#[inline(never)]
fn insert(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    map: u64,
    (key, hash): (u64, u64),
    place: Place,
) -> Result<u64, Stop> {
    memory.charge(INSERT_FUEL)?;
    let (entry, _) = heap::alloc(memory, map, ty.entry_words())?;
    (2..ty.entry_words()).try_for_each(|word| memory.write(at(entry, word), 0))?;
    values::assign(memory, ty.types, ty.key, ty.key_of(entry), key)?;

    let counts = memory.read(map)?;
    let chain = low(memory.read(place.word)? >> place.shift);
    memory.write(entry, pair(chain, hash))?;
    set_bucket(memory, place, entry)?;

    let ends = memory.read(at(map, 1))?;
    let last = high(ends);
    memory.write(at(entry, 1), pair(last, 0))?;
    if last == 0 {
        memory.write(at(map, 1), pair(entry, low(entry)))?;
    } else {
        set_half(memory, whole(last, space(map)) + 1, 32, entry)?;
        memory.write(at(map, 1), pair(ends, low(entry)))?;
    }
    memory.write(map, pair(counts.wrapping_add(1), high(counts)))?;
    for _ in 0..2 {
        grow(memory, map)?;
    }
    Ok(entry)
}

/// Adds a bucket if the map has fewer buckets than entries.
fn grow(memory: &mut Memory<impl Role>, map: u64) -> Result<(), Stop> {
    let counts = memory.read(map)?;
    let (entries, buckets) = (low(counts), high(counts).max(1));
    if entries <= ONE_BUCKET || buckets >= entries {
        return Ok(());
    }
    make_room(memory, map, buckets)?;
    // The new bucket takes its entries from the one that held its hashes so far.
    let mask = (buckets + 1).next_power_of_two() - 1;
    let block = memory.read(at(map, 2))?;
    let from = bucket_place(memory, map, block, buckets + 1, buckets & (mask >> 1))?;
    let to = bucket_place(memory, map, block, buckets + 1, buckets)?;
    touch(&memory.work.fuel);
    let fuel = memory.work.fuel;
    let mut chains = [0, 0];
    let mut links = 0;
    let mut entry = whole(low(memory.read(from.word)? >> from.shift), space(map));
    while entry != 0 {
        charge_link(memory, &mut links)?;
        let link = memory.read(entry)?;
        let goes = usize::from(high(link) & mask == buckets);
        memory.write(entry, pair(chains[goes], high(link)))?;
        chains[goes] = low(entry);
        entry = whole(low(link), space(map));
    }
    if links <= USUAL_LINKS {
        // How many links were written depends on the key of the hashes.
        memory.work.fuel = fuel;
    }
    set_bucket(memory, from, chains[0])?;
    set_bucket(memory, to, chains[1])?;
    memory.write(map, pair(counts, buckets + 1))
}

/// Makes the bucket array large enough for bucket number `buckets`.
fn make_room(memory: &mut Memory<impl Role>, map: u64, buckets: u64) -> Result<(), Stop> {
    let block = memory.read(at(map, 2))?;
    if buckets == 1 {
        let (array, size) = heap::alloc(memory, map, 4)?;
        memory.write(array, low(block))?;
        (1..size).try_for_each(|word| memory.write(at(array, word), 0))?;
        return memory.write(at(map, 2), pair(array, size));
    }
    let (array, size) = (whole(low(block), space(map)), high(block));
    if buckets < 2 * SEGMENT {
        if buckets / 2 < size {
            return Ok(());
        }
        let (larger, room) = heap::alloc(memory, map, (2 * size).min(SEGMENT))?;
        memory.charge(size)?;
        memory.copy_words(array, larger, size)?;
        (size..room).try_for_each(|word| memory.write(at(larger, word), 0))?;
        heap::free(memory, array, size)?;
        return memory.write(at(map, 2), pair(larger, room));
    }
    let segments = buckets / 2 / SEGMENT;
    if !buckets.is_multiple_of(2 * SEGMENT) {
        return Ok(());
    }
    let (mut directory, mut room) = (array, size);
    if buckets == 2 * SEGMENT {
        (directory, room) = heap::alloc(memory, map, 2)?;
        memory.write(directory, low(array))?;
    } else if segments == size {
        (directory, room) = heap::alloc(memory, map, 2 * size)?;
        memory.charge(size)?;
        memory.copy_words(array, directory, size)?;
        heap::free(memory, array, size)?;
    }
    let (segment, words) = heap::alloc(memory, map, SEGMENT)?;
    (0..words).try_for_each(|word| memory.write(at(segment, word), 0))?;
    memory.write(at(directory, segments), low(segment))?;
    memory.write(at(map, 2), pair(directory, room))
}

/// Removes the key from the map that the word at `place` refers to; whether it was there.
pub(crate) fn remove(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    place: u64,
    key: u64,
) -> Result<bool, Stop> {
    let map = memory.read(place)?;
    if map == 0 {
        return Ok(false);
    }
    let hash = key_hash(memory, ty, key)?;
    let Found {
        entry,
        before,
        place: bucket,
    } = chain_find(memory, ty, map, key, hash)?;
    if entry == 0 {
        return Ok(false);
    }
    let counts = memory.read(map)?;
    let chain_next = low(memory.read(entry)?);
    if before == 0 {
        set_bucket(memory, bucket, chain_next)?;
    } else {
        set_half(memory, before, 0, chain_next)?;
    }
    let order = memory.read(at(entry, 1))?;
    let (previous, next) = (low(order), high(order));
    let ends = memory.read(at(map, 1))?;
    let (mut first, mut last) = (low(ends), high(ends));
    if previous == 0 {
        first = next;
    } else {
        set_half(memory, whole(previous, space(map)) + 1, 32, next)?;
    }
    if next == 0 {
        last = previous;
    } else {
        set_half(memory, whole(next, space(map)) + 1, 0, previous)?;
    }
    memory.write(at(map, 1), pair(first, last))?;
    memory.write(map, pair(low(counts).wrapping_sub(1), high(counts)))?;
    values::release(memory, ty.types, ty.key, ty.key_of(entry))?;
    if let Some(value) = ty.value {
        values::release(memory, ty.types, value, ty.value_of(entry))?;
    }
    heap::free(memory, entry, ty.entry_words())?;
    Ok(true)
}

/// Frees the map that the word at `place` refers to, entries and all; the place is empty then.
pub(crate) fn free(memory: &mut Memory<impl Role>, ty: MapType, place: u64) -> Result<(), Stop> {
    let map = memory.read(place)?;
    if map == 0 {
        return Ok(());
    }
    memory.write(place, 0)?;
    if space(map) == LANE {
        return Ok(());
    }
    let mut entry = first_entry(memory, map)?;
    while entry != 0 {
        memory.charge(1)?;
        let next = next_entry(memory, entry)?;
        values::release(memory, ty.types, ty.key, ty.key_of(entry))?;
        if let Some(value) = ty.value {
            values::release(memory, ty.types, value, ty.value_of(entry))?;
        }
        heap::free(memory, entry, ty.entry_words())?;
        entry = next;
    }
    let buckets = high(memory.read(map)?).max(1);
    if buckets > 1 {
        let block = memory.read(at(map, 2))?;
        if buckets > 2 * SEGMENT {
            for segment in 0..buckets.div_ceil(2 * SEGMENT) {
                let address = memory.read(low(block) + segment)?;
                heap::free(memory, address, SEGMENT)?;
            }
        }
        heap::free(memory, low(block), high(block))?;
    }
    heap::free(memory, map, HEADER)
}

/// The keyed hash of a key, 32 bits.
#[inline(always)]
fn key_hash(memory: &mut Memory<impl Role>, ty: MapType, key: u64) -> Result<u64, Stop> {
    // No message changes them: they are in no log.
    let keys = [
        memory.read_copies(HASH_KEY)?,
        memory.read_copies(HASH_KEY + 1)?,
    ];
    let hash = match ty.key_kind {
        Kind::Int | Kind::Bool => mix(keys[0], key, keys[1]),
        _ => values::hash(memory, ty.types, ty.key, key, keys, keys[0])?,
    };
    Ok(low(hash ^ hash >> 32))
}

/// One step of the keyed hash: the two halves of a 128-bit product, folded. The constant keeps small
/// keys from being small factors.
#[inline]
pub(crate) fn mix(hash: u64, word: u64, key: u64) -> u64 {
    let factor = (key ^ 0xa076_1d64_78bd_642f) | 1;
    let product = u128::from(hash ^ word) * u128::from(factor);
    (product as u64) ^ (product >> 64) as u64
}

/// The bucket of a hash among `buckets`.
#[inline]
fn bucket_of(hash: u64, buckets: u64) -> u64 {
    let mask = buckets.next_power_of_two() - 1;
    let bucket = hash & mask;
    if bucket < buckets {
        bucket
    } else {
        bucket & (mask >> 1)
    }
}

#[cfg(test)]
mod tests;
