//! Byte blocks: how texts, bytes and addresses lie in memory.
//!
//! A block is a header word, `length in bytes:32 capacity in words:32` from the least significant
//! bit up, then the bytes in little-endian words, zeros behind the last byte. A reference is the
//! block's address; 0 refers to the empty string. Blocks of the arena and the fixed area never
//! change once they are shared (see `growing.rs`); a block of the state has one owner and is reused in place.
//! A long slice has no bytes of its own (see `windows.rs`).

use super::growing;
use super::halves::{high, low};
use super::windows::{self, WINDOW};
use crate::base::barrier::opaque;
use crate::base::error::{ErrorCode, Stop};
use crate::base::fill::{GROUP, append_many, copy_bytes};
use crate::base::trap::Trap;
use crate::memory::{LANE, Memory, Role, at, heap};
use crate::program::abi::{MAX_BYTES, header};
use crate::seam::{point, touch};
use std::cmp::Ordering;

/// A block is reused for a shorter string if it has at most four times the words that it needs, and this many more.
const SPARE_WORDS: u64 = 64;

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
    if words.len() > GROUP {
        out.reserve(8 * words.len());
        append_many(words, out);
    } else {
        for word in words {
            out.extend_from_slice(&word.to_le_bytes());
        }
    }
    out.truncate(end);
}

/// The words for so many bytes, which are fewer than 2^32.
#[inline(always)]
pub(super) fn words_of(length: u64) -> u64 {
    length.wrapping_add(7) / 8
}

/// The header of a string; 0 for the empty one.
#[inline(always)]
pub(super) fn header_of(memory: &Memory<impl Role>, reference: u64) -> Result<u64, Stop> {
    if reference == 0 {
        Ok(0)
    } else {
        memory.read(reference)
    }
}

/// The length in bytes.
#[inline(always)]
pub(crate) fn len(memory: &Memory<impl Role>, reference: u64) -> Result<u64, Stop> {
    header_of(memory, reference).map(low)
}

/// A string that is read eight bytes at a time.
#[derive(Clone, Copy)]
pub(super) struct WordReader {
    reference: u64,
    header: u64,
}

impl WordReader {
    #[inline(always)]
    pub(super) fn new(memory: &Memory<impl Role>, reference: u64) -> Result<WordReader, Stop> {
        let header = header_of(memory, reference)?;
        Ok(WordReader { reference, header })
    }

    /// The length in bytes.
    #[inline(always)]
    pub(super) fn len(self) -> u64 {
        low(self.header)
    }

    /// Whether its words follow its header in the lane's own memory.
    #[inline(always)]
    pub(super) fn is_lane_block(self) -> bool {
        self.reference & LANE != 0 && self.header & WINDOW == 0
    }

    /// The bytes from `8 * index` on, with zeros behind the last one.
    #[inline(always)]
    pub(super) fn word(self, memory: &Memory<impl Role>, index: u64) -> Result<u64, Stop> {
        if self.header & WINDOW == 0 {
            memory.read(at(self.reference, 1 + index))
        } else {
            windows::word(memory, self.reference, index)
        }
    }
}

/// The byte at an index that is in range.
#[inline]
pub(crate) fn byte(memory: &Memory<impl Role>, reference: u64, index: u64) -> Result<u64, Stop> {
    let (block, start) = windows::locate(memory, reference)?;
    let index = at(start, index);
    let word = memory.read(at(block, 1 + index / 8))?;
    Ok(word >> (8 * (index % 8)) & 0xff)
}

/// The byte at an index, or an error.
pub(crate) fn byte_at(memory: &Memory<impl Role>, reference: u64, index: u64) -> Result<u64, Stop> {
    if index >= len(memory, reference)? {
        return Err(Stop::error(ErrorCode::IndexOutOfRange));
    }
    byte(memory, reference, index)
}

/// Appends the bytes to `out`.
#[inline(always)]
pub(crate) fn read(
    memory: &mut Memory<impl Role>,
    reference: u64,
    out: &mut Vec<u8>,
) -> Result<(), Stop> {
    let length = len(memory, reference)?;
    read_known(memory, reference, length, out)
}

/// The same as [`read`] for a caller that has asked for the length.
#[inline(always)]
pub(crate) fn read_known(
    memory: &mut Memory<impl Role>,
    reference: u64,
    length: u64,
    out: &mut Vec<u8>,
) -> Result<(), Stop> {
    memory.charge(words_of(length))?;
    if length >= windows::SHORTEST_BYTES && memory.read(reference)? & WINDOW != 0 {
        return read_window(memory, reference, length, out);
    }
    if reference & LANE == 0 {
        return read_from_state(memory, reference, length, out);
    }
    append_words(
        memory.lane_block(at(reference, 1), words_of(length))?,
        length as usize,
        out,
    );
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
    if let Some(last) = places.last_mut() {
        *last = last_word(bytes);
    }
    match (places, bytes.first_chunk()) {
        ([_], _) => {}
        ([first, _], Some(chunk)) => *first = u64::from_le_bytes(*chunk),
        (places, _) => copy_bytes(bytemuck::cast_slice_mut(places), bytes),
    }
    Ok(reference)
}

