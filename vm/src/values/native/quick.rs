//! Native functions on short strings of the lane's own memory, without a call. Each has the effect and the cost of the general
//! function, or gives up without any effect.

use super::counted::LONGEST_HEADER;
use super::slices::continues;
use super::string::{FIRST_STARTS, NOWHERE, byte_in, other_case};
use crate::base::barrier::opaque;
use crate::memory::{LANE, Memory, Role};
use crate::program::abi::header;
use crate::values::short::{self, words_of};

/// A counted string with fewer than 100 bytes.
struct Counted {
    marker: u8,
    /// The index and the length of its data.
    from: u64,
    length: u8,
    /// The cost of reading its header.
    steps: u8,
}

#[inline(always)]
fn locate(memory: &Memory<impl Role>, input: u64, at: u64) -> Option<Counted> {
    let (words, end) = short::string(memory, input)?;
    let rest = bytemuck::cast_slice::<u64, u8>(words).get(at as usize..)?;
    let (from, length) = match *rest.first_chunk()? {
        [_, ones @ b'0'..=b'9', b'\r', b'\n', _] => (at + 4, ones - b'0'),
        [_, tens @ b'0'..=b'9', ones @ b'0'..=b'9', b'\r', b'\n'] => {
            (at + 5, 10 * (tens - b'0') + (ones - b'0'))
        }
        _ => return None,
    };
    let steps = (words_of(end.min(at + LONGEST_HEADER)) - at / 8) as u8;
    (from + u64::from(length) + 2 <= end).then_some(Counted {
        marker: rest[0],
        from,
        length,
        steps,
    })
}

#[inline(always)]
pub(crate) fn counted_end(
    memory: &mut Memory<impl Role>,
    input: u64,
    at: u64,
    marker: u64,
) -> Option<u64> {
    let found = locate(memory, input, at).filter(|found| u64::from(found.marker) == marker)?;
    memory.work.fuel.pay(found.steps.into())?;
    Some(found.from + u64::from(found.length) + 2)
}

#[inline(always)]
pub(crate) fn counted_at(memory: &mut Memory<impl Role>, input: u64, at: u64) -> Option<u64> {
    let found = locate(memory, input, at)?;
    cut(memory, input, found.from, found.length, found.steps)
}

#[inline(always)]
pub(crate) fn slice_bytes(
    memory: &mut Memory<impl Role>,
    string: u64,
    from: u64,
    to: u64,
) -> Option<u64> {
    if to > short::string(memory, string)?.1 {
        return None;
    }
    cut(
        memory,
        string,
        from,
        to.checked_sub(from)?.try_into().ok()?,
        0,
    )
}

#[inline(always)]
pub(crate) fn slice_text(
    memory: &mut Memory<impl Role>,
    text: u64,
    from: u64,
    to: u64,
) -> Option<u64> {
    let bytes: &[u8] = bytemuck::cast_slice(short::string(memory, text)?.0);
    for end in [from, to] {
        if bytes
            .get(end as usize)
            .is_some_and(|byte| continues((*byte).into()))
        {
            return None;
        }
    }
    slice_bytes(memory, text, from, to)
}

/// Reads a range that is exactly one word of the string.
#[inline(always)]
pub(crate) fn whole_word(
    memory: &Memory<impl Role>,
    string: u64,
    from: u64,
    to: u64,
) -> Option<u64> {
    let (words, length) = short::string(memory, string)?;
    let word = *words.get((from / 8) as usize)?;
    (from.is_multiple_of(8) && to == from + 8 && to <= length).then_some(word)
}

#[inline(always)]
pub(crate) fn decimal_operand(
    memory: &mut Memory<impl Role>,
    [whole, fraction, precision]: [u64; 3],
) -> Option<u64> {
    let (older, new) = memory.quick_take(4, 0)?;
    *new.first_chunk_mut()? = [header(24, 3), whole, fraction, precision];
    Some(LANE | older.len() as u64)
}

/// Pays `steps`, and copies a range that the string has.
#[inline(always)]
fn cut(
    memory: &mut Memory<impl Role>,
    string: u64,
    from: u64,
    length: u8,
    steps: u8,
) -> Option<u64> {
    let words = usize::from(length.checked_sub(1)?) / 8 + 1;
    let read = words_of(from % 8 + u64::from(length)) as u32;
    let start = memory
        .quick_take(1 + words as u32, u32::from(steps) + read)?
        .0
        .len();
    // The new block lies behind the string, so whole words can be read. Only a fault makes an index fail from here on.
    let all = memory.work.local.words_mut();
    let source = (8 * ((string ^ LANE) + 1) + from) as usize;
    *all.get_mut(start)? = header(length.into(), words as u64);
    let mut index = 0;
    while index < words {
        let at = source + 8 * index;
        let bytes = bytemuck::cast_slice::<u64, u8>(all).get(at..at + 8)?;
        *all.get_mut(start + 1 + index)? = u64::from_le_bytes(*bytes.first_chunk()?);
        index = opaque(index as u64 + 1) as usize;
    }
    *all.get_mut(start + words)? &= u64::MAX >> (8 * (length.wrapping_neg() % 8));
    Some(LANE | start as u64)
}

/// Finds one byte, if the first stretch of the search decides.
#[inline(always)]
pub(crate) fn find(
    memory: &mut Memory<impl Role>,
    whole: u64,
    part: u64,
    start: u64,
) -> Option<u64> {
    // Zero would also be found behind the last byte.
    let (&[byte @ 1..=255], 1) = short::string(memory, part)? else {
        return None;
    };
    let (words, length) = short::string(memory, whole)?;
    if start >= length {
        return None;
    }
    let end = length.min(start + FIRST_STARTS as u64);
    let mut found = NOWHERE;
    let mut index = start / 8;
    let mut wanted = u64::MAX << (8 * (start % 8));
    while index < words_of(end) {
        if let Some(place) = byte_in(words.get(index as usize)? & wanted, byte as u8) {
            found = 8 * index + place as u64;
            break;
        }
        index = opaque(index + 1);
        wanted = u64::MAX;
    }
    if found >= end && end < length {
        return None;
    }
    memory
        .work
        .fuel
        .pay(1 + (end - start) / 8 + words_of(end) - start / 8)?;
    Some(found)
}

/// Converts up to eight bytes.
#[inline(always)]
pub(crate) fn to_upper(memory: &mut Memory<impl Role>, string: u64) -> Option<u64> {
    let (&[word], length) = short::string(memory, string)? else {
        return None;
    };
    let words = [header(length, 1), other_case::<b'a'>(word)];
    let (older, new) = memory.quick_take(2, 1)?;
    let copy = LANE | older.len() as u64;
    *new.first_chunk_mut()? = words;
    memory.tally(words[0]);
    memory.tally(words[1]);
    Some(copy)
}
