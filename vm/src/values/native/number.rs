//! Native functions on numbers.

use super::{ByteRange, Words};
use crate::base::error::{ErrorCode, Stop};
use crate::memory::{Memory, Role, at};
use crate::values::{bytes, windows};

macro_rules! on_words {
    ($($name:ident($a:ident, $b:ident) $result:expr;)+) => {$(
        pub(super) fn $name<R: Role>(_: &mut Memory<'_, R>, [$a, $b, _]: Words) -> Result<u64, Stop> {
            Ok($result)
        }
    )+};
}
on_words! {
    wrapping_add(a, b) a.wrapping_add(b);
    wrapping_sub(a, b) a.wrapping_sub(b);
    wrapping_mul(a, b) a.wrapping_mul(b);
    bit_and(a, b) a & b;
    bit_or(a, b) a | b;
    bit_xor(a, b) a ^ b;
}

/// The number of places of a shift.
fn places(by: u64) -> Result<u32, Stop> {
    if by < 64 {
        Ok(by as u32)
    } else {
        Err(Stop::error(ErrorCode::BadArgument))
    }
}

pub(super) fn shift_left<R: Role>(_: &mut Memory<'_, R>, [a, by, _]: Words) -> Result<u64, Stop> {
    Ok(a << places(by)?)
}

pub(super) fn shift_right<R: Role>(_: &mut Memory<'_, R>, [a, by, _]: Words) -> Result<u64, Stop> {
    Ok(a >> places(by)?)
}

/// The most digits of a number, and its sign.
pub(super) const MAX_INT_DIGITS: usize = 20;

/// Writes a number at the end of a buffer, and returns where it begins.
#[inline(always)]
pub(super) fn digits_of(mut number: u64, buffer: &mut [u8]) -> usize {
    for (index, digit) in buffer.iter_mut().enumerate().rev() {
        *digit = b'0' + (number % 10) as u8;
        number /= 10;
        if number == 0 {
            return index;
        }
    }
    0
}

pub(super) fn int_to_text<R: Role>(
    memory: &mut Memory<'_, R>,
    [a, ..]: Words,
) -> Result<u64, Stop> {
    let mut digits = [0; MAX_INT_DIGITS];
    let mut start = digits_of(a.cast_signed().unsigned_abs(), &mut digits);
    if a.cast_signed() < 0 {
        start -= 1;
        digits[start] = b'-';
    }
    bytes::new(memory, &digits[start..])
}

/// The longest text that can be a number.
const MAX_DIGITS: u64 = 64;

/// Checks that a string has a range.
fn in_range<R: Role>(memory: &Memory<'_, R>, [string, from, to]: Words) -> Result<(), Stop> {
    if from > to || to > bytes::len(memory, string)? {
        return Err(Stop::error(ErrorCode::IndexOutOfRange));
    }
    Ok(())
}

fn parsed<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<Option<i64>, Stop> {
    in_range(memory, words)?;
    let [string, from, to] = words;
    if to - from > MAX_DIGITS {
        return Ok(None);
    }
    let part = ByteRange::new(memory, string, from..to)?;
    Ok(decimal(part.bytes(memory)?))
}

/// The number that decimal digits stand for, with a minus sign or without; none if it does not fit.
fn decimal(text: &[u8]) -> Option<i64> {
    let (digits, negative) = match text.strip_prefix(b"-") {
        Some(digits) => (digits, true),
        None => (text, false),
    };
    if digits.is_empty() {
        return None;
    }
    // Below zero, where the least number has room.
    let mut number: i64 = 0;
    for byte in digits {
        let digit = byte.wrapping_sub(b'0');
        if digit > 9 {
            return None;
        }
        number = number.checked_mul(10)?.checked_sub(i64::from(digit))?;
    }
    if negative {
        Some(number)
    } else {
        number.checked_neg()
    }
}

pub(super) fn is_int<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<u64, Stop> {
    Ok(u64::from(parsed(memory, words)?.is_some()))
}

pub(super) fn parse_int<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<u64, Stop> {
    Ok(parsed(memory, words)?.unwrap_or(-1).cast_unsigned())
}

pub(super) fn is_whole_int<R: Role>(
    memory: &mut Memory<'_, R>,
    [a, ..]: Words,
) -> Result<u64, Stop> {
    is_int(memory, [a, 0, bytes::len(memory, a)?])
}

