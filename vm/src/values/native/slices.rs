//! Native functions that take a part of a string. Each has a form that copies the part, and one that shares a long part.

use super::{Words, read};
use crate::base::error::{ErrorCode, Stop};
use crate::memory::{LANE, Memory, Role};
use crate::values::{bytes, windows};

#[inline(always)]
fn check_range(memory: &Memory<impl Role>, [string, from, to]: Words) -> Result<(), Stop> {
    if from > to || to > bytes::len(memory, string)? {
        return Err(Stop::error(ErrorCode::IndexOutOfRange));
    }
    Ok(())
}

/// Whether a byte of UTF-8 belongs to the same character as the byte before it.
#[inline(always)]
pub(super) fn continues(byte: u64) -> bool {
    byte & 0xc0 == 0x80
}

#[inline(always)]
fn check_characters(memory: &Memory<impl Role>, [text, from, to]: Words) -> Result<(), Stop> {
    let length = bytes::len(memory, text)?;
    for end in [from, to] {
        if end < length && continues(bytes::byte(memory, text, end)?) {
            return Err(Stop::error(ErrorCode::NotText));
        }
    }
    Ok(())
}

pub(super) fn slice_bytes<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<u64, Stop> {
    check_range(memory, words)?;
    let [string, from, to] = words;
    bytes::slice(memory, string, from, to)
}

pub(super) fn slice_text<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<u64, Stop> {
    let part = slice_bytes(memory, words)?;
    check_characters(memory, words)?;
    Ok(part)
}

pub(super) fn share_bytes<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<u64, Stop> {
    check_range(memory, words)?;
    let [string, from, to] = words;
    windows::slice(memory, string, from, to)
}

pub(super) fn share_text<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<u64, Stop> {
    let part = share_bytes(memory, words)?;
    check_characters(memory, words)?;
    Ok(part)
}

pub(super) fn share_as_bytes<R: Role>(
    memory: &mut Memory<'_, R>,
    [string, ..]: Words,
) -> Result<u64, Stop> {
    match bytes::len(memory, string)? {
        length @ windows::SHORTEST_BYTES.. if string & LANE == 0 => {
            windows::slice(memory, string, 0, length)
        }
        _ => bytes::own(memory, string),
    }
}

pub(super) fn trim<R: Role>(memory: &mut Memory<'_, R>, [text, ..]: Words) -> Result<u64, Stop> {
    let whole = read(memory, text)?;
    let text = str::from_utf8(&whole).or(Err(ErrorCode::NotText))?;
    bytes::new(memory, text.trim().as_bytes())
}

pub(super) fn share_trimmed<R: Role>(
    memory: &mut Memory<'_, R>,
    [text, ..]: Words,
) -> Result<u64, Stop> {
    let mut from = 0;
    let mut to = bytes::len(memory, text)?;
    while let Some(width) = space_at(memory, text, from, to)? {
        from += width;
    }
    while to > from {
        let mut start = to - 1;
        while start > from && to - start < 4 && continues(bytes::byte(memory, text, start)?) {
            start -= 1;
        }
        if space_at(memory, text, start, to)?.is_none() {
            break;
        }
        to = start;
    }
    windows::slice(memory, text, from, to)
}

/// The length in bytes of the first character of `text[from..to]`, if it is white space.
#[inline]
fn space_at(
    memory: &mut Memory<impl Role>,
    text: u64,
    from: u64,
    to: u64,
) -> Result<Option<u64>, Stop> {
    if from >= to {
        return Ok(None);
    }
    memory.charge(1)?;
    let first = bytes::byte(memory, text, from)? as u8;
    if first.is_ascii() {
        return Ok(char::from(first).is_whitespace().then_some(1));
    }
    let width = u64::from(first.leading_ones()).min(4).min(to - from);
    let mut buffer = [0; 4];
    let encoded = &mut buffer[..width as usize];
    for (byte, index) in encoded.iter_mut().zip(from..) {
        *byte = bytes::byte(memory, text, index)? as u8;
    }
    let character = str::from_utf8(encoded).or(Err(ErrorCode::NotText))?;
    Ok(character.trim().is_empty().then_some(width))
}
