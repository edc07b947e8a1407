//! Native functions on texts and bytes.

use super::{ByteRange, Words, read};
use crate::base::error::{ErrorCode, Stop};
use crate::base::fill::copy_bytes;
use crate::memory::{Memory, Role, at};
use crate::program::abi::{MAX_ADDRESS_BYTES, MAX_BYTES, header};
use crate::values::{bytes, windows};
use std::ops::Range;

pub(super) fn starts_with<R: Role>(
    memory: &mut Memory<'_, R>,
    [a, b, start]: Words,
) -> Result<u64, Stop> {
    let length = bytes::len(memory, a)?;
    let part = ByteRange::whole(memory, b)?;
    let end = start.saturating_add(bytes::len(memory, b)?);
    if end > length {
        return Ok(0);
    }
    let found = ByteRange::new(memory, a, start..end)?;
    Ok(u64::from(found.bytes(memory)? == part.bytes(memory)?))
}

pub(super) fn has_prefix<R: Role>(
    memory: &mut Memory<'_, R>,
    [a, b, _]: Words,
) -> Result<u64, Stop> {
    starts_with(memory, [a, b, 0])
}

pub(super) fn ends_with<R: Role>(
    memory: &mut Memory<'_, R>,
    [a, b, _]: Words,
) -> Result<u64, Stop> {
    let start = bytes::len(memory, a)?.checked_sub(bytes::len(memory, b)?);
    start.map_or(Ok(0), |start| starts_with(memory, [a, b, start]))
}

/// The first index at which `part`, which is not empty, stands in `whole`.
fn first(whole: &[u8], part: &[u8]) -> Option<usize> {
    let (byte, rest) = part.split_first()?;
    if rest.is_empty() {
        return first_byte(whole, *byte);
    }
    let last = whole.len().checked_sub(part.len())?;
    let starts = whole.get(..=last)?.iter().enumerate();
    let mut starts = starts.filter(|(_, start)| *start == byte);
    let found = starts.find(|(index, _)| {
        let follows = whole.get(index + 1..index + part.len());
        follows == Some(rest)
    });
    found.map(|(index, _)| index)
}

/// The same for one byte. It looks at eight at a time.
#[inline(always)]
fn first_byte(whole: &[u8], byte: u8) -> Option<usize> {
    let (words, rest) = whole.as_chunks::<8>();
    for (index, word) in words.iter().enumerate() {
        if let Some(place) = byte_in(u64::from_le_bytes(*word), byte) {
            return Some(8 * index + place);
        }
    }
    Some(8 * words.len() + rest.iter().position(|it| *it == byte)?)
}

const fn each(byte: u8) -> u64 {
    u64::from_ne_bytes([byte; 8])
}

/// The first place of a byte among the eight of a word.
#[inline(always)]
pub(super) fn byte_in(word: u64, byte: u8) -> Option<usize> {
    let word = word ^ each(byte);
    let zeros = word.wrapping_sub(each(1)) & !word & each(0x80);
    (zeros != 0).then_some(zeros.trailing_zeros() as usize / 8)
}

/// Eight bytes, with the 26 letters from `FIRST` on in the other case.
#[inline(always)]
pub(super) fn other_case<const FIRST: u8>(word: u64) -> u64 {
    let at_least = |byte: u8| (word & each(0x7f)) + each(0x80 - byte);
    let letters = at_least(FIRST) & !at_least(FIRST + 26) & !word & each(0x80);
    word ^ letters >> 2
}

/// The index -1, which stands for none.
pub(super) const NOWHERE: u64 = u64::MAX;

/// The least and the greatest number of places that a search pays for at once.
pub(super) const FIRST_STARTS: usize = 64;
const MAX_STARTS: usize = 4096;

/// The ranges in which a part of `part` bytes is looked for one after the other, from `start` on: a
/// search that soon finds it costs little, however much there is to search.
fn stretches(start: usize, length: usize, part: usize) -> impl Iterator<Item = Range<usize>> {
    let (mut from, mut most) = (start, FIRST_STARTS.max(part));
    std::iter::from_fn(move || {
        let starts = (length + 1).checked_sub(part)?.checked_sub(from)?.min(most);
        let stretch = from..from + starts + part - 1;
        from += starts;
        most = (2 * most).min(MAX_STARTS.max(part));
        (starts > 0).then_some(stretch)
    })
}

