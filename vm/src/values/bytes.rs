//! Byte blocks: how texts, bytes and addresses lie in memory.
//!
//! A block is a header word, `length in bytes:32 capacity in words:32` from the least significant
//! bit up, then the bytes in little-endian words, zeros behind the last byte. A reference is the
//! block's address; 0 refers to the empty string. Blocks of the arena and the fixed area never
//! change once they are shared (see `growing.rs`); a block of the state has one owner and is reused in place.

use super::growing;
use crate::base::barrier::opaque;
use crate::base::error::{ErrorCode, Stop};
use crate::base::fill::{GROUP, append_many, copy_words};
use crate::base::trap::Trap;
use crate::memory::{LANE, Memory, Role, at, heap};
use crate::program::abi::{MAX_BYTES, header};
use crate::seam::{point, touch};
use std::cmp::Ordering;

/// Fewer than eight bytes as a word, without a call: pieces that overlap, as they say the same.
#[inline(always)]
fn short_word(bytes: &[u8]) -> u64 {
    let length = bytes.len();
    if let (Some(first), Some(last)) = (bytes.first_chunk::<4>(), bytes.last_chunk::<4>()) {
        let last = u64::from(u32::from_le_bytes(*last));
        return u64::from(u32::from_le_bytes(*first)) | last << (8 * (length - 4));
    }
    match bytes {
        [] => 0,
        [first, .., last] => {
            let middle = u64::from(bytes[length / 2]) << (8 * (length / 2));
            u64::from(*first) | middle | u64::from(*last) << (8 * (length - 1))
        }
        [only] => u64::from(*only),
    }
}

/// Appends the first `length` bytes of the words, which hold no fewer.
#[inline(always)]
fn append_words(words: &[u64], length: usize, out: &mut Vec<u8>) {
    let end = out.len() + length;
    out.reserve(8 * words.len());
    if words.len() > GROUP {
        append_many(words, out);
    } else {
        for word in words {
            out.extend_from_slice(&word.to_le_bytes());
        }
    }
    out.truncate(end);
}

/// Turns bytes into words. Most strings are a word or two, so `opaque` keeps this loop simple.
#[inline(always)]
fn read_few(chunks: &[[u8; 8]], places: &mut [u64]) {
    for (chunk, place) in chunks.iter().zip(places) {
        *place = opaque(u64::from_le_bytes(*chunk));
    }
}

/// The same as [`read_few`], but faster for long strings.
#[inline(never)]
fn read_many(chunks: &[[u8; 8]], places: &mut [u64]) {
    let (groups, rest) = places.as_chunks_mut::<GROUP>();
    let (from_groups, from_rest) = chunks.as_chunks::<GROUP>();
    for (group, from) in groups.iter_mut().zip(from_groups) {
        *group = from.map(u64::from_le_bytes);
        group[0] = opaque(group[0]);
    }
    read_few(from_rest, rest);
}

/// Copies words to as many places, or one fewer, each `shift` bits nearer to the beginning.
#[inline(always)]
fn shift_words(places: &mut [u64], words: &[u64], shift: u32) {
    if shift == 0 {
        return copy_words(places, words);
    }
    for (place, pair) in places.iter_mut().zip(words.windows(2)) {
        *place = pair[0] >> shift | pair[1] << (64 - shift);
    }
    if let Some((last, before)) = words.split_last()
        && let Some(place) = places.get_mut(before.len())
    {
        *place = last >> shift;
    }
}

/// Moves bytes `shift` bits nearer to the beginning.
#[inline(always)]
fn shift_down(words: &mut [u64], shift: u32) {
    if shift == 0 {
        return;
    }
    for index in 0..words.len() {
        let next = words.get(index + 1).map_or(0, |next| next << (64 - shift));
        words[index] = words[index] >> shift | next;
    }
}

#[inline]
fn words_of(length: u64) -> u64 {
    length.div_ceil(8)
}

