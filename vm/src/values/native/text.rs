//! Native functions that know about characters, words and digits. Each pays only for the part of a text that it looks at.

use super::slices::continues;
use super::string::NOWHERE;
use super::{ByteRange, Words, read};
use crate::base::error::Stop;
use crate::memory::{Memory, Role};
use crate::values::bytes;
use smallvec::SmallVec;

const MAX_CHAR_BYTES: u64 = 4;
/// A search pays for this many bytes at once.
const STRETCH_BYTES: u64 = 32;

pub(super) fn char_count<R: Role>(
    memory: &mut Memory<'_, R>,
    [text, ..]: Words,
) -> Result<u64, Stop> {
    let text = ByteRange::whole(memory, text)?;
    let starts = text
        .bytes(memory)?
        .iter()
        .filter(|byte| !continues((**byte).into()));
    Ok(starts.count() as u64)
}

pub(super) fn skip_chars<R: Role>(
    memory: &mut Memory<'_, R>,
    [text, from, count]: Words,
) -> Result<u64, Stop> {
    let length = bytes::len(memory, text)?;
    let from = from.min(length);
    let count = count.cast_signed().max(0).cast_unsigned().min(length);
    let end = length.min(from + MAX_CHAR_BYTES * count + 1);
    let range = ByteRange::new(memory, text, from..end)?;
    let all = range.bytes(memory)?.iter().zip(from..);
    let mut starts = all.filter(|(byte, _)| !continues((**byte).into()));
    Ok(starts
        .nth(count as usize)
        .map_or(length, |(_, index)| index))
}

pub(super) fn next_word<R: Role>(
    memory: &mut Memory<'_, R>,
    [text, from, _]: Words,
) -> Result<u64, Stop> {
    let length = bytes::len(memory, text)?;
    let mut start = None;
    for first in (from..length).step_by(STRETCH_BYTES as usize) {
        let range = ByteRange::new(memory, text, first..length.min(first + STRETCH_BYTES))?;
        for (byte, index) in range.bytes(memory)?.iter().zip(first..) {
            match (start, matches!(byte, b' ' | b'\t' | b'\n')) {
                (None, false) => start = Some(index),
                (Some(start), true) => return Ok(start << 32 | index),
                _ => {}
            }
        }
    }
    Ok(start.map_or(NOWHERE, |start| start << 32 | length))
}

pub(super) fn group_digits<R: Role>(
    memory: &mut Memory<'_, R>,
    [number, ..]: Words,
) -> Result<u64, Stop> {
    let number = read(memory, number)?;
    memory.charge(number.len() as u64)?;
    let (sign, rest) = number.split_at(usize::from(number.starts_with(b"-")));
    let (digits, rest) =
        rest.split_at(rest.iter().take_while(|byte| byte.is_ascii_digit()).count());
    let mut grouped = SmallVec::<u8, 64>::from(sign);
    for (index, group) in digits.rchunks(3).rev().enumerate() {
        if index > 0 {
            grouped.push(b',');
        }
        grouped.extend(group);
    }
    grouped.extend(rest);
    bytes::new(memory, &grouped)
}