/// Pays for a search: the worst case compares all of the part at each place.
fn charge_search<R: Role>(
    memory: &mut Memory<'_, R>,
    stretch: &Range<usize>,
    part: usize,
) -> Result<(), Stop> {
    let starts = (stretch.len() + 1).saturating_sub(part);
    memory.charge((starts as u64).saturating_mul(part as u64) / 8)
}

pub(super) fn find<R: Role>(memory: &mut Memory<'_, R>, [a, b, start]: Words) -> Result<u64, Stop> {
    let length = bytes::len(memory, a)?;
    let part = ByteRange::whole(memory, b)?;
    let part_length = bytes::len(memory, b)? as usize;
    if start > length {
        return Ok(NOWHERE);
    }
    if part_length == 0 {
        return Ok(start);
    }
    for stretch in stretches(start as usize, length as usize, part_length) {
        charge_search(memory, &stretch, part_length)?;
        let from = stretch.start as u64;
        let range = ByteRange::new(memory, a, from..stretch.end as u64)?;
        if let Some(index) = first(range.bytes(memory)?, part.bytes(memory)?) {
            return Ok(from + index as u64);
        }
    }
    Ok(NOWHERE)
}

pub(super) fn find_last<R: Role>(
    memory: &mut Memory<'_, R>,
    [a, b, _]: Words,
) -> Result<u64, Stop> {
    let length = bytes::len(memory, a)?;
    let part_length = bytes::len(memory, b)?;
    if part_length == 0 {
        return Ok(length);
    }
    charge_search(memory, &(0..length as usize), part_length as usize)?;
    let (whole, part) = (ByteRange::whole(memory, a)?, ByteRange::whole(memory, b)?);
    let index = last(whole.bytes(memory)?, part.bytes(memory)?);
    Ok(index.map_or(NOWHERE, |index| index as u64))
}

/// Like [`find_last`], but pays only for the end of the string that it searches.
pub(super) fn find_from_end<R: Role>(
    memory: &mut Memory<'_, R>,
    [a, b, _]: Words,
) -> Result<u64, Stop> {
    let length = bytes::len(memory, a)?;
    let part = ByteRange::whole(memory, b)?;
    if part.length == 0 {
        return Ok(length);
    }
    for stretch in stretches(0, length as usize, part.length) {
        charge_search(memory, &stretch, part.length)?;
        let from = length - stretch.end as u64;
        let range = ByteRange::new(memory, a, from..length - stretch.start as u64)?;
        if let Some(index) = last(range.bytes(memory)?, part.bytes(memory)?) {
            return Ok(from + index as u64);
        }
    }
    Ok(NOWHERE)
}

/// The last index at which `part`, which is not empty, stands in `whole`.
fn last(whole: &[u8], part: &[u8]) -> Option<usize> {
    whole
        .windows(part.len().max(1))
        .rposition(|start| start == part)
}

/// The first index from `start` on at which `part` stands in `whole`.
fn found<R: Role>(
    memory: &mut Memory<'_, R>,
    whole: &[u8],
    part: &[u8],
    start: usize,
) -> Result<Option<usize>, Stop> {
    for stretch in stretches(start, whole.len(), part.len()) {
        charge_search(memory, &stretch, part.len())?;
        let bytes = whole.get(stretch.clone()).unwrap_or(&[]);
        if let Some(index) = first(bytes, part) {
            return Ok(Some(stretch.start + index));
        }
    }
    Ok(None)
}

pub(super) fn replace<R: Role>(
    memory: &mut Memory<'_, R>,
    [whole, part, by]: Words,
) -> Result<u64, Stop> {
    let (whole, part, by) = (read(memory, whole)?, read(memory, part)?, read(memory, by)?);
    if part.is_empty() {
        return bytes::new(memory, &whole);
    }
    let mut made = Vec::new();
    let mut done = 0;
    while let Some(index) = found(memory, &whole, &part, done)? {
        made.extend_from_slice(&whole[done..index]);
        made.extend_from_slice(&by);
        memory.charge(1 + (by.len() as u64) / 8)?;
        done = index + part.len();
    }
    made.extend_from_slice(&whole[done..]);
    bytes::new(memory, &made)
}

