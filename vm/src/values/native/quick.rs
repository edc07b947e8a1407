//! Native functions on short strings of the lane's own memory, without a call. Each has the effect and the cost of the general
//! function, or gives up without any effect.

use super::counted::LONGEST_HEADER;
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

/// Finds one byte, from the start.
#[inline(always)]
pub(crate) fn find(
    memory: &mut Memory<impl Role>,
    whole: u64,
    part: u64,
    start: u64,
) -> Option<u64> {
    // Zero would also be found behind the last byte.
    let (0, (&[byte @ 1..=255], 1)) = (start, short::string(memory, part)?) else {
        return None;
    };
    let (words, length) = short::string(memory, whole)?;
    if length > FIRST_STARTS as u64 {
        return None;
    }
    let mut found = NOWHERE;
    for (index, word) in words.iter().enumerate() {
        if let Some(place) = byte_in(opaque(*word), byte as u8) {
            found = (8 * index + place) as u64;
            break;
        }
    }
    memory.work.fuel.pay(1 + length / 8 + words_of(length))?;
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
