//! The values of `Decimal` in `std.decimal`: exact numbers with up to 18 digits before the point and 18 after it.
//!
//! To the machine, such a value is a record of two integers. The native functions and the compiler's constants calculate with this type.

use super::host_value::Value;
use super::types::{Field, Type, TypeTable};
use std::cmp::Ordering;
use std::fmt;

/// The number of digits on each side of the point.
pub const PLACES: u32 = 18;
const ONE: u128 = 10u128.pow(PLACES);

/// A number of units of 10⁻¹⁸, whose size is below 10³⁶.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Decimal(i128);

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

    /// Rounds a size of `units` and `rest / divisor` of another unit.
    fn round(self, is_negative: bool, units: u128, rest: u128, divisor: u128) -> Option<Decimal> {
        let step = 10u128.pow(PLACES - self.places);
        let (steps, lost) = (units / step, units % step);
        let against_half = if step == 1 {
            (2 * rest).cmp(&divisor)
        } else {
            (2 * lost).cmp(&step).then(rest.cmp(&0))
        };
        let grows = match self.rounding {
            _ if lost == 0 && rest == 0 => false,
            Rounding::HalfEven => against_half.then((steps % 2).cmp(&0)).is_gt(),
            Rounding::HalfUp => against_half != Ordering::Less,
            Rounding::HalfDown => against_half.is_gt(),
            Rounding::Up => true,
            Rounding::Down => false,
            Rounding::Ceiling => !is_negative,
            Rounding::Floor => is_negative,
        };
        let size = ((steps + u128::from(grows)) * step).cast_signed();
        Decimal::from_units(if is_negative { -size } else { size })
    }
}

impl Decimal {
    fn from_units(units: i128) -> Option<Decimal> {
        (units.unsigned_abs() < ONE * ONE).then_some(Decimal(units))
    }

    /// The number with these fields, if they are in range and do not differ in sign.
    pub fn from_fields(whole: i64, fraction: i64) -> Option<Decimal> {
        let is_valid =
            u128::from(fraction.unsigned_abs()) < ONE && whole.signum() * fraction.signum() >= 0;
        Decimal::from_units(i128::from(whole) * ONE.cast_signed() + i128::from(fraction))
            .filter(|_| is_valid)
    }

    /// The fields `whole` and `fraction`.
    pub fn fields(self) -> [i64; 2] {
        let whole = self.0 / ONE.cast_signed();
        [whole as i64, (self.0 - whole * ONE.cast_signed()) as i64]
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
            return Some(Decimal(0));
        }
        let zeros =
            i64::from(exponent.parse::<i32>().ok()?) + i64::from(PLACES) + whole.len() as i64
                - significant.len() as i64;
        let scale = 10i128.checked_pow(u32::try_from(zeros).ok()?)?;
        Decimal::from_units(significant.parse::<i128>().ok()?.checked_mul(scale)?)
    }

    pub fn checked_add(self, other: Decimal) -> Option<Decimal> {
        Decimal::from_units(self.0 + other.0)
    }

    pub fn checked_mul(self, other: Decimal, precision: Precision) -> Option<Decimal> {
        let split = |number: Decimal| {
            number
                .fields()
                .map(|field| u128::from(field.unsigned_abs()))
        };
        let [whole, fraction] = split(self);
        let [other_whole, other_fraction] = split(other);
        let high = Some(whole * other_whole).filter(|high| *high < ONE)?;
        let low = fraction * other_fraction;
        let carried = low / ONE;
        let units = high * ONE + whole * other_fraction + fraction * other_whole + carried;
        precision.round(
            (self.0 < 0) != (other.0 < 0),
            units,
            low - carried * ONE,
            ONE,
        )
    }

    pub fn checked_div(self, other: Decimal, precision: Precision) -> Option<Decimal> {
        let divisor = other.0.unsigned_abs();
        let mut units = self
            .0
            .unsigned_abs()
            .checked_div(divisor)
            .filter(|whole| *whole < ONE)?;
        let mut rest = self.0.unsigned_abs() - units * divisor;
        // Long division. The rest is below 10³⁶, so two more digits always fit.
        let mut missing = PLACES;
        while missing > 0 {
            let digits = missing.min((u128::MAX / rest.max(1)).ilog10());
            let scale = 10u128.pow(digits);
            let quotient = rest * scale / divisor;
            units = units * scale + quotient;
            rest = rest * scale - quotient * divisor;
            missing -= digits;
        }
        precision.round((self.0 < 0) != (other.0 < 0), units, rest, divisor)
    }

    /// The remainder, with the sign of `self`.
    pub fn checked_rem(self, other: Decimal) -> Option<Decimal> {
        self.0.checked_rem(other.0).map(Decimal)
    }
}

impl std::ops::Neg for Decimal {
    type Output = Decimal;

    fn neg(self) -> Decimal {
        Decimal(-self.0)
    }
}

/// The fewest digits, such as `19.99` or `-3`.
impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [whole, fraction] = self.fields().map(i64::unsigned_abs);
        let sign = if self.0 < 0 { "-" } else { "" };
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
