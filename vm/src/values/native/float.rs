//! Native functions on `float`.

use super::{ByteRange, Words};
use crate::base::barrier::opaque;
use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::memory::{Memory, Role};
use crate::program::float::Float;
use crate::program::natives::Native;
use crate::values::bytes;

const NOT_A_NUMBER: Stop = Stop::error(ErrorCode::NotANumber);

/// What printing or parsing a number costs in instructions, besides reading its text.
const TEXT_FUEL: u64 = 16;

/// Checks that the processor rounds to the nearest number and keeps very small numbers. Both lanes obey the same control
/// register, so a flipped bit in it, or a library of the host that changes it, would give both the same wrong result.
#[inline]
pub(crate) fn check_rounding() -> Result<(), Stop> {
    let unknown = |number: f64| f64::from_bits(opaque(number.to_bits()));
    let (one, least, most_of_a_step) = (
        unknown(1.0),
        unknown(f64::from_bits(1)),
        0.75 * f64::EPSILON,
    );
    let results = [
        one + most_of_a_step,
        unknown(-1.0) - most_of_a_step,
        least + least,
    ];
    let expected = [1.0 + f64::EPSILON, -1.0 - f64::EPSILON, f64::from_bits(2)];
    if results.map(|it| opaque(it.to_bits())) != expected.map(f64::to_bits) {
        return Err(Trap::Rounding.into());
    }
    Ok(())
}

/// The operand of a calculation.
#[inline]
pub(super) fn operand(bits: u64) -> Result<Float, Stop> {
    Float::from_bits(bits).ok_or(NOT_A_NUMBER)
}

/// The word for the result of a calculation. The check follows it, so it also sees a fault during the calculation.
#[inline]
pub(crate) fn result(number: Option<Float>) -> Result<u64, Stop> {
    let bits = number.map(|number| opaque(number.to_bits()));
    check_rounding()?;
    bits.ok_or(NOT_A_NUMBER)
}

macro_rules! binary {
    ($($name:ident $operation:ident;)+) => {$(
        pub(super) fn $name<R: Role>(_: &mut Memory<'_, R>, [a, b, _]: Words) -> Result<u64, Stop> {
            result(operand(a)?.calculate(Native::$operation, operand(b)?))
        }
    )+};
}
binary! {
    float_add FloatAdd;
    float_sub FloatSub;
    float_mul FloatMul;
    float_div FloatDiv;
    float_rem FloatRem;
}

macro_rules! unary {
    ($($name:ident $function:path;)+) => {$(
        pub(super) fn $name<R: Role>(_: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
            result(Float::new($function(operand(a)?.get())))
        }
    )+};
}
unary! {
    float_negate std::ops::Neg::neg;
    float_abs f64::abs;
    float_sqrt f64::sqrt;
    float_floor f64::floor;
    float_ceil f64::ceil;
    float_round f64::round;
}

pub(super) fn float_is_finite<R: Role>(_: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    Ok(u64::from(f64::from_bits(a).is_finite()))
}

pub(super) fn float_to_int<R: Role>(_: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    let (number, least) = (operand(a)?.get(), i64::MIN as f64);
    if !(least..-least).contains(&number) {
        return Err(Stop::error(ErrorCode::Overflow));
    }
    Ok((number as i64).cast_unsigned())
}

pub(super) fn int_to_float<R: Role>(_: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    result(Float::new(a.cast_signed() as f64))
}

pub(super) fn float_to_bits<R: Role>(_: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    Ok(a)
}

pub(super) fn bits_to_float<R: Role>(_: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    operand(a).map(Float::to_bits)
}

pub(super) fn float_to_text<R: Role>(
    memory: &mut Memory<'_, R>,
    [a, ..]: Words,
) -> Result<u64, Stop> {
    memory.charge(TEXT_FUEL)?;
    let text = operand(a)?.to_string();
    check_rounding()?;
    bytes::new(memory, text.as_bytes())
}

pub(super) fn float_to_scientific<R: Role>(
    memory: &mut Memory<'_, R>,
    [a, digits, _]: Words,
) -> Result<u64, Stop> {
    if !(1..=40).contains(&digits) {
        return Err(Stop::error(ErrorCode::BadArgument));
    }
    memory.charge(TEXT_FUEL + digits)?;
    let text = format!("{:.*e}", digits as usize - 1, operand(a)?.get());
    check_rounding()?;
    bytes::new(memory, text.as_bytes())
}

pub(super) fn float_to_fixed<R: Role>(
    memory: &mut Memory<'_, R>,
    [a, places, _]: Words,
) -> Result<u64, Stop> {
    if places > 40 {
        return Err(Stop::error(ErrorCode::BadArgument));
    }
    let text = format!("{:.*}", places as usize, operand(a)?.get());
    memory.charge(TEXT_FUEL + text.len() as u64)?;
    check_rounding()?;
    // A number that is rounded to zero loses its sign.
    let is_zero = text.bytes().all(|byte| b"-0.".contains(&byte));
    let text = if is_zero {
        text.trim_start_matches('-')
    } else {
        &text
    };
    bytes::new(memory, text.as_bytes())
}

fn parsed<R: Role>(memory: &mut Memory<'_, R>, string: u64) -> Result<Option<Float>, Stop> {
    let range = ByteRange::whole(memory, string)?;
    memory.charge(TEXT_FUEL + range.length as u64)?;
    let number = str::from_utf8(range.bytes(memory)?)
        .ok()
        .and_then(Float::parse);
    check_rounding()?;
    Ok(number)
}

pub(super) fn is_float<R: Role>(memory: &mut Memory<'_, R>, [a, ..]: Words) -> Result<u64, Stop> {
    Ok(u64::from(parsed(memory, a)?.is_some()))
}

pub(super) fn parse_float<R: Role>(
    memory: &mut Memory<'_, R>,
    [a, ..]: Words,
) -> Result<u64, Stop> {
    Ok(parsed(memory, a)?.unwrap_or_default().to_bits())
}

#[cfg(all(test, target_arch = "x86_64"))]
mod tests {
    #![allow(unsafe_code)]
    use super::*;
    use std::arch::asm;

    #[test]
    fn every_flipped_bit_of_the_control_register_that_changes_results_is_a_trap() {
        // Denormals are zero, the two bits of the rounding mode, flush to zero.
        for bit in [6, 13, 14, 15] {
            let (standard, flipped): (u32, u32) = (0x1f80, 0x1f80 ^ 1 << bit);
            // SAFETY: both words are valid settings, and only the check runs in between.
            let checked = unsafe {
                asm!("ldmxcsr [{}]", in(reg) &flipped);
                let checked = std::hint::black_box(check_rounding as fn() -> Result<(), Stop>)();
                asm!("ldmxcsr [{}]", in(reg) &standard);
                checked
            };
            assert_eq!(checked, Err(Trap::Rounding.into()), "bit {bit}");
        }
        assert_eq!(check_rounding(), Ok(()));
    }
}
