//! The entries of maps that a lane has just found.
//!
//! Programs have no references, so they look the same key up again and again: `if k in m { m[k].n += 1 }`. A lane remembers
//! the last key for a few maps, and forgets all of them when any entry is freed or a message ends. In the same way, it
//! remembers the last long slice that it has copied out of the state, and the last key that was missing.

use crate::seam::touch;

/// How many lookups are remembered.
const SLOTS: usize = 4;
/// One more slot holds the copied slice: its string as the map, its first index as the key, and the copy as the entry.
const COPY: usize = SLOTS;
/// The last slot holds the key that was not found, with its hash as the entry.
const MISS: usize = COPY + 1;

/// The last lookups that found an entry.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct RecentLookups {
    /// The address of each map; 0 in a slot that is not in use.
    pub(crate) maps: [u64; MISS + 1],
    /// Each key, as a word that stands for the same value until the message ends.
    pub(crate) keys: [u64; MISS + 1],
    pub(crate) entries: [u64; MISS + 1],
}

impl RecentLookups {
    /// The entry for a key of a map, if the last lookup of that `kind` was the same.
    #[inline(always)]
    pub(crate) fn get(&self, kind: usize, map: u64, key: u64) -> Option<u64> {
        self.in_slot(kind % SLOTS, map, key)
    }

    #[inline(always)]
    fn in_slot(&self, slot: usize, map: u64, key: u64) -> Option<u64> {
        touch(&self.maps[slot]);
        if self.maps[slot] != map || map == 0 {
            return None;
        }
        touch(&self.keys[slot]);
        touch(&self.entries[slot]);
        (self.keys[slot] == key).then(|| self.entries[slot])
    }

    /// Remembers a lookup.
    #[inline(always)]
    pub(crate) fn set(&mut self, kind: usize, map: u64, key: u64, entry: u64) {
        self.fill(kind % SLOTS, map, key, entry);
    }

    /// The map and the key of each lookup that has found an entry, with 0 for the map of an unused slot.
    pub(crate) fn found(&self) -> impl Iterator<Item = (u64, u64)> {
        self.maps.into_iter().zip(self.keys).take(SLOTS)
    }

    /// The hash of a key, if the map is known to lack it.
    #[inline(always)]
    pub(crate) fn miss(&self, map: u64, key: u64) -> Option<u64> {
        self.in_slot(MISS, map, key)
    }

    #[cfg(pasc_threaded)]
    pub(crate) fn note_miss(&mut self, map: u64, key: u64, hash: u64) {
        self.fill(MISS, map, key, hash);
    }

    /// A hash table is about to get a key, or the word of a key may change its meaning.
    #[inline(always)]
    pub(crate) fn forget_miss(&mut self) {
        touch(&self.maps[MISS]);
        self.maps[MISS] = 0;
    }

    /// The first index and the copy of the slice that was last copied, if it is from this string.
    pub(crate) fn copy_of(&self, string: u64) -> Option<(u64, u64)> {
        touch(&self.maps[COPY]);
        touch(&self.keys[COPY]);
        touch(&self.entries[COPY]);
        (self.maps[COPY] == string).then(|| (self.keys[COPY], self.entries[COPY]))
    }

    pub(crate) fn note_copy(&mut self, string: u64, from: u64, copy: u64) {
        self.fill(COPY, string, from, copy);
    }

    /// This string of the state is about to be overwritten or freed.
    #[inline(always)]
    pub(crate) fn forget_copy(&mut self, string: u64) {
        touch(&self.maps[COPY]);
        if self.maps[COPY] == string {
            self.maps[COPY] = 0;
        }
    }

    #[inline(always)]
    fn fill(&mut self, slot: usize, map: u64, key: u64, entry: u64) {
        for (words, word) in [
            (&mut self.maps, map),
            (&mut self.keys, key),
            (&mut self.entries, entry),
        ] {
            touch(&words[slot]);
            words[slot] = word;
        }
    }

    /// Forgets all lookups.
    #[inline(always)]
    pub(crate) fn clear(&mut self) {
        touch(&self.maps);
        self.maps = [0; MISS + 1];
    }
}
