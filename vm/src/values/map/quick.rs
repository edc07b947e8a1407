//! Finds a number, or a string of the lane's own memory, in a hash table. Unlike the general search, it does not ask for each
//! word where it lies. It costs the same fuel, and gives up on anything unusual.

use super::MapType;
use super::hashed::{FIND_FUEL, SEGMENT, USUAL_LINKS, bucket_of, mix};
use crate::base::barrier::opaque;
use crate::memory::state::HASH_KEY;
use crate::memory::{LANE, Memory, Role, at};
use crate::program::abi::ENTRY_KEY;
use crate::program::types::Kind;
use crate::values::halves::{high, low, space, whole};
use crate::values::short;
use crate::values::windows::WINDOW;

/// What a search has found.
#[derive(Clone, Copy)]
pub(crate) enum Found {
    Entry(u64),
    Nothing { hash: u64 },
}

#[inline(always)]
pub(crate) fn find(
    memory: &mut Memory<impl Role>,
    ty: MapType,
    map: u64,
    key: u64,
) -> Option<Found> {
    let (found, steps) = match ty.key_kind {
        _ if ty.sorted || map == 0 => return None,
        Kind::Int if map & LANE != 0 => (find_lane_number(memory, map, key)?, 0),
        Kind::Int => (find_number(memory, map, key)?, 0),
        Kind::Bytes | Kind::Text | Kind::Address => {
            let (words, length) = short::string(memory, key)?;
            let found = if map & LANE == 0 {
                find_string(memory, map, words, length)?
            } else {
                find_lane_string(memory, map, words, length)?
            };
            // The key is hashed, and compared if it is there.
            let passes = 1 + u64::from(matches!(found, Found::Entry(_)));
            (found, words.len() as u64 * passes)
        }
        _ => return None,
    };
    memory.work.fuel.pay(FIND_FUEL + steps)?;
    Some(found)
}

/// The entry after this one, 0 after the last.
#[inline(always)]
pub(crate) fn next_entry(memory: &Memory<impl Role>, entry: u64) -> Option<u64> {
    let links = if entry & LANE == 0 {
        memory.peek_state(at(entry, 1))?
    } else {
        memory.peek_lane(at(entry, 1))?
    };
    Some(whole(high(links), space(entry)))
}

#[inline(never)]
fn find_number(memory: &Memory<impl Role>, map: u64, key: u64) -> Option<Found> {
    Table::<_, 0>(memory).with_number(map, key)
}

#[inline(never)]
fn find_string(memory: &Memory<impl Role>, map: u64, words: &[u64], length: u64) -> Option<Found> {
    Table::<_, 0>(memory).with_string(map, words, length)
}

#[inline(never)]
fn find_lane_number(memory: &Memory<impl Role>, map: u64, key: u64) -> Option<Found> {
    Table::<_, LANE>(memory).with_number(map, key)
}

#[inline(never)]
fn find_lane_string(
    memory: &Memory<impl Role>,
    map: u64,
    words: &[u64],
    length: u64,
) -> Option<Found> {
    Table::<_, LANE>(memory).with_string(map, words, length)
}

/// Reads hash tables in one space: the state or the lane's own memory. Its addresses are relative to that space.
struct Table<'a, 'm, R: Role, const SPACE: u64>(&'a Memory<'m, R>);

impl<R: Role, const SPACE: u64> Table<'_, '_, R, SPACE> {
    #[inline(always)]
    fn word(&self, address: u64) -> Option<u64> {
        if SPACE == LANE {
            self.0.peek_index(address)
        } else {
            self.0.peek_state(address)
        }
    }

    /// A word that is seldom in the processor's cache.
    #[inline(always)]
    fn far_word(&self, address: u64) -> Option<u64> {
        if SPACE == LANE {
            self.0.prefetch_for_other(LANE | address);
        }
        self.word(address)
    }

    #[inline(always)]
    fn with_number(&self, map: u64, key: u64) -> Option<Found> {
        let factor = self.0.peek_copies(HASH_KEY + 1)?;
        let hash = mix(self.0.peek_copies(HASH_KEY)?, key, factor);
        match self.first_with_hash(map ^ SPACE, hash)? {
            Found::Entry(entry) if self.word(at(entry, ENTRY_KEY.into()))? != key => None,
            Found::Entry(entry) => Some(Found::Entry(entry | SPACE)),
            nothing => Some(nothing),
        }
    }

    #[inline(always)]
    fn with_string(&self, map: u64, words: &[u64], length: u64) -> Option<Found> {
        let factor = self.0.peek_copies(HASH_KEY + 1)?;
        let mut hash = mix(self.0.peek_copies(HASH_KEY)?, length, factor);
        let mut index = 0;
        // The barrier keeps this short loop from being unrolled.
        while let Some(word) = words.get(index as usize) {
            (hash, index) = (mix(hash, *word, factor), opaque(index + 1));
        }
        let entry = match self.first_with_hash(map ^ SPACE, hash)? {
            Found::Entry(entry) => entry,
            nothing => return Some(nothing),
        };
        let stored = self.word(at(entry, ENTRY_KEY.into()))? ^ SPACE;
        let header = self.word(stored)?;
        if low(header) != length || SPACE == LANE && header & WINDOW != 0 {
            return None;
        }
        for (word, address) in words.iter().zip(stored + 1..) {
            if self.word(address)? != *word {
                return None;
            }
        }
        Some(Found::Entry(entry | SPACE))
    }

    /// The first entry whose key has this hash.
    #[inline(always)]
    fn first_with_hash(&self, map: u64, hash: u64) -> Option<Found> {
        let hash = low(hash ^ hash >> 32);
        let buckets = high(self.word(map)?);
        let mut block = low(self.word(at(map, 2))?);
        let mut entry = block;
        if buckets > 1 {
            let bucket = bucket_of(hash, buckets);
            if buckets > 2 * SEGMENT {
                block = self.word(block + bucket / 2 / SEGMENT)?;
            }
            entry = low(self.far_word(at(block, bucket / 2 % SEGMENT))? >> (32 * (bucket % 2)));
        }
        let mut links = 0;
        while entry != 0 {
            links = opaque(links + 1);
            let link = self.far_word(entry).filter(|_| links <= USUAL_LINKS)?;
            if high(link) == hash {
                return Some(Found::Entry(entry));
            }
            entry = low(link);
        }
        Some(Found::Nothing { hash })
    }
}
