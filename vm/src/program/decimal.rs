//! The values of `Decimal` in `std.decimal`: exact numbers with up to 18 digits before the point and 18 after it.
//!
//! To the machine, such a value is a record of two integers. Instructions, native functions and the compiler's constants calculate with this type.

use super::host_value::Value;
use super::types::{Field, Type, TypeTable};
use std::cmp::Ordering;
use std::fmt;

/// The number of digits on each side of the point.
pub const PLACES: u32 = 18;
const ONE: u128 = 10u128.pow(PLACES);
/// The fields that an instruction gives if it has no result.
pub(crate) const NO_RESULT: [i64; 2] = [ONE as i64, 0];

/// A number whose fields are in range, and do not differ in sign.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Decimal {
    whole: i64,
    /// In units of 10⁻¹⁸.
    fraction: i64,
}

/// The variants of `Rounding` in `std.decimal`, in their order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rounding {
    HalfEven,
    HalfUp,
    HalfDown,
    Up,
    Down,
    Ceiling,
    Floor,
}

/// How many digits after the point a result keeps, and how it drops the others.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Precision {
    places: u32,
    rounding: Rounding,
}

impl Precision {
    /// The precision of `*` and `/`.
    pub const FULL: Precision = Precision {
        places: PLACES,
        rounding: Rounding::HalfEven,
    };

    /// Decodes `8 * places + rounding`.
    pub(crate) fn from_word(word: u64) -> Option<Precision> {
        use Rounding::*;
        let rounding =
            *[HalfEven, HalfUp, HalfDown, Up, Down, Ceiling, Floor].get(word as usize % 8)?;
        let places = u32::try_from(word / 8)
            .ok()
            .filter(|places| *places <= PLACES)?;
        Some(Precision { places, rounding })
    }

    /// Rounds a size with these fields, and `rest / divisor` of another unit.
    #[inline(always)]
    fn round(
        self,
        is_negative: bool,
        [whole, fraction]: [u64; 2],
        rest: u128,
        divisor: u128,
    ) -> Option<Decimal> {
        let step = 10u64.pow(PLACES - self.places);
        let (steps, lost) = (fraction / step, fraction % step);
        let last_digits = if self.places == 0 { whole } else { steps };
        let against_half = if step == 1 {
            (2 * rest).cmp(&divisor)
        } else {
            (2 * lost).cmp(&step).then(rest.cmp(&0))
        };
        let grows = match self.rounding {
            _ if lost == 0 && rest == 0 => false,
            Rounding::HalfEven => against_half.then((last_digits % 2).cmp(&0)).is_gt(),
            Rounding::HalfUp => against_half != Ordering::Less,
            Rounding::HalfDown => against_half.is_gt(),
            Rounding::Up => true,
            Rounding::Down => false,
            Rounding::Ceiling => !is_negative,
            Rounding::Floor => is_negative,
        };
        let fraction = (steps + u64::from(grows)) * step;
        let size = if u128::from(fraction) == ONE {
            Decimal::from_fields(whole.cast_signed() + 1, 0)?
        } else {
            Decimal::from_fields(whole.cast_signed(), fraction.cast_signed())?
        };
        Some(if is_negative { -size } else { size })
    }
}

/// Whether these are the fields of a number that is too small for a sum to overflow.
#[inline(always)]
pub(crate) fn is_small(whole: i64, fraction: i64) -> bool {
    whole.unsigned_abs() < ONE as u64 / 4 && Decimal::from_fields(whole, fraction).is_some()
}

/// What must go from a sum's fraction to its whole part, so that both are in range and have the same sign.
#[inline(always)]
pub(crate) fn carry(whole: i64, fraction: i64) -> i64 {
    let is_up = fraction > 0 && (whole < 0 || fraction >= ONE as i64);
    let is_down = fraction < 0 && (whole > 0 || fraction <= -(ONE as i64));
    i64::from(is_up) - i64::from(is_down)
}

/// The quotient and the remainder. Dividing 128 bits is slow, and many operands need no division.
fn divide(number: u128, divisor: u128) -> (u128, u128) {
    let quotient = if number < divisor {
        0
    } else {
        number / divisor
    };
    (quotient, number - quotient * divisor)
}

impl Decimal {
    fn from_units(units: i128) -> Option<Decimal> {
        let whole = i64::try_from(units / ONE.cast_signed()).ok()?;
        Decimal::from_fields(whole, (units % ONE.cast_signed()) as i64)
    }

    fn units(self) -> i128 {
        i128::from(self.whole) * ONE.cast_signed() + i128::from(self.fraction)
    }

    fn is_negative(self) -> bool {
        self.whole < 0 || self.fraction < 0
    }

    /// The fields without their sign.
    fn sizes(self) -> [u128; 2] {
        self.fields().map(|field| field.unsigned_abs().into())
    }

    /// The number with these fields, if they are in range and do not differ in sign.
    #[inline(always)]
    pub fn from_fields(whole: i64, fraction: i64) -> Option<Decimal> {
        let is_in_range = whole.unsigned_abs().max(fraction.unsigned_abs()) < ONE as u64;
        let is_valid = is_in_range && whole.signum() * fraction.signum() >= 0;
        is_valid.then_some(Decimal { whole, fraction })
    }

    /// The fields `whole` and `fraction`.
    pub fn fields(self) -> [i64; 2] {
        [self.whole, self.fraction]
    }

    /// The number in a record with valid fields.
    pub fn from_value(value: &Value) -> Option<Decimal> {
        match value {
            Value::Record(fields) if let [Value::Int(whole), Value::Int(fraction)] = fields[..] => {
                Decimal::from_fields(whole, fraction)
            }
            _ => None,
        }
    }