/// [`new`] for 1 to 16 bytes, as a little-endian number.
#[inline(always)]
pub(crate) fn of_bits(
    memory: &mut Memory<impl Role>,
    bits: u128,
    length: u64,
) -> Result<u64, Stop> {
    let capacity = words_of(length);
    let (reference, words) = memory.take_arena(1 + capacity)?;
    let [first, places @ ..] = words else {
        return Err(Trap::Address.into());
    };
    *first = header(length, capacity);
    // In a block of one word, the second store replaces the first.
    *places.last_mut().ok_or(Trap::Address)? = (bits >> 64) as u64;
    places[0] = bits as u64;
    Ok(reference)
}

/// The last word of a block with these bytes, which are not none.
#[inline(always)]
pub(super) fn last_word(bytes: &[u8]) -> u64 {
    match bytes.last_chunk::<8>() {
        Some(last) => u64::from_le_bytes(*last) >> (8 * (bytes.len().wrapping_neg() % 8)),
        None => short_word(bytes),
    }
}

#[inline(never)]
fn read_window(
    memory: &Memory<impl Role>,
    window: u64,
    length: u64,
    out: &mut Vec<u8>,
) -> Result<(), Stop> {
    let (block, start) = windows::locate(memory, window)?;
    let words = memory.lane_block(at(block, 1 + start / 8), words_of(start % 8 + length))?;
    let (first, rest) = words.split_first().ok_or(Trap::Address)?;
    let head = &first.to_le_bytes()[start as usize % 8..];
    out.extend_from_slice(head);
    append_words(rest, length as usize - head.len(), out);
    Ok(())
}

#[inline(never)]
fn read_from_state(
    memory: &Memory<impl Role>,
    reference: u64,
    length: u64,
    out: &mut Vec<u8>,
) -> Result<(), Stop> {
    const RUN: usize = 64;
    let (end, words) = (out.len() + length as usize, words_of(length));
    if words <= GROUP as u64 {
        for word in 0..words {
            out.extend_from_slice(&memory.read(at(reference, 1 + word))?.to_le_bytes());
        }
    } else {
        let mut buffer = [0; RUN];
        for done in (0..words).step_by(RUN) {
            let run = &mut buffer[..RUN.min((words - done) as usize)];
            memory.read_words(at(reference, 1 + done), run)?;
            append_many(run, out);
        }
    }
    out.truncate(end);
    Ok(())
}

/// The words and the length in bytes of an ordinary block of the lane's own memory.
#[inline(always)]
#[cfg_attr(not(pasc_probe), expect(unused_mut, reason = "a fault can change it"))]
pub(super) fn lane_string<'m, R: Role>(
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
    let mut different = match words.last() {
        Some(last) => last ^ last_word(bytes),
        None => 0,
    };
    for (chunk, word) in bytes.as_chunks::<8>().0.iter().zip(words) {
        different |= opaque(u64::from_le_bytes(*chunk) ^ word);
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
    let first = header_of(memory, reference)?;
    let length = low(first);
    if length == 0 {
        return Ok(0);
    }
    if first & WINDOW != 0 {
        return windows::slice(memory, reference, 0, length);
    }
    let (copy, _) = memory.take_arena(1 + words_of(length))?;
    copy_block(memory, reference, copy, length, words_of(length))?;
    Ok(copy)
}

/// Writes header and words of a block of `capacity` words.
#[inline(always)]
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

/// Whether a block of the state with this capacity in words is reused for this many bytes.
#[inline(always)]
pub(super) fn fits(length: u64, capacity: u64) -> bool {
    (words_of(length)..=4 * words_of(length) + SPARE_WORDS).contains(&capacity)
}

/// Makes the word at `place` refer to the same bytes as `value`. In the state that is the
/// place's own block, in place unless it is too small or far too large.
pub(crate) fn assign(memory: &mut Memory<impl Role>, place: u64, value: u64) -> Result<(), Stop> {
    if place & LANE != 0 {
        let own = own(memory, value)?;
        return memory.write(place, own);
    }
    let old = memory.read(place)?;
    if old == value && old != 0 {
        return Ok(()); // assigned to itself
    }
    memory.work.local.recent.forget_copy(old);
    let old_header = header_of(memory, old)?;
    let new_header = header_of(memory, value)?;
    if (old_header | new_header) & WINDOW != 0 {
        return windows::assign(memory, place, value);
    }
    let length = low(new_header);
    let capacity = high(old_header);
    if old != 0 && fits(length, capacity) {
        return copy_block(memory, value, old, length, capacity);
    }
    free(memory, place)?;
    if length == 0 {
        return Ok(());
    }
    let (block, size) = heap::alloc(memory, place, 1 + words_of(length))?;
    memory.write(place, block)?;
    copy_block(memory, value, block, length, size - 1)
}

