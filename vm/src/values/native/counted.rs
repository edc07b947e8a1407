//! Strings that follow their length, as in `$5\r\nhello\r\n`: a marker, the length in decimal digits, and the data, each line ending
//! with CRLF.

use super::number::{MAX_INT_DIGITS, digits_of};
use super::{ByteRange, Words};
use crate::base::error::{ErrorCode, Stop};
use crate::memory::{Memory, Role};
use crate::values::bytes;

/// A marker, nine digits and CRLF.
pub(super) const LONGEST_HEADER: u64 = 12;
const CRLF: &[u8; 2] = b"\r\n";

/// The marker of the string at an index, and where its data begins and ends. `None` if its header is invalid, or it is incomplete.
#[inline(always)]
fn locate<R: Role>(
    memory: &mut Memory<'_, R>,
    input: u64,
    at: u64,
) -> Result<Option<[u64; 3]>, Stop> {
    let length = bytes::len(memory, input)?;
    if at >= length {
        return Ok(None);
    }
    let header = ByteRange::new(memory, input, at..length.min(at + LONGEST_HEADER))?;
    let [marker, rest @ ..] = header.bytes(memory)? else {
        return Ok(None);
    };
    let (mut rest, mut size, mut from) = (rest, 0, at + 3);
    while let [digit @ b'0'..=b'9', after @ ..] = rest {
        (rest, size, from) = (after, 10 * size + u64::from(digit - b'0'), from + 1);
    }
    let is_whole = from > at + 3 && rest.first_chunk() == Some(CRLF) && from + size + 2 <= length;
    Ok(is_whole.then_some([u64::from(*marker), from, from + size]))
}

pub(super) fn counted_end<R: Role>(
    memory: &mut Memory<'_, R>,
    [input, at, marker]: Words,
) -> Result<u64, Stop> {
    Ok(match locate(memory, input, at)? {
        Some([found, _, to]) if found == marker => to + 2,
        _ => u64::MAX,
    })
}

pub(super) fn counted_at<R: Role>(
    memory: &mut Memory<'_, R>,
    [input, at, _]: Words,
) -> Result<u64, Stop> {
    let [_, from, to] = locate(memory, input, at)?.ok_or(ErrorCode::BadArgument)?;
    bytes::slice(memory, input, from, to)
}

pub(super) fn counted<R: Role>(
    memory: &mut Memory<'_, R>,
    [data, marker, _]: Words,
) -> Result<u64, Stop> {
    let mut header = [0; MAX_INT_DIGITS + 2];
    let (digits, end) = header.split_at_mut(MAX_INT_DIGITS);
    end.copy_from_slice(CRLF);
    let start = digits_of(bytes::len(memory, data)?, digits).saturating_sub(1);
    header[start] = u8::try_from(marker).or(Err(ErrorCode::DoesNotFit))?;
    bytes::enclosed(memory, &header[start..], data, CRLF)
}