/// The byte at an index of a block that lies where `word` reads.
#[cfg(pasc_threaded)]
#[inline(always)]
fn quick_byte_by(word: impl Fn(u64) -> Option<u64>, block: u64, index: u64) -> Option<u64> {
    if index >= word(block)? & 0xffff_ffff {
        return None;
    }
    let eight = word(at(block, 1 + index / 8))?;
    Some(eight >> (8 * (index % 8)) & 0xff)
}

/// The length in bytes.
#[inline]
pub(crate) fn len(memory: &Memory<impl Role>, reference: u64) -> Result<u64, Stop> {
    if reference == 0 {
        Ok(0)
    } else {
        Ok(memory.read(reference)? & 0xffff_ffff)
    }
}

/// The byte at an index that is in range.
pub(crate) fn byte(memory: &Memory<impl Role>, reference: u64, index: u64) -> Result<u64, Stop> {
    let word = memory.read(at(reference, 1 + index / 8))?;
    Ok(word >> (8 * (index % 8)) & 0xff)
}

/// The byte at an index, or an error.
pub(crate) fn byte_at(memory: &Memory<impl Role>, reference: u64, index: u64) -> Result<u64, Stop> {
    if index >= len(memory, reference)? {
        return Err(Stop::Error(ErrorCode::IndexOutOfRange));
    }
    byte(memory, reference, index)
}

/// The byte at an index, where it can be had by [`Memory::peek`].
#[cfg(pasc_threaded)]
#[inline(always)]
pub(crate) fn quick_byte(memory: &Memory<impl Role>, reference: u64, index: u64) -> Option<u64> {
    if reference & LANE == 0 {
        quick_byte_by(|address| memory.peek_state(address), reference, index)
    } else {
        let used = memory.peek_used()?;
        let word = |address: u64| used.get((address ^ LANE) as usize).copied();
        quick_byte_by(word, reference, index)
    }
}

/// Appends the bytes to `out`.
#[inline(always)]
pub(crate) fn read(
    memory: &mut Memory<impl Role>,
    reference: u64,
    out: &mut Vec<u8>,
) -> Result<(), Stop> {
    if reference & LANE != 0 {
        let (words, length) = lane_string(memory, reference)?;
        append_words(words, length as usize, out);
        return memory.charge(words_of(length));
    }
    let length = len(memory, reference)?;
    memory.charge(words_of(length))?;
    read_from_state(memory, reference, length, out)
}

#[inline(never)]
fn read_from_state(
    memory: &mut Memory<impl Role>,
    reference: u64,
    length: u64,
    out: &mut Vec<u8>,
) -> Result<(), Stop> {
    for index in 0..words_of(length) {
        let word = memory.read(at(reference, 1 + index))?.to_le_bytes();
        let take = (length - 8 * index).min(8) as usize;
        out.extend_from_slice(&word[..take]);
    }
    Ok(())
}

/// A block in the arena with these bytes.
#[inline(never)]
pub(crate) fn new(memory: &mut Memory<impl Role>, bytes: &[u8]) -> Result<u64, Stop> {
    new_inline(memory, bytes)
}

/// [`new`] without a call, where every message comes by.
#[inline(always)]
pub(crate) fn new_inline(memory: &mut Memory<impl Role>, bytes: &[u8]) -> Result<u64, Stop> {
    if bytes.is_empty() {
        return Ok(0);
    }
    let capacity = words_of(bytes.len() as u64);
    let (reference, words) = memory.take_arena(1 + capacity)?;
    let Some((first, places)) = words.split_first_mut() else {
        return Err(Trap::Address.into());
    };
    *first = header(bytes.len() as u64, capacity);
    let (chunks, rest) = bytes.as_chunks::<8>();
    let (whole, last) = places.split_at_mut(chunks.len().min(places.len()));
    if chunks.len() > GROUP {
        read_many(chunks, whole);
    } else {
        read_few(chunks, whole);
    }
    if let Some(place) = last.first_mut() {
        *place = short_word(rest);
    }
    Ok(reference)
}

