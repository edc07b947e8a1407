//! Finds a number, or a string of the lane's own memory, in a hash table of the state. Unlike the general search, it does not ask for each
//! word where it lies. It costs the same fuel, and gives up on anything unusual.

use super::MapType;
use super::hashed::{FIND_FUEL, SEGMENT, USUAL_LINKS, bucket_of, mix};
use crate::base::barrier::opaque;
use crate::memory::state::HASH_KEY;
use crate::memory::{LANE, Memory, Role, at};
use crate::program::abi::ENTRY_KEY;
use crate::program::types::Kind;
use crate::values::halves::{high, low};
use crate::values::short;

/// The entry with this key, 0 if there is none.
#[inline(always)]
pub(super) fn find(memory: &mut Memory<impl Role>, ty: MapType, map: u64, key: u64) -> Option<u64> {
    let (entry, steps) = match ty.key_kind {
        _ if ty.sorted || map == 0 || map & LANE != 0 => return None,
        Kind::Int => (find_number(memory, map, key)?, 0),
        Kind::Bytes | Kind::Text | Kind::Address => {
            let (words, length) = short::string(memory, key)?;
            let entry = find_string(memory, map, words, length)?;
            // The key is hashed, and compared if it is there.
            (entry, words.len() as u64 * if entry == 0 { 1 } else { 2 })
        }
        _ => return None,
    };
    memory.work.fuel.pay(FIND_FUEL + steps)?;
    Some(entry)
}

#[inline(never)]
fn find_number(memory: &Memory<impl Role>, map: u64, key: u64) -> Option<u64> {
    let factor = memory.peek_copies(HASH_KEY + 1)?;
    let entry = first_with_hash(memory, map, mix(memory.peek_copies(HASH_KEY)?, key, factor))?;
    (entry == 0 || memory.peek_state(at(entry, ENTRY_KEY.into()))? == key).then_some(entry)
}

#[inline(never)]
fn find_string(memory: &Memory<impl Role>, map: u64, words: &[u64], length: u64) -> Option<u64> {
    let factor = memory.peek_copies(HASH_KEY + 1)?;
    let (mut hash, mut index) = (mix(memory.peek_copies(HASH_KEY)?, length, factor), 0);
    // The barrier keeps this short loop from being unrolled.
    while let Some(word) = words.get(index as usize) {
        (hash, index) = (mix(hash, *word, factor), opaque(index + 1));
    }
    let entry = first_with_hash(memory, map, hash)?;
    if entry == 0 {
        return Some(0);
    }
    let stored = memory.peek_unchanged(at(entry, ENTRY_KEY.into()))?;
    if low(memory.peek_unchanged(stored)?) != length {
        return None;
    }
    for (word, address) in words.iter().zip(stored + 1..) {
        if memory.peek_unchanged(address)? != *word {
            return None;
        }
    }
    Some(entry)
}

/// The first entry whose key has this hash, 0 if there is none.
#[inline(always)]
fn first_with_hash(memory: &Memory<impl Role>, map: u64, hash: u64) -> Option<u64> {
    let hash = low(hash ^ hash >> 32);
    let (buckets, mut block) = (
        high(memory.peek_state(map)?),
        low(memory.peek_state(at(map, 2))?),
    );
    let mut entry = block;
    if buckets > 1 {
        let bucket = bucket_of(hash, buckets);
        if buckets > 2 * SEGMENT {
            block = memory.peek_unchanged(block + bucket / 2 / SEGMENT)?;
        }
        entry = low(memory.peek_state(at(block, bucket / 2 % SEGMENT))? >> (32 * (bucket % 2)));
    }
    let mut links = 0;
    while entry != 0 {
        links = opaque(links + 1);
        let link = memory.peek_state(entry).filter(|_| links <= USUAL_LINKS)?;
        if high(link) == hash {
            break;
        }
        entry = low(link);
    }
    Some(entry)
}
