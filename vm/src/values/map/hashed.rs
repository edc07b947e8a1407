//! The index of a `map` or `set`: a keyed hash table.
//!
//! The table grows by linear hashing: an insertion splits at most two buckets, so no single message pays for a whole rehash.
//! Reading, inserting and removing cost the same whatever the size. In a run, where a pause does no harm, it can also [`grow_in_bulk`].
//!
//! | word | content |
//! | --- | --- |
//! | header 0, upper half | buckets in use (0 stands for one) |
//! | header 2 | one bucket: its chain; up to [`SEGMENT`] words of buckets: their block:32, its words:32; more: the directory of segments:32, its words:32 |
//! | entry 0 | next of the chain:32, hash:32 |
//!
//! A bucket is half a word: the address of the first entry of its chain.

use super::entry::{MapType, first_entry, len, link_last, nth_by_walking};
use super::index::grow_in_bulk;
use crate::base::barrier::keep_loop;
use crate::base::error::Stop;
use crate::base::seeded::SplitMix64;
use crate::memory::state::HASH_KEY;
use crate::memory::{Memory, Role, at, heap};
use crate::program::types::Kind;
use crate::seam::touch;
use crate::values::halves::{high, low, pair, set_low, space, whole};
use crate::values::{self, bytes};

/// The size in words of a full segment of buckets.
pub(super) const SEGMENT: u64 = 512;
/// How many entries a map may have before it gets a second bucket.
const ONE_BUCKET: u64 = 8;
/// The entries of a map with more buckets take over a megabyte, so most are not in the cache of a core.
pub(super) const CACHED_BUCKETS: u64 = 32_768;
/// The chains of this many buckets are fetched together. They lie in one segment.
const PREFETCHED_BUCKETS: u64 = 4;

/// What it costs in instructions to find a key. Large maps are not in the processor's cache.
pub(super) const FIND_FUEL: u64 = 16;
/// The links of a chain that cost nothing. Chance makes no longer ones: a bucket has 2 entries on average at most.
pub(super) const USUAL_LINKS: u64 = 32;
/// Sampling favours no entry among those of chains up to this length.
const FAIR_CHAIN: u64 = 8;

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
    hash: u64,
}

/// The entry with this key (in a register's representation), 0 if there is none.
#[inline(never)]
pub(super) fn find(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    map: u64,
    key: u64,
) -> Result<u64, Stop> {
    Ok(look_up(memory, ty, map, key)?.entry)
}

/// Looks for a key. Numbers and strings, the usual keys, have loops of their own that make no call.
#[inline(always)]
fn look_up<R: Role>(
    memory: &mut Memory<R>,
    ty: MapType,
    map: u64,
    key: u64,
) -> Result<Found, Stop> {
    let hash = key_hash(memory, ty, key)?;
    match ty.key_kind {
        Kind::Int | Kind::Bool => follow_chain(
            memory,
            map,
            hash,
            #[inline(always)]
            |memory, entry| Ok(memory.read(ty.key_of(entry))? == key),
        ),
        Kind::Bytes | Kind::Text | Kind::Address => follow_chain(
            memory,
            map,
            hash,
            #[inline(always)]
            |memory, entry| {
                let known = memory.read(ty.key_of(entry))?;
                bytes::equal_inline(memory, known, key)
            },
        ),
        _ => follow_chain(
            memory,
            map,
            hash,
            #[inline(always)]
            |memory, entry| {
                let known = ty.key_at(memory, entry)?;
                values::equal(memory, ty.types, ty.key, known, key)
            },
        ),
    }
}

