//! Builds a map whose size is known. A large hash table is filled outside the state, where each write would touch another page.

use super::entry::{MapType, link_last};
use super::hashed::{SEGMENT, bucket_of, key_hash};
use crate::base::barrier::black_box;
use crate::base::error::Stop;
use crate::memory::{LANE, Memory, Role, at, heap};
use crate::values::halves::pair;

/// So many entries go into their buckets together, which lets the misses of the cache overlap.
const BATCH: usize = 256;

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
        let mut index = Index {
            map,
            buckets: Vec::new(),
            pending: Vec::new(),
            directory: 0,
            written_segments: 0,
        };
        if is_large {
            let (directory, size) = heap::alloc_zeroed(memory, map, count.div_ceil(2 * SEGMENT))?;
            memory.write(map, pair(count, count))?;
            memory.write(at(map, 2), pair(directory, size))?;
            (index.buckets, index.directory) = (vec![0; count as usize], directory);
        }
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
        self.pending.push((entry, hash));
        if self.pending.len() == BATCH {
            self.chain_pending(memory)?;
        }
        link_last(memory, self.map, entry)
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