/// The words and the length in bytes of a string of the lane's own memory.
#[inline(always)]
#[cfg_attr(not(pasc_probe), expect(unused_mut, reason = "a fault can change it"))]
fn lane_string<'m, R: Role>(
    memory: &'m Memory<R>,
    reference: u64,
) -> Result<(&'m [u64], u64), Stop> {
    let words = &memory.work.local;
    touch(&words.top);
    touch(&words.words);
    let start = (reference ^ LANE) as usize;
    let used = words.used();
    let first = used.get(start).ok_or(Trap::Address)?;
    touch(first);
    let mut first = *first;
    point!("read", |v: &mut crate::seam::Visitor| {
        v.side = R::SIDE;
        v.local("value.read", &mut first);
    });
    let length = first & 0xffff_ffff;
    let end = start + 1 + words_of(length) as usize;
    let block = used.get(start + 1..end).ok_or(Trap::Address)?;
    touch(block);
    Ok((block, length))
}

/// Whether a string of the lane's own memory consists of these bytes.
#[inline(always)]
pub(crate) fn equals_slice(
    memory: &mut Memory<impl Role>,
    reference: u64,
    bytes: &[u8],
) -> Result<bool, Stop> {
    let length = bytes.len() as u64;
    let (words, known) = lane_string(memory, reference)?;
    if known != length {
        return Ok(false);
    }
    let (chunks, rest) = bytes.as_chunks::<8>();
    let (whole, last) = words.split_at(chunks.len().min(words.len()));
    let mut different = 0;
    for (chunk, word) in chunks.iter().zip(whole) {
        different |= opaque(u64::from_le_bytes(*chunk) ^ word);
    }
    if let Some(word) = last.first() {
        different |= short_word(rest) ^ word;
    }
    memory.charge(words_of(length))?;
    Ok(different == 0)
}

/// A reference in the arena to the same bytes: the same block if it lies there already.
#[inline]
pub(crate) fn own(memory: &mut Memory<impl Role>, reference: u64) -> Result<u64, Stop> {
    if reference & LANE == 0 && reference != 0 {
        return copy_to_arena(memory, reference);
    }
    match reference {
        0 => Ok(0),
        _ => growing::share(memory, reference),
    }
}

#[inline(never)]
fn copy_to_arena(memory: &mut Memory<impl Role>, reference: u64) -> Result<u64, Stop> {
    let length = len(memory, reference)?;
    if length == 0 {
        return Ok(0);
    }
    let (copy, _) = memory.take_arena(1 + words_of(length))?;
    copy_block(memory, reference, copy, length, words_of(length))?;
    Ok(copy)
}

/// Writes header and words of a block of `capacity` words.
#[inline]
fn copy_block(
    memory: &mut Memory<impl Role>,
    from: u64,
    to: u64,
    length: u64,
    capacity: u64,
) -> Result<(), Stop> {
    memory.charge(words_of(length))?;
    memory.write(to, header(length, capacity))?;
    memory.copy_words(at(from, 1), at(to, 1), words_of(length))
}

/// Makes the word at `place` refer to the same bytes as `value`. In the state that is the
/// place's own block, in place if it is large enough.
pub(crate) fn assign(memory: &mut Memory<impl Role>, place: u64, value: u64) -> Result<(), Stop> {
    if place & LANE != 0 {
        let own = own(memory, value)?;
        return memory.write(place, own);
    }
    let old = memory.read(place)?;
    if old == value && old != 0 {
        return Ok(()); // assigned to itself
    }
    let length = len(memory, value)?;
    let capacity = if old == 0 { 0 } else { memory.read(old)? >> 32 };
    if old != 0 && capacity >= words_of(length) {
        return copy_block(memory, value, old, length, capacity);
    }
    if length == 0 {
        return Ok(()); // nothing was there
    }
    free(memory, place)?;
    let (block, size) = heap::alloc(memory, place, 1 + words_of(length))?;
    memory.write(place, block)?;
    copy_block(memory, value, block, length, size - 1)
}

