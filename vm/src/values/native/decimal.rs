//! Native functions on `Decimal`. `*`, `/` and rounding have instructions instead.
//!
//! A native function takes three words and gives one, but an operation needs five and gives two. So the left operand and the result
//! travel as bytes. No operation fails: its result is empty instead, and `std.decimal` then finds out why.

use super::number::{MAX_INT_DIGITS, digits_of};
use super::{ByteRange, Words};
use crate::base::error::Stop;
use crate::memory::{Memory, Role, at};
use crate::program::decimal::{Decimal, PLACES, Precision, carry, is_small};
use crate::values::bytes;

/// What a product, a quotient or a conversion costs in instructions.
pub(crate) const FUEL: u64 = 8;

pub(super) fn decimal_is_small<R: Role>(
    _: &mut Memory<'_, R>,
    [whole, fraction, _]: Words,
) -> Result<u64, Stop> {
    Ok(is_small(whole.cast_signed(), fraction.cast_signed()).into())
}

pub(super) fn decimal_carry<R: Role>(
    _: &mut Memory<'_, R>,
    [whole, fraction, _]: Words,
) -> Result<u64, Stop> {
    Ok(carry(whole.cast_signed(), fraction.cast_signed()).cast_unsigned())
}

pub(super) fn decimal_operand<R: Role>(
    memory: &mut Memory<'_, R>,
    words: Words,
) -> Result<u64, Stop> {
    bytes::new(memory, words.map(u64::to_le_bytes).as_flattened())
}

fn calculate<R: Role>(
    memory: &mut Memory<'_, R>,
    [operand, whole, fraction]: Words,
    operation: fn(Decimal, Decimal, Precision) -> Option<Decimal>,
) -> Result<u64, Stop> {
    memory.charge(FUEL)?;
    if bytes::len(memory, operand)? != size_of::<Words>() as u64 {
        return bytes::new(memory, &[]);
    }
    let word = |index| memory.read(at(operand, index));
    let left = Decimal::from_fields(word(1)?.cast_signed(), word(2)?.cast_signed());
    let right = Decimal::from_fields(whole.cast_signed(), fraction.cast_signed());
    let operands = left.zip(right).zip(Precision::from_word(word(3)?));
    match operands.and_then(|((left, right), precision)| operation(left, right, precision)) {
        Some(result) => bytes::new(memory, result.fields().map(i64::to_le_bytes).as_flattened()),
        None => bytes::new(memory, &[]),
    }
}

pub(super) fn decimal_mul<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<u64, Stop> {
    calculate(memory, words, Decimal::checked_mul)
}

pub(super) fn decimal_div<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<u64, Stop> {
    calculate(memory, words, Decimal::checked_div)
}

pub(super) fn decimal_rem<R: Role>(memory: &mut Memory<'_, R>, words: Words) -> Result<u64, Stop> {
    calculate(memory, words, |left, right, _| left.checked_rem(right))
}

/// The value of 1 to 18 digits.
fn value_of(digits: &[u8]) -> Option<i64> {
    if !(1..=PLACES as usize).contains(&digits.len()) {
        return None;
    }
    digits.iter().try_fold(0, |number, digit| {
        digit
            .is_ascii_digit()
            .then(|| 10 * number + i64::from(digit - b'0'))
    })
}

fn parse(text: &[u8]) -> Option<[i64; 2]> {
    let (sign, digits) = match text {
        [b'-', digits @ ..] => (-1, digits),
        [b'+', digits @ ..] | digits => (1, digits),
    };
    let Some(point) = digits.iter().position(|byte| *byte == b'.') else {
        return Some([sign * value_of(digits)?, 0]);
    };
    let after = &digits[point + 1..];
    let fraction = value_of(after)? * 10i64.pow(PLACES - after.len() as u32);
    Some([sign * value_of(&digits[..point])?, sign * fraction])
}

pub(super) fn decimal_parse<R: Role>(
    memory: &mut Memory<'_, R>,
    [text, ..]: Words,
) -> Result<u64, Stop> {
    memory.charge(FUEL)?;
    let text = ByteRange::whole(memory, text)?;
    match parse(text.bytes(memory)?) {
        Some(fields) => bytes::new(memory, fields.map(i64::to_le_bytes).as_flattened()),
        None => Ok(0),
    }
}

pub(super) fn decimal_to_text<R: Role>(
    memory: &mut Memory<'_, R>,
    [whole, fraction, places]: Words,
) -> Result<u64, Stop> {
    memory.charge(FUEL)?;
    let [whole, fraction] = [whole, fraction].map(u64::cast_signed);
    if Decimal::from_fields(whole, fraction).is_none() || places > PLACES.into() {
        return Ok(0);
    }
    let mut text = [0; MAX_INT_DIGITS + 1 + PLACES as usize];
    let mut start = digits_of(whole.unsigned_abs(), &mut text[..MAX_INT_DIGITS]);
    if whole < 0 || fraction < 0 {
        start -= 1;
        text[start] = b'-';
    }
    text[MAX_INT_DIGITS] = b'.';
    let mut end = MAX_INT_DIGITS;
    let mut rest = fraction.unsigned_abs();
    for place in 1..=PLACES as usize {
        if rest == 0 && place as u64 > places {
            break;
        }
        const TENTH: u64 = 10u64.pow(PLACES - 1);
        text[MAX_INT_DIGITS + place] = b'0' + (rest / TENTH) as u8;
        rest = rest % TENTH * 10;
        end = MAX_INT_DIGITS + place + 1;
    }
    bytes::new(memory, &text[start..end])
}
