//! Brings the bucket and the first entry of a key into the processor's cache, shortly before a handler needs them.
//!
//! It reads the state without any check, and without the log. That is safe, because all that it can do is prefetch the wrong word.

use super::hashed::{CACHED_BUCKETS, SEGMENT, bucket_of, mix};
use crate::base::barrier::prefetch;
use crate::memory::local::LocalMemory;
use crate::memory::state::HASH_KEY;
use crate::memory::{LANE, LINE_WORDS, at};
use crate::values::bytes::last_word;
use crate::values::halves::{high, low};

/// Prefetches for one large map of the state, whose keys are strings or integers.
#[derive(Clone, Copy, Debug)]
pub struct Prefetcher {
    map: u64,
    has_strings: bool,
    /// The address of the last key's bucket, in half words.
    bucket: u64,
}

impl Prefetcher {
    /// For a large map in which the last input has found a key. Also returns that key, as a file would spell it.
    pub(crate) fn of_last_input(
        local: &LocalMemory,
        state: &[u64],
    ) -> Option<(Prefetcher, Vec<u8>)> {
        let is_large = |map: u64| map != 0 && low(word(state, map)) > CACHED_BUCKETS;
        let (map, key) = local.recent.found().find(|(map, _)| is_large(*map))?;
        let string = string_at(local, key);
        let prefetcher = Prefetcher {
            map,
            has_strings: string.is_some(),
            bucket: 0,
        };
        let number = || key.cast_signed().to_string().into_bytes();
        Some((prefetcher, string.map_or_else(number, <[u8]>::to_vec)))
    }

    /// Fetches the bucket of this key, and the first entry in the bucket of the key before it.
    #[inline]
    pub(crate) fn take(&mut self, copies: [&[u64]; 2], key: &[u8]) {
        let state = copies[0];
        let entry = low(word(state, self.bucket / 2) >> (32 * (self.bucket % 2)));
        self.bucket = self.bucket_of(state, key).unwrap_or(0);
        for copy in copies {
            for address in [self.bucket / 2, entry, entry + LINE_WORDS / 2] {
                prefetch(copy, address);
            }
        }
    }

    pub(super) fn bucket_of(&self, state: &[u64], key: &[u8]) -> Option<u64> {
        let [seed, factor] = [HASH_KEY, HASH_KEY + 1].map(|address| word(state, address));
        let hash = if self.has_strings {
            let (chunks, _) = key.split_last()?.1.as_chunks();
            let words = chunks.iter().map(|chunk| u64::from_le_bytes(*chunk));
            let start = mix(seed, key.len() as u64, factor);
            let sum = words.fold(start, |sum, word| mix(sum, word, factor));
            mix(sum, last_word(key), factor)
        } else {
            let number: i64 = str::from_utf8(key).ok()?.parse().ok()?;
            mix(seed, number.cast_unsigned(), factor)
        };
        let bucket = bucket_of(low(hash ^ hash >> 32), high(word(state, self.map)));
        let directory = low(word(state, at(self.map, 2)));
        let segment = low(word(state, directory + bucket / 2 / SEGMENT));
        Some(2 * segment + bucket % (2 * SEGMENT))
    }
}

fn word(state: &[u64], address: u64) -> u64 {
    state.get(address as usize).copied().unwrap_or(0)
}

fn string_at(local: &LocalMemory, reference: u64) -> Option<&[u8]> {
    let (header, words) = local
        .used()
        .get((reference ^ LANE) as usize..)?
        .split_first()?;
    bytemuck::cast_slice(words).get(..low(*header) as usize)
}
