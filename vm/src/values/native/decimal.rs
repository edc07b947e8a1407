//! Native functions on `Decimal`.
//!
//! A native function takes three words and gives one, but an operation needs five and gives two. So the left operand and the result
//! travel as bytes. No operation fails: its result is empty instead, and `std.decimal` then finds out why.

use super::Words;
use crate::base::error::Stop;
use crate::memory::{Memory, Role, at};
use crate::program::decimal::{Decimal, Precision};
use crate::values::bytes;

/// What an operation costs in instructions.
const FUEL: u64 = 8;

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
