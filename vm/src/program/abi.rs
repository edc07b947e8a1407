//! What compiled code knows about the machine's memory. Compiler, verifier and machine must agree on all of it.

use super::types::{Type, TypeId, TypeTable};

/// The bit of an address that tells a lane's own memory from the state.
pub const LANE: u64 = 1 << 63;

/// The address of the word that a handler writes before it changes a variable that is not volatile. Programs without
/// volatile variables leave it alone.
pub const MUST_SYNC: u32 = 14;

/// The address of the first variable of the state.
pub const ROOT: u32 = 192;

/// Through how many nested containers the verifier tells the fields of a variable apart.
pub const TRACKED_DEPTH: usize = 5;

/// How many detached values the verifier tells apart, by the slot that `detach` names.
pub const HELD_SLOTS: u8 = 32;

/// The greatest length of an address in bytes.
pub const MAX_ADDRESS_BYTES: usize = 63;

/// The greatest length of a string in bytes.
pub(crate) const MAX_BYTES: u64 = 1 << 30;

/// The words of a block that holds `bytes` and has no room for more.
pub(crate) fn block(bytes: &[u8]) -> Vec<u64> {
    let mut words = Vec::with_capacity(1 + bytes.len().div_ceil(8));
    words.push(header(bytes.len() as u64, bytes.len().div_ceil(8) as u64));
    words.extend(bytes.chunks(8).map(word));
    words
}

/// The header of a block.
pub(crate) fn header(length_bytes: u64, capacity_words: u64) -> u64 {
    (length_bytes & 0xffff_ffff) | capacity_words << 32
}

/// Up to eight bytes as a word, zeros behind the last.
fn word(bytes: &[u8]) -> u64 {
    let mut word = [0; 8];
    word[..bytes.len()].copy_from_slice(bytes);
    u64::from_le_bytes(word)
}

/// The distance in words of an entry's key from the entry.
pub const ENTRY_KEY: u32 = 2;

/// The distance in words of an entry's value from the entry.
pub fn entry_value(types: &TypeTable, map: TypeId) -> u32 {
    let entries = types.get(map).and_then(Type::entries);
    ENTRY_KEY + entries.map_or(0, |(key, _)| types.width(key))
}
