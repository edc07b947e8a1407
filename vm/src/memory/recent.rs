//! The entries of maps that a lane has just found.
//!
//! Programs have no references, so they look the same key up again and again: `if k in m { m[k].n += 1 }`. A lane remembers
//! the last key for a few maps, and forgets all of them when any entry is freed or a message ends.

use crate::seam::touch;

/// How many lookups are remembered.
const SLOTS: usize = 4;

/// The last lookups that found an entry.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct RecentLookups {
    /// The address of each map; 0 in a slot that is not in use.
    pub(crate) maps: [u64; SLOTS],
    /// Each key, as a word that stands for the same value until the message ends.
    pub(crate) keys: [u64; SLOTS],
    pub(crate) entries: [u64; SLOTS],
}

impl RecentLookups {
    /// The entry for a key of a map, if the last lookup of that `kind` was the same.
    #[inline(always)]
    pub(crate) fn get(&self, kind: usize, map: u64, key: u64) -> Option<u64> {
        let slot = kind % SLOTS;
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
        let slot = kind % SLOTS;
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
        self.maps = [0; SLOTS];
    }
}