/// Follows the chain of a hash to the entry that `has_key` accepts.
#[inline(always)]
fn follow_chain<R: Role>(
    memory: &mut Memory<R>,
    map: u64,
    hash: u64,
    has_key: impl Fn(&mut Memory<R>, u64) -> Result<bool, Stop>,
) -> Result<Found, Stop> {
    memory.charge(FIND_FUEL)?;
    let place = place_of(memory, map, hash)?;
    memory.prefetch_for_other(place.word);
    let (mut before, mut links) = (0, 0);
    let mut entry = whole(low(memory.read(place.word)? >> place.shift), space(map));
    while entry != 0 {
        charge_link(memory, &mut links)?;
        memory.prefetch_for_other(entry);
        let link = memory.read(entry)?;
        if high(link) == hash && has_key(memory, entry)? {
            break;
        }
        before = entry;
        entry = whole(low(link), space(map));
    }
    Ok(Found {
        entry,
        before,
        place,
        hash,
    })
}

/// Where the bucket of a hash lies.
#[inline(always)]
fn place_of(memory: &Memory<impl Role>, map: u64, hash: u64) -> Result<Place, Stop> {
    place_among(memory, map, high(memory.read(map)?), hash)
}

#[inline(always)]
fn place_among(
    memory: &Memory<impl Role>,
    map: u64,
    buckets: u64,
    hash: u64,
) -> Result<Place, Stop> {
    match buckets {
        0 | 1 => bucket_place(memory, map, 0, 1, 0),
        _ => {
            let block = memory.read(at(map, 2))?;
            bucket_place(memory, map, block, buckets, bucket_of(hash, buckets))
        }
    }
}

/// The keyed hash of a key, 32 bits.
#[inline(always)]
pub(super) fn key_hash(memory: &mut Memory<impl Role>, ty: MapType, key: u64) -> Result<u64, Stop> {
    // No message changes them: they are in no log.
    let second = memory.read_copies(HASH_KEY + 1)?;
    let keys = [memory.read_copies(HASH_KEY)?, second];
    let hash = match ty.key_kind {
        Kind::Int | Kind::Bool => mix(keys[0], key, keys[1]),
        Kind::Bytes | Kind::Text | Kind::Address => hash_string(memory, key, keys[1], keys[0])?,
        _ => values::hash(memory, ty.types, ty.key, key, keys, keys[0])?,
    };
    Ok(low(hash ^ hash >> 32))
}

/// The keyed hash of a string, continued from `sum`.
#[inline(always)]
pub(crate) fn hash_string(
    memory: &mut Memory<impl Role>,
    string: u64,
    key: u64,
    sum: u64,
) -> Result<u64, Stop> {
    let reader = bytes::WordReader::new(memory, string)?;
    if reader.is_lane_block() {
        let (words, length) = bytes::lane_string(memory, string)?;
        let sum = words.iter().fold(mix(sum, length, key), |sum, word| {
            keep_loop();
            mix(sum, *word, key)
        });
        memory.charge(words.len() as u64)?;
        return Ok(sum);
    }
    let length = reader.len();
    memory.charge(length.div_ceil(8))?;
    (0..length.div_ceil(8)).try_fold(mix(sum, length, key), |sum, index| {
        Ok(mix(sum, reader.word(memory, index)?, key))
    })
}