pub(super) fn parse_whole_int<R: Role>(
    memory: &mut Memory<'_, R>,
    [a, ..]: Words,
) -> Result<u64, Stop> {
    let number = parsed(memory, [a, 0, bytes::len(memory, a)?])?;
    Ok(number.unwrap_or(0).cast_unsigned())
}

/// Checks that a number fits into `width` bytes, 1 to 8, with sign or without.
fn fits(number: u64, width: u64) -> Result<(), Stop> {
    if !(1..=8).contains(&width) {
        return Err(Stop::error(ErrorCode::BadArgument));
    }
    let bits = 8 * width as u32;
    let signed = number.cast_signed();
    let fits = bits == 64 || (-1i64 << (bits - 1)..1i64 << bits).contains(&signed);
    if !fits {
        return Err(Stop::error(ErrorCode::DoesNotFit));
    }
    Ok(())
}

pub(super) fn pack_little<R: Role>(
    memory: &mut Memory<'_, R>,
    [number, width, _]: Words,
) -> Result<u64, Stop> {
    fits(number, width)?;
    bytes::new(memory, &number.to_le_bytes()[..width as usize])
}

pub(super) fn pack_big<R: Role>(
    memory: &mut Memory<'_, R>,
    [number, width, _]: Words,
) -> Result<u64, Stop> {
    fits(number, width)?;
    bytes::new(memory, &number.to_be_bytes()[8 - width as usize..])
}

/// The number in a range of 1 to 8 bytes, and its bits.
fn range<R: Role>(memory: &mut Memory<'_, R>, words: Words, big: bool) -> Result<(u64, u32), Stop> {
    in_range(memory, words)?;
    let [bytes, from, to] = words;
    if !(1..=8).contains(&(to - from)) {
        return Err(Stop::error(ErrorCode::BadArgument));
    }
    let (bytes, start) = windows::locate(memory, bytes)?;
    let (from, to) = (start + from, start + to);
    let (first, shift) = (from / 8, 8 * (from % 8));
    let mut number = memory.read(at(bytes, 1 + first))? >> shift;
    if (to - 1) / 8 != first {
        number |= memory.read(at(bytes, 2 + first))? << (64 - shift);
    }
    let unused = 64 - 8 * (to - from) as u32;
    let number = if big {
        number.swap_bytes() >> unused
    } else {
        number << unused >> unused
    };
    Ok((number, 64 - unused))
}

fn unsigned((number, _): (u64, u32)) -> Result<u64, Stop> {
    if i64::try_from(number).is_ok() {
        Ok(number)
    } else {
        Err(Stop::error(ErrorCode::DoesNotFit))
    }
}

fn signed((number, bits): (u64, u32)) -> u64 {
    let unused = 64 - bits;
    ((number << unused).cast_signed() >> unused).cast_unsigned()
}

pub(super) fn unpack_big<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<u64, Stop> {
    unsigned(range(memory, words, true)?)
}

pub(super) fn unpack_little<R: Role>(
    memory: &mut Memory<'_, R>,
    words: Words,
) -> Result<u64, Stop> {
    unsigned(range(memory, words, false)?)
}

pub(super) fn unpack_signed_big<R: Role>(
    memory: &mut Memory<'_, R>,
    words: Words,
) -> Result<u64, Stop> {
    range(memory, words, true).map(signed)
}

pub(super) fn unpack_signed_little<R: Role>(
    memory: &mut Memory<'_, R>,
    words: Words,
) -> Result<u64, Stop> {
    range(memory, words, false).map(signed)
}

pub(super) fn byte_at<R: Role>(
    memory: &mut Memory<'_, R>,
    [bytes, index, _]: Words,
) -> Result<u64, Stop> {
    bytes::byte_at(memory, bytes, index)
}

#[cfg(test)]
mod tests {
    use super::decimal;

    #[test]
    fn decimal_digits_give_what_rust_reads_but_for_a_plus_sign() {
        let least = i64::MIN.to_string();
        let greatest = i64::MAX.to_string();
        let too_small = least.replace("808", "809");
        let too_large = greatest.replace("807", "808");
        let texts = [
            "0",
            "-0",
            "007",
            "12",
            "-12",
            "",
            "-",
            "--1",
            "1-",
            " 1",
            "1 ",
            "a",
            "1a",
            "\u{e9}",
            &least,
            &greatest,
            &too_small,
            &too_large,
            "99999999999999999999",
        ];
        for text in texts {
            assert_eq!(decimal(text.as_bytes()), text.parse().ok(), "{text:?}");
        }
        assert_eq!(decimal(b"+1"), None);
    }
}