    /// The exact value of a literal without a sign, such as `1_999.5` or `25e-4`, if a `Decimal` can hold it.
    pub fn from_literal(literal: &str) -> Option<Decimal> {
        let literal = literal.replace('_', "");
        let (number, exponent) = literal.split_once(['e', 'E']).unwrap_or((&literal, "0"));
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let digits = [whole, fraction].concat();
        let significant = digits.trim_end_matches('0');
        if significant.is_empty() {
            return Decimal::from_fields(0, 0);
        }
        let zeros =
            i64::from(exponent.parse::<i32>().ok()?) + i64::from(PLACES) + whole.len() as i64
                - significant.len() as i64;
        let scale = 10i128.checked_pow(u32::try_from(zeros).ok()?)?;
        Decimal::from_units(significant.parse::<i128>().ok()?.checked_mul(scale)?)
    }

    pub fn checked_add(self, other: Decimal) -> Option<Decimal> {
        Decimal::from_units(self.units() + other.units())
    }

    pub(crate) fn checked_round(self, precision: Precision) -> Option<Decimal> {
        let sizes = self.fields().map(i64::unsigned_abs);
        precision.round(self.is_negative(), sizes, 0, ONE)
    }

    #[inline]
    pub fn checked_mul(self, other: Decimal, precision: Precision) -> Option<Decimal> {
        let [whole, fraction] = self.sizes();
        let [other_whole, other_fraction] = other.sizes();
        let high = Some(whole * other_whole).filter(|high| *high < ONE)?;
        let (units, rest) = divide(fraction * other_fraction, ONE);
        let (carried, units) = divide(whole * other_fraction + fraction * other_whole + units, ONE);
        let fields = [(high + carried) as u64, units as u64];
        precision.round(self.is_negative() != other.is_negative(), fields, rest, ONE)
    }

    #[inline]
    pub fn checked_div(self, other: Decimal, precision: Precision) -> Option<Decimal> {
        let is_negative = self.is_negative() != other.is_negative();
        if let [divisor @ (1..), 0] = other.sizes() {
            let [whole, fraction] = self.sizes();
            let (whole, rest) = divide(whole, divisor);
            let (units, rest) = divide(rest * ONE + fraction, divisor);
            return precision.round(is_negative, [whole as u64, units as u64], rest, divisor);
        }
        let divisor = Some(other.units().unsigned_abs()).filter(|divisor| *divisor != 0)?;
        let (whole, mut rest) = divide(self.units().unsigned_abs(), divisor);
        if whole >= ONE {
            return None;
        }
        // Long division. The rest is below 10³⁶, so two more digits always fit. A digit takes less than 10/3 bits.
        let mut units = 0;
        let mut missing = PLACES;
        while missing > 0 {
            let digits = missing.min(rest.leading_zeros() * 3 / 10);
            let scale = u128::from(10u64.pow(digits));
            let quotient;
            (quotient, rest) = divide(rest * scale, divisor);
            units = units * scale + quotient;
            missing -= digits;
        }
        precision.round(is_negative, [whole as u64, units as u64], rest, divisor)
    }

    /// The remainder, with the sign of `self`.
    pub fn checked_rem(self, other: Decimal) -> Option<Decimal> {
        Decimal::from_units(self.units().checked_rem(other.units())?)
    }
}

impl std::ops::Neg for Decimal {
    type Output = Decimal;

    fn neg(self) -> Decimal {
        Decimal {
            whole: -self.whole,
            fraction: -self.fraction,
        }
    }
}

/// The fewest digits, such as `19.99` or `-3`.
impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [whole, fraction] = self.fields().map(i64::unsigned_abs);
        let sign = if self.is_negative() { "-" } else { "" };
        let fraction = format!(".{fraction:018}");
        write!(
            f,
            "{sign}{whole}{}",
            fraction.trim_end_matches('0').trim_end_matches('.')
        )
    }
}

/// Whether this is the record of `std.decimal`.
pub fn is_decimal(types: &TypeTable, ty: &Type) -> bool {
    let is_int = |field: &Field, name: &str| {
        field.name == name && matches!(types.get(field.ty), Some(Type::Int))
    };
    matches!(ty, Type::Record { name, fields } if name == "Decimal"
        && matches!(&fields[..], [whole, fraction] if is_int(whole, "whole") && is_int(fraction, "fraction")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn literals_are_exact_or_refused() {
        let read = |literal| Decimal::from_literal(literal).map(|number| number.to_string());
        for (literal, expected) in [
            ("1_999.50", "1999.5"),
            ("25e-4", "0.0025"),
            ("1.5e3", "1500"),
            ("0e99", "0"),
            ("0.1000000000000000000000", "0.1"),
            (
                "999999999999999999.999999999999999999",
                "999999999999999999.999999999999999999",
            ),
        ] {
            assert_eq!(read(literal).as_deref(), Some(expected));
        }
        for literal in ["1e18", "1e-19", "0.1234567890123456789", "1e99999999999"] {
            assert_eq!(read(literal), None, "{literal}");
        }
    }

    #[test]
    fn fields_out_of_range_or_with_different_signs_are_no_number() {
        for (whole, fraction) in [
            (1, -1),
            (-1, 1),
            (0, ONE as i64),
            (ONE as i64, 0),
            (i64::MIN, i64::MIN),
        ] {
            assert_eq!(Decimal::from_fields(whole, fraction), None);
        }
    }
}