/// Takes fuel for a link of a chain that is longer than chance makes it. The others cost nothing, so that the
/// fuel that a handler takes does not depend on the key of the hashes.
#[inline(always)]
fn charge_link(memory: &mut Memory<impl Role>, links: &mut u64) -> Result<(), Stop> {
    *links += 1;
    if *links > USUAL_LINKS {
        memory.charge(FIND_FUEL)?;
    }
    Ok(())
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

/// Makes the entry the first of the bucket's chain: the one that was first before.
#[inline(always)]
fn set_bucket(memory: &mut Memory<impl Role>, place: Place, entry: u64) -> Result<u64, Stop> {
    let word = memory.read(place.word)?;
    let kept = word & !(0xffff_ffff << place.shift);
    memory.write(place.word, kept | low(entry) << place.shift)?;
    Ok(low(word >> place.shift))
}

/// Gives a new map the buckets for this many entries, as far as one block holds them.
pub(super) fn reserve(memory: &mut Memory<impl Role>, map: u64, entries: u64) -> Result<(), Stop> {
    if entries <= ONE_BUCKET {
        return Ok(());
    }
    let buckets = entries.min(2 * SEGMENT).next_power_of_two();
    let (array, size) = heap::alloc_zeroed(memory, map, buckets / 2)?;
    memory.write(at(map, 2), pair(array, size))?;
    memory.write(map, pair(0, buckets))
}

/// The entry with this key, and whether `make` had to make it.
#[inline]
pub(super) fn find_or_insert<R: Role>(
    memory: &mut Memory<R>,
    ty: MapType,
    map: u64,
    key: u64,
    make: impl FnOnce(&mut Memory<R>) -> Result<u64, Stop>,
) -> Result<(u64, bool), Stop> {
    let hash = match memory.work.local.recent.miss(map, key) {
        // The search that is left out keeps its cost.
        Some(hash) => {
            if ty.key_kind.is_reference() {
                let length = bytes::len(memory, key)?;
                memory.charge(length.div_ceil(8))?;
            }
            memory.charge(FIND_FUEL)?;
            hash
        }
        None => match look_up(memory, ty, map, key)? {
            Found { entry: 0, hash, .. } => hash,
            Found { entry, .. } => return Ok((entry, false)),
        },
    };
    let entry = make(memory)?;
    insert(memory, map, entry, hash)?;
    Ok((entry, true))
}

/// The hash that an entry of some map holds.
pub(super) fn hash_of(memory: &Memory<impl Role>, entry: u64) -> Result<u64, Stop> {
    Ok(high(memory.read(entry)?))
}

/// Adds an entry whose key the map does not have.
#[inline(never)]
pub(super) fn insert(
    memory: &mut Memory<impl Role>,
    map: u64,
    entry: u64,
    hash: u64,
) -> Result<(), Stop> {
    memory.work.local.recent.forget_miss();
    let counts = memory.read_written(map)?;
    let (entries, buckets) = (low(counts) + 1, high(counts).max(1));
    let place = place_among(memory, map, buckets, hash)?;
    let chain = set_bucket(memory, place, entry)?;
    memory.write(entry, pair(chain, hash))?;
    link_last(memory, map, entry)?;
    memory.write(map, pair(entries, high(counts)))?;
    if entries > buckets.max(ONE_BUCKET) && !grow_in_bulk(memory, map, buckets)? {
        for buckets in buckets..entries.min(buckets + 2) {
            grow(memory, map, entries, buckets)?;
        }
    }
    Ok(())
}

/// Takes the entry with this key out of its chain; 0 if there is none.
pub(super) fn remove(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    map: u64,
    key: u64,
) -> Result<u64, Stop> {
    let Found {
        entry,
        before,
        place,
        ..
    } = look_up(memory, ty, map, key)?;
    if entry == 0 {
        return Ok(0);
    }
    let next = low(memory.read(entry)?);
    if before == 0 {
        set_bucket(memory, place, next)?;
    } else {
        set_low(memory, before, next)?;
    }
    let counts = memory.read(map)?;
    memory.write(map, pair(low(counts).wrapping_sub(1), high(counts)))?;
    Ok(entry)
}

/// A random entry of a map that has some.
///
/// It draws a bucket, and accepts it with a probability in proportion to its chain. A table never shrinks, so a map that
/// lost most of its entries may need many draws; after as many as it has entries, walking them is cheaper.
pub(super) fn sample(
    memory: &mut Memory<impl Role>,
    map: u64,
    random: &mut SplitMix64,
) -> Result<u64, Stop> {
    let (entries, buckets) = (len(memory, map)?, high(memory.read(map)?).max(1));
    let block = memory.read(at(map, 2))?;
    for _ in 0..if buckets == 1 { 0 } else { entries } {
        memory.charge(2)?;
        let place = bucket_place(memory, map, block, buckets, random.below(buckets))?;
        let mut entry = whole(low(memory.read(place.word)? >> place.shift), space(map));
        let (mut chosen, mut length) = (0, 0);
        while entry != 0 {
            memory.charge(1)?;
            length += 1;
            if random.below(length) == 0 {
                chosen = entry;
            }
            entry = whole(low(memory.read(entry)?), space(map));
        }
        if random.below(FAIR_CHAIN) < length {
            return Ok(chosen);
        }
    }
    let first = first_entry(memory, map)?;
    nth_by_walking(memory, first, random.below(entries))
}

/// Frees the buckets of a map of the state.
pub(super) fn free(memory: &mut Memory<impl Role>, map: u64) -> Result<(), Stop> {
    let buckets = high(memory.read(map)?);
    if buckets <= 1 {
        return Ok(());
    }
    let block = memory.read(at(map, 2))?;
    if buckets > 2 * SEGMENT {
        for segment in 0..buckets.div_ceil(2 * SEGMENT) {
            let address = memory.read(low(block) + segment)?;
            heap::free(memory, address, SEGMENT)?;
        }
    }
    heap::free(memory, low(block), high(block))
}

/// Adds a bucket to a map that has these numbers of entries and buckets.
#[inline(always)]
fn grow(memory: &mut Memory<impl Role>, map: u64, entries: u64, buckets: u64) -> Result<(), Stop> {
    if buckets < 2 * SEGMENT || buckets.is_multiple_of(2 * SEGMENT) {
        make_room(memory, map, buckets)?;
    }
    // The new bucket takes its entries from the one that held its hashes so far.
    let mask = (buckets + 1).next_power_of_two() - 1;
    let block = memory.read(at(map, 2))?;
    let from = bucket_place(memory, map, block, buckets + 1, buckets & (mask >> 1))?;
    let to = bucket_place(memory, map, block, buckets + 1, buckets)?;
    if buckets > CACHED_BUCKETS && buckets.is_multiple_of(PREFETCHED_BUCKETS) {
        prefetch_chains(memory, map, block, buckets, buckets & (mask >> 1))?;
    }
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
    memory.write(map, pair(entries, buckets + 1))
}

/// Buckets split in order, so the chains of the next ones can be fetched: the nearer, the further along.
#[inline(never)]
fn prefetch_chains(
    memory: &Memory<impl Role>,
    map: u64,
    block: u64,
    buckets: u64,
    current: u64,
) -> Result<(), Stop> {
    for (links, groups) in [3, 2, 1].into_iter().enumerate() {
        let first = current + groups * PREFETCHED_BUCKETS;
        let place = bucket_place(memory, map, block, buckets, first)?;
        for bucket in 0..PREFETCHED_BUCKETS {
            let mut entry = low(memory.guess(place.word + bucket / 2) >> (32 * (bucket % 2)));
            for _ in 0..links {
                entry = low(memory.guess(entry | space(map)));
            }
            memory.prefetch_for_write(entry | space(map));
        }
    }
    Ok(())
}

/// Makes the bucket array large enough for bucket number `buckets`. One with segments needs this only at the start of a segment.
#[inline(never)]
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
    let (segment, _) = heap::alloc_zeroed(memory, map, SEGMENT)?;
    memory.write(at(directory, segments), low(segment))?;
    memory.write(at(map, 2), pair(directory, room))
}

/// One step of the keyed hash: the two halves of a 128-bit product, folded. The constant keeps small
/// keys from being small factors.
#[inline]
pub(crate) fn mix(hash: u64, word: u64, key: u64) -> u64 {
    let factor = (key ^ 0xa076_1d64_78bd_642f) | 1;
    let product = u128::from(hash ^ word) * u128::from(factor);
    (product as u64) ^ (product >> 64) as u64
}

/// The bucket of a hash among `buckets`, which are at least two.
#[inline]
pub(super) fn bucket_of(hash: u64, buckets: u64) -> u64 {
    let mask = u64::MAX >> (buckets.wrapping_sub(1) | 1).leading_zeros();
    let bucket = hash & mask;
    if bucket < buckets {
        bucket
    } else {
        bucket & (mask >> 1)
    }
}