/// Frees the block that the word at `place` refers to; the place is empty then.
pub(crate) fn free(memory: &mut Memory<impl Role>, place: u64) -> Result<(), Stop> {
    let old = memory.read(place)?;
    if old != 0 {
        let capacity = memory.read(old)? >> 32;
        heap::free(memory, old, 1 + capacity)?;
        memory.write(place, 0)?;
    }
    Ok(())
}

/// The order of two strings, byte by byte.
pub(crate) fn compare(
    memory: &mut Memory<impl Role>,
    left: u64,
    right: u64,
) -> Result<Ordering, Stop> {
    let (left_length, right_length) = (len(memory, left)?, len(memory, right)?);
    let shared = left_length.min(right_length);
    for index in 0..words_of(shared) {
        memory.charge(1)?;
        let mut a = memory.read(at(left, 1 + index))?.swap_bytes();
        let mut b = memory.read(at(right, 1 + index))?.swap_bytes();
        if shared - 8 * index < 8 {
            let unused = 64 - 8 * (shared - 8 * index);
            (a, b) = (a >> unused, b >> unused);
        }
        if a != b {
            return Ok(a.cmp(&b));
        }
    }
    Ok(left_length.cmp(&right_length))
}

/// Whether two strings are equal.
pub(crate) fn equal(memory: &mut Memory<impl Role>, left: u64, right: u64) -> Result<bool, Stop> {
    let length = len(memory, left)?;
    if length != len(memory, right)? {
        return Ok(false);
    }
    memory.charge(words_of(length))?;
    if left & right & LANE != 0 && length != 0 {
        let left = memory.lane_block(at(left, 1), words_of(length))?;
        let right = memory.lane_block(at(right, 1), words_of(length))?;
        return Ok(left.iter().zip(right).all(|(left, right)| left == right));
    }
    for index in 0..words_of(length) {
        if memory.read(at(left, 1 + index))? != memory.read(at(right, 1 + index))? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// A block in the arena with the bytes of both.
pub(crate) fn concat(memory: &mut Memory<impl Role>, left: u64, right: u64) -> Result<u64, Stop> {
    let (left_length, right_length) = (len(memory, left)?, len(memory, right)?);
    let length = left_length + right_length;
    if length > MAX_BYTES {
        return Err(Stop::Error(ErrorCode::ArenaFull));
    }
    if left_length == 0 {
        return own(memory, right);
    }
    if right_length == 0 {
        return own(memory, left);
    }
    let (left, right) = (own(memory, left)?, own(memory, right)?);
    concat_lane(memory, (left, left_length), (right, right_length))
}

/// A block in the arena with the bytes from one index on, without the other; both are in range.
pub(crate) fn slice(
    memory: &mut Memory<impl Role>,
    reference: u64,
    from: u64,
    to: u64,
) -> Result<u64, Stop> {
    let length = to - from;
    if length == 0 {
        return Ok(0);
    }
    let source = at(reference, 1 + from / 8);
    let count = to.div_ceil(8) - from / 8;
    let shift = 8 * (from % 8) as u32;
    memory.charge(count)?;
    // From the state the words come as they are, and move to their place then.
    let (slice, block) = memory.take_arena(1 + count)?;
    let size = block.len();
    if source & LANE == 0 {
        memory.copy_words(source, at(slice, 1), count)?;
    }
    let (before, block) = split_lane(memory, slice)?;
    let block = block.get_mut(..size).and_then(<[u64]>::split_first_mut);
    let (first, places) = block.ok_or(Trap::Address)?;
    *first = header(length, count);
    if source & LANE == 0 {
        shift_down(places, shift);
    } else {
        let start = (source ^ LANE) as usize;
        let source = before.get(start..start + count as usize);
        let source = source.ok_or(Trap::Address)?;
        touch(source);
        shift_words(places, source, shift);
    }
    // Zeros behind the last byte. The last word may have none of the bytes.
    let (whole, part) = ((length / 8) as usize, 8 * (length % 8));
    if let Some(last) = places.get_mut(whole) {
        *last &= (1 << part) - 1;
    }
    Ok(slice)
}

/// The lane's memory before an address and from it on.
fn split_lane<'m>(
    memory: &'m mut Memory<impl Role>,
    address: u64,
) -> Result<(&'m [u64], &'m mut [u64]), Stop> {
    let memory = memory.work.local.words_mut();
    let (before, from) = memory
        .split_at_mut_checked((address ^ LANE) as usize)
        .ok_or(Trap::Address)?;
    Ok((before, from))
}

/// [`concat`] of two strings of the lane's own memory, neither of which is empty.
fn concat_lane(
    memory: &mut Memory<impl Role>,
    (left, left_length): (u64, u64),
    (right, right_length): (u64, u64),
) -> Result<u64, Stop> {
    let length = left_length + right_length;
    memory.charge(words_of(left_length) + words_of(right_length))?;
    let (joined, block) = memory.take_arena(1 + words_of(length))?;
    let size = block.len();
    let (before, block) = split_lane(memory, joined)?;
    let words = |reference: u64, length: u64| {
        let start = (reference ^ LANE) as usize + 1;
        let words = before.get(start..start + words_of(length) as usize);
        words.inspect(|words| touch(*words)).ok_or(Trap::Address)
    };
    let (left, right) = (words(left, left_length)?, words(right, right_length)?);
    let Some((first, places)) = block
        .get_mut(..size)
        .and_then(|block| block.split_first_mut())
    else {
        return Err(Trap::Address.into());
    };
    *first = header(length, words_of(length));
    shift_words(places, left, 0);
    let (skip, shift) = (left_length / 8, 8 * (left_length % 8) as u32);
    let places = places.get_mut(skip as usize..).unwrap_or_default();
    if shift == 0 {
        shift_words(places, right, 0);
    } else if let (Some((shared, places)), Some(first)) = (places.split_first_mut(), right.first())
    {
        *shared |= first << shift;
        shift_words(places, right, 64 - shift);
    }
    Ok(joined)
}

/// Makes the string in the place end with the bytes of `value`.
pub(crate) fn append(memory: &mut Memory<impl Role>, place: u64, value: u64) -> Result<(), Stop> {
    if place & LANE != 0 {
        return growing::append(memory, place, value);
    }
    let old = memory.read(place)?;
    if old == 0 {
        let joined = concat(memory, old, value)?;
        return assign(memory, place, joined);
    }
    let first = memory.read(old)?;
    let (length, capacity) = (first & 0xffff_ffff, first >> 32);
    let total = length + len(memory, value)?;
    if total > MAX_BYTES {
        return Err(Stop::Error(ErrorCode::StateFull));
    }
    // The bytes of the last word come along, so that what is written are whole words.
    let rest = slice(memory, old, length - length % 8, length)?;
    let added = concat(memory, rest, value)?;
    let (mut block, mut room) = (old, capacity);
    if words_of(total) > capacity {
        // Twice the room, so that a byte moves twice at most on average, however long the string gets.
        let least = words_of(total).max(2 * capacity);
        let (larger, size) = heap::alloc(memory, place, 1 + least)?;
        memory.charge(length / 8)?;
        memory.copy_words(at(old, 1), at(larger, 1), length / 8)?;
        heap::free(memory, old, 1 + capacity)?;
        memory.write(place, larger)?;
        (block, room) = (larger, size - 1);
    }
    memory.write(block, header(total, room))?;
    let words = words_of(total) - length / 8;
    memory.charge(words)?;
    if words == 0 {
        return Ok(());
    }
    memory.copy_words(at(added, 1), at(block, 1 + length / 8), words)
}

/// Takes the first bytes from the string in the place. What remains moves to the front.
pub(crate) fn drop_front(
    memory: &mut Memory<impl Role>,
    place: u64,
    count: u64,
) -> Result<(), Stop> {
    let old = memory.read(place)?;
    let length = len(memory, old)?;
    if count > length {
        return Err(Stop::Error(ErrorCode::IndexOutOfRange));
    }
    if count == 0 {
        return Ok(());
    }
    let rest = slice(memory, old, count, length)?;
    assign(memory, place, rest)
}