/// Frees the block that the word at `place` refers to; the place is empty then.
pub(crate) fn free(memory: &mut Memory<impl Role>, place: u64) -> Result<(), Stop> {
    let old = memory.read(place)?;
    if old != 0 {
        memory.work.local.recent.forget_copy(old);
        let first = memory.read(old)?;
        if first & WINDOW != 0 && old & LANE == 0 {
            windows::unlink(memory, old)?;
        }
        heap::free(memory, old, 1 + high(first & !WINDOW))?;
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
    let left = WordReader::new(memory, left)?;
    let right = WordReader::new(memory, right)?;
    // There are zeros behind the last byte, so a prefix is never greater, and the lengths decide a tie.
    for index in 0..words_of(left.len().min(right.len())) {
        memory.charge(1)?;
        let (a, b) = (left.word(memory, index)?, right.word(memory, index)?);
        if a != b {
            return Ok(a.swap_bytes().cmp(&b.swap_bytes()));
        }
    }
    Ok(left.len().cmp(&right.len()))
}

/// Whether two strings are equal.
#[inline(never)]
pub(crate) fn equal(memory: &mut Memory<impl Role>, left: u64, right: u64) -> Result<bool, Stop> {
    equal_inline(memory, left, right)
}

/// [`equal`] without a call.
#[inline(always)]
pub(crate) fn equal_inline(
    memory: &mut Memory<impl Role>,
    left: u64,
    right: u64,
) -> Result<bool, Stop> {
    let left = WordReader::new(memory, left)?;
    let right = WordReader::new(memory, right)?;
    if left.len() != right.len() {
        return Ok(false);
    }
    memory.charge(words_of(left.len()))?;
    for index in 0..words_of(left.len()) {
        if left.word(memory, index)? != right.word(memory, index)? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// A block in the arena with the bytes from one index on, without the other; both are in range.
pub(crate) fn slice(
    memory: &mut Memory<impl Role>,
    reference: u64,
    from: u64,
    to: u64,
) -> Result<u64, Stop> {
    if to == from {
        return Ok(0);
    }
    let (block, start) = windows::locate(memory, reference)?;
    let (from, to) = (start + from, start + to);
    let (source, count) = (at(block, 1 + from / 8), to.div_ceil(8) - from / 8);
    memory.charge(count)?;
    if source & LANE != 0 {
        return joined(memory, [(source, from % 8, to - from)]);
    }
    let (slice, _) = memory.take_arena(1 + count)?;
    memory.copy_words(source, at(slice, 1), count)?;
    let (_, block) = split_lane(memory, slice)?;
    let block = block
        .get_mut(..=count as usize)
        .and_then(<[u64]>::split_first_mut);
    let (first, places) = block.ok_or(Trap::Address)?;
    *first = header(to - from, count);
    // The words came as they are, so the bytes still have to move to their place.
    let shift = 8 * (from % 8) as u32;
    if shift != 0 {
        let mut next = 0;
        for word in places.iter_mut().rev() {
            (*word, next) = (*word >> shift | next, *word << (64 - shift));
        }
    }
    // Zeros behind the last byte. The last word may have none of the bytes.
    if let Some(last) = places.get_mut(((to - from) / 8) as usize) {
        *last &= (1 << (8 * ((to - from) % 8))) - 1;
    }
    Ok(slice)
}

/// A block in the arena with pieces of the lane's memory, which are not all empty. A piece is the address of a word, the
/// bytes to skip there, and its length.
#[inline(always)]
fn joined<const N: usize>(
    memory: &mut Memory<impl Role>,
    pieces: [(u64, u64, u64); N],
) -> Result<u64, Stop> {
    let length: u64 = pieces.iter().map(|piece| piece.2).sum();
    let (joined, _) = memory.take_arena(1 + words_of(length))?;
    let (before, block) = split_lane(memory, joined)?;
    let Some([first, places @ ..]) = block.get_mut(..=words_of(length) as usize) else {
        return Err(Trap::Address.into());
    };
    *first = header(length, words_of(length));
    if let Some(last) = places.last_mut() {
        *last = 0;
    }
    let before: &[u8] = bytemuck::cast_slice(before);
    let mut places: &mut [u8] = bytemuck::cast_slice_mut(places);
    for (word, skipped, length) in pieces {
        let start = ((word ^ LANE) as usize)
            .wrapping_mul(8)
            .wrapping_add(skipped as usize);
        let bytes = before
            .get(start..start.wrapping_add(length as usize))
            .ok_or(Trap::Address)?;
        touch(bytes);
        let (here, rest) = places
            .split_at_mut_checked(bytes.len())
            .ok_or(Trap::Address)?;
        copy_bytes(here, bytes);
        places = rest;
    }
    Ok(joined)
}

/// A block in the arena with the bytes of both.
pub(crate) fn concat(memory: &mut Memory<impl Role>, left: u64, right: u64) -> Result<u64, Stop> {
    let (left_length, right_length) = (len(memory, left)?, len(memory, right)?);
    let length = left_length + right_length;
    if length > MAX_BYTES {
        return Err(Stop::error(ErrorCode::ArenaFull));
    }
    if left_length == 0 {
        return own(memory, right);
    }
    if right_length == 0 {
        return own(memory, left);
    }
    let (left, right) = (own(memory, left)?, own(memory, right)?);
    if left_length >= windows::SHORTEST_BYTES && memory.read(left)? & WINDOW != 0 {
        return windows::extend(memory, left, right);
    }
    memory.charge(words_of(left_length) + words_of(right_length))?;
    let (right, right_start) = windows::locate(memory, right)?;
    joined(
        memory,
        [
            (at(left, 1), 0, left_length),
            (at(right, 1), right_start, right_length),
        ],
    )
}

/// A block in the arena with a string between two short pieces.
pub(crate) fn enclosed(
    memory: &mut Memory<impl Role>,
    head: &[u8],
    inner: u64,
    tail: &[u8],
) -> Result<u64, Stop> {
    let size = len(memory, inner)?;
    let length = size + (head.len() + tail.len()) as u64;
    if length > MAX_BYTES {
        return Err(Stop::error(ErrorCode::ArenaFull));
    }
    memory.charge(words_of(length))?;
    let (made, _) = memory.take_arena(1 + words_of(length))?;
    // A window or a string of the state passes through the arena, where it is needed only until the end of this function.
    let top = memory.work.local.top;
    let inner = windows::flatten(memory, inner)?;
    let inner = if inner & LANE == 0 {
        copy_to_arena(memory, inner)?
    } else {
        inner
    };
    let source = if size == 0 { made } else { at(inner, 1) };
    let (source, places) =
        memory.lane_words_mut(source, words_of(size), made, 1 + words_of(length))?;
    let [first, .., last] = places else {
        return Err(Trap::Address.into());
    };
    (*first, *last) = (header(length, words_of(length)), 0);
    let data = bytemuck::cast_slice(source)
        .get(..size as usize)
        .ok_or(Trap::Address)?;
    let mut places: &mut [u8] = bytemuck::cast_slice_mut(&mut places[1..]);
    for piece in [head, data, tail] {
        let (here, rest) = places
            .split_at_mut_checked(piece.len())
            .ok_or(Trap::Address)?;
        copy_bytes(here, piece);
        places = rest;
    }
    memory.work.local.drop_from(top);
    Ok(made)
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

/// Makes the string in the place end with the bytes of `value`.
pub(crate) fn append(memory: &mut Memory<impl Role>, place: u64, value: u64) -> Result<(), Stop> {
    if place & LANE != 0 {
        return growing::append(memory, place, value);
    }
    let old = memory.read(place)?;
    let first = header_of(memory, old)?;
    if old == 0 || first & WINDOW != 0 {
        let joined = concat(memory, old, value)?;
        return assign(memory, place, joined);
    }
    let (length, capacity) = (low(first), high(first));
    let total = length + len(memory, value)?;
    if total > MAX_BYTES {
        return Err(Stop::error(ErrorCode::StateFull));
    }
    // The bytes of the last word come along, so that what is written are whole words.
    let rest = slice(memory, old, length - length % 8, length)?;
    let added = concat(memory, rest, value)?;
    let added = windows::flatten(memory, added)?;
    let (mut block, mut room) = (old, capacity);
    if words_of(total) > capacity {
        // Twice the room, so that a byte moves twice at most on average, however long the string gets.
        let least = words_of(total).max(2 * capacity);
        let (larger, size) = heap::alloc(memory, place, 1 + least)?;
        memory.charge(length / 8)?;
        memory.copy_words(at(old, 1), at(larger, 1), length / 8)?;
        memory.work.local.recent.forget_copy(old);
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
        return Err(Stop::error(ErrorCode::IndexOutOfRange));
    }
    if count == 0 {
        return Ok(());
    }
    let rest = slice(memory, old, count, length)?;
    assign(memory, place, rest)
}
