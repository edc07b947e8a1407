//! Builds a map whose size is known, or gives a map many more buckets at once. A large hash table is filled outside the state, where each write would touch another page.

use super::entry::{MapType, first_entry, len, link_last, next_entry};
use super::hashed::{self, SEGMENT, bucket_of, key_hash};
use crate::base::barrier::black_box;
use crate::base::error::{ErrorCode, Stop};
use crate::memory::state::TOP;
use crate::memory::{LANE, Memory, Role, at, heap};
use crate::seam::touch;
use crate::values::halves::pair;
use std::ops::RangeInclusive;

/// So many entries go into their buckets together, which lets the misses of the cache overlap.
const BATCH: usize = 256;
/// The tables that grow in bulk, by their buckets. A smaller one is in the processor's cache, and a larger one would need a huge log.
const BULK_BUCKETS: RangeInclusive<u64> = 1 << 15..=1 << 19;
const BULK_FACTOR: u64 = 4;

pub(crate) struct Index {
    map: u64,
    /// As many as the map will have entries; none if it grows in the usual way.
    buckets: Vec<u32>,
    /// The entries that are in no bucket yet, with their hashes.
    pending: Vec<(u64, u64)>,
    directory: u64,
    written_segments: usize,
}

impl Index {
    /// Makes the place refer to a new map, which must then get exactly `count` entries.
    pub(crate) fn new(
        memory: &mut Memory<impl Role>,
        ty: MapType,
        place: u64,
        count: u64,
    ) -> Result<Index, Stop> {
        let is_large = count > 2 * SEGMENT && !ty.sorted && place & LANE == 0;
        let map = super::new(memory, ty, place, if is_large { 0 } else { count })?;
        if is_large {
            return Index::with_buckets(memory, map, count, count);
        }
        Ok(Index::without_buckets(map))
    }

    fn without_buckets(map: u64) -> Index {
        Index {
            map,
            buckets: Vec::new(),
            pending: Vec::new(),
            directory: 0,
            written_segments: 0,
        }
    }

    fn with_buckets(
        memory: &mut Memory<impl Role>,
        map: u64,
        entries: u64,
        buckets: u64,
    ) -> Result<Index, Stop> {
        let mut index = Index::without_buckets(map);
        let reserved = index.buckets.try_reserve_exact(buckets as usize);
        reserved.map_err(|_| Stop::error(ErrorCode::OutOfMemory))?;
        index.buckets.resize(buckets as usize, 0);
        let (directory, size) = heap::alloc_zeroed(memory, map, buckets.div_ceil(2 * SEGMENT))?;
        memory.write(map, pair(entries, buckets))?;
        memory.write(at(map, 2), pair(directory, size))?;
        index.directory = directory;
        Ok(index)
    }

    /// Adds an entry with a new key. For an ordered map, that must be the greatest so far.
    pub(crate) fn add(
        &mut self,
        memory: &mut Memory<impl Role>,
        ty: MapType,
        entry: u64,
    ) -> Result<(), Stop> {
        if self.buckets.is_empty() {
            return super::add(memory, ty, self.map, entry);
        }
        let hash = key_hash(memory, ty, ty.key_at(memory, entry)?)?;
        self.chain(memory, entry, hash)?;
        link_last(memory, self.map, entry)
    }

    #[inline]
    fn chain(&mut self, memory: &mut Memory<impl Role>, entry: u64, hash: u64) -> Result<(), Stop> {
        self.pending.push((entry, hash));
        if self.pending.len() == BATCH {
            self.chain_pending(memory)?;
        }
        Ok(())
    }

    fn chain_pending(&mut self, memory: &mut Memory<impl Role>) -> Result<(), Stop> {
        let count = self.buckets.len() as u64;
        // This short loop only fills the cache.
        black_box(self.pending.iter().fold(0, |sum, (_, hash)| {
            sum ^ self.buckets[bucket_of(*hash, count) as usize]
        }));
        self.pending.drain(..).try_for_each(|(entry, hash)| {
            let chain = std::mem::replace(
                &mut self.buckets[bucket_of(hash, count) as usize],
                entry as u32,
            );
            memory.write(entry, pair(chain.into(), hash))
        })
    }

    /// After the last entry, call this until it returns false.
    pub(crate) fn write_segment(&mut self, memory: &mut Memory<impl Role>) -> Result<bool, Stop> {
        self.chain_pending(memory)?;
        let Some(buckets) = self
            .buckets
            .chunks(2 * SEGMENT as usize)
            .nth(self.written_segments)
        else {
            return Ok(false);
        };
        let (mut words, (segment, _)) = (
            [0u64; SEGMENT as usize],
            heap::alloc(memory, self.map, SEGMENT)?,
        );
        bytemuck::cast_slice_mut(&mut words)[..buckets.len()].copy_from_slice(buckets);
        memory.write_words(segment, &words)?;
        memory.write(at(self.directory, self.written_segments as u64), segment)?;
        self.written_segments += 1;
        Ok(true)
    }
}

/// Gives a full table four times its buckets, unless it has to grow bucket by bucket. Returns whether it has done so.
///
/// Walking the entries in their order is far quicker than splitting each chain. It costs no fuel, so a handler's cost does not jump.
#[inline]
pub(super) fn grow_in_bulk(
    memory: &mut Memory<impl Role>,
    map: u64,
    buckets: u64,
) -> Result<bool, Stop> {
    if !memory.work.grows_in_bulk || !BULK_BUCKETS.contains(&buckets) || map & LANE != 0 {
        return Ok(false);
    }
    // Close to its limit, a state needs its room for entries.
    if memory.read(TOP)? + BULK_FACTOR * buckets > memory.limits().state_words / 2 {
        return Ok(false);
    }
    touch(&memory.work.fuel);
    let fuel = memory.work.fuel;
    memory.work.refuel(u64::MAX);
    let rebuilt = rebuild(memory, map, BULK_FACTOR * buckets);
    memory.work.fuel = fuel;
    rebuilt.map(|()| true)
}

#[inline(never)]
fn rebuild(memory: &mut Memory<impl Role>, map: u64, buckets: u64) -> Result<(), Stop> {
    hashed::free(memory, map)?;
    let entries = len(memory, map)?;
    let mut index = Index::with_buckets(memory, map, entries, buckets)?;
    let mut entry = first_entry(memory, map)?;
    for _ in 0..entries {
        index.chain(memory, entry, hashed::hash_of(memory, entry)?)?;
        entry = next_entry(memory, entry)?;
    }
    while index.write_segment(memory)? {}
    Ok(())
}