pub(super) fn repeat<R: Role>(
    memory: &mut Memory<'_, R>,
    [a, times, _]: Words,
) -> Result<u64, Stop> {
    if times.cast_signed() <= 0 || bytes::len(memory, a)? == 0 {
        return Ok(0);
    }
    let piece = windows::flatten(memory, a)?;
    let piece = bytes::own(memory, piece)?;
    let size = bytes::len(memory, piece)?;
    let length = size.saturating_mul(times);
    let words = length.div_ceil(8);
    if length > MAX_BYTES {
        return Err(Stop::error(ErrorCode::ArenaFull));
    }
    let made = memory.alloc_arena(1 + words)?;
    memory.charge(words)?;
    memory.write(made, header(length, words))?;
    let (source, places) =
        memory.lane_words_mut(at(piece, 1), size.div_ceil(8), at(made, 1), words)?;
    let source: &[u8] = bytemuck::cast_slice(source);
    let places: &mut [u8] = bytemuck::cast_slice_mut(places);
    let mut filled = size as usize;
    copy_bytes(&mut places[..filled], &source[..filled]);
    while filled < length as usize {
        let (done, rest) = places.split_at_mut(filled);
        let count = filled.min(length as usize - filled);
        copy_bytes(&mut rest[..count], &done[..count]);
        filled += count;
    }
    Ok(made)
}

pub(super) fn to_upper<R: Role>(memory: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    Ok(with_case::<b'a'>(memory, a)?.0)
}

pub(super) fn to_lower<R: Role>(memory: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    Ok(with_case::<b'A'>(memory, a)?.0)
}

/// A copy in which the 26 letters from `FIRST` on have the other case, and whether it is all ASCII. It changes eight bytes at a time.
#[inline(always)]
pub(super) fn with_case<const FIRST: u8>(
    memory: &mut Memory<impl Role>,
    string: u64,
) -> Result<(u64, bool), Stop> {
    let string = bytes::WordReader::new(memory, string)?;
    let length = string.len();
    if length == 0 {
        return Ok((0, true));
    }
    let words = length.div_ceil(8);
    memory.charge(words)?;
    let (copy, _) = memory.take_arena(1 + words)?;
    memory.write(copy, header(length, words))?;
    let mut bits = 0;
    for index in 0..words {
        let word = string.word(memory, index)?;
        bits |= word;
        memory.write(at(copy, 1 + index), other_case::<FIRST>(word))?;
    }
    Ok((copy, bits.to_le_bytes().is_ascii()))
}

pub(super) fn is_text<R: Role>(memory: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    let part = ByteRange::whole(memory, a)?;
    let bytes = part.bytes(memory)?;
    Ok(u64::from(bytes.is_ascii() || str::from_utf8(bytes).is_ok()))
}

pub(super) fn to_text<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<u64, Stop> {
    match is_text(memory, words)? {
        0 => Err(Stop::error(ErrorCode::NotText)),
        _ => bytes::own(memory, words[0]),
    }
}

pub(super) fn to_bytes<R: Role>(memory: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    bytes::own(memory, a)
}

pub(super) fn to_hex<R: Role>(memory: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    let bytes = read(memory, a)?;
    let digit = |half: u8| b"0123456789abcdef"[usize::from(half)];
    let digits: Vec<u8> = bytes
        .iter()
        .flat_map(|byte| [digit(byte >> 4), digit(byte & 15)])
        .collect();
    bytes::new(memory, &digits)
}

/// The bytes that hexadecimal digits stand for.
fn unhexed(digits: &[u8]) -> Option<Vec<u8>> {
    let digit = |byte: u8| (byte as char).to_digit(16).map(|digit| digit as u8);
    let pairs = digits.chunks(2);
    pairs
        .map(|pair| Some(digit(pair[0])? << 4 | digit(*pair.get(1)?)?))
        .collect()
}

pub(super) fn is_hex<R: Role>(memory: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    let digits = read(memory, a)?;
    Ok(u64::from(unhexed(&digits).is_some()))
}

pub(super) fn from_hex<R: Role>(memory: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    let digits = read(memory, a)?;
    bytes::new(memory, &unhexed(&digits).unwrap_or_default())
}

pub(super) fn is_address<R: Role>(memory: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    let length = bytes::len(memory, a)?;
    Ok(u64::from((1..=MAX_ADDRESS_BYTES as u64).contains(&length)))
}

pub(super) fn to_address<R: Role>(memory: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    let bytes = read(memory, a)?;
    if !(1..=MAX_ADDRESS_BYTES).contains(&bytes.len()) {
        return Err(Stop::error(ErrorCode::BadAddress));
    }
    bytes::new(memory, &bytes)
}
