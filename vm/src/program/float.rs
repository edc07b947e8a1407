//! The values of `float`: IEEE 754 doubles other than NaN.
//!
//! Every operation here has exactly one right result, so all machines compute the same bits. An operation whose result
//! would be NaN fails instead, because processors disagree on the bits of NaN, and because it has no place in the order of
//! keys. The compiler's constants, the machine and hosts all use this type.

use super::natives::Native;
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};

/// The bit that holds the sign.
const SIGN: u64 = 1 << 63;

/// A double that is not NaN. As in IEEE 754, `-0.0` equals `0.0`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Float(f64);

impl Float {
    /// The same number, unless it is NaN.
    pub fn new(number: f64) -> Option<Float> {
        (!number.is_nan()).then_some(Float(number))
    }

    /// The number with these bits, unless it is NaN.
    pub fn from_bits(bits: u64) -> Option<Float> {
        Float::new(f64::from_bits(bits))
    }

    /// The number.
    pub fn get(self) -> f64 {
        self.0
    }

    /// The word that holds it in the machine.
    pub fn to_bits(self) -> u64 {
        self.0.to_bits()
    }

    /// The nearest number to decimal text such as `-12`, `.5` or `1e-3`, or `inf` with or without a sign. Finite text that
    /// is too large for a double gives none.
    pub fn parse(text: &str) -> Option<Float> {
        let number: f64 = text.parse().ok()?;
        let overflows = number.is_infinite() && text.bytes().any(|byte| byte.is_ascii_digit());
        Float::new(number).filter(|_| !overflows)
    }

    /// The result of one of the native functions for `+`, `-`, `*`, `/` and `%`; none if it is NaN.
    pub fn calculate(self, operation: impl Into<Native>, right: Float) -> Option<Float> {
        Float::new(match operation.into() {
            Native::FloatAdd => self.0 + right.0,
            Native::FloatSub => self.0 - right.0,
            Native::FloatMul => self.0 * right.0,
            Native::FloatDiv => self.0 / right.0,
            Native::FloatRem => self.0 % right.0,
            _ => return None,
        })
    }
}

/// An integer that compares as the double with these bits does. Both zeros give 0.
#[inline]
pub(crate) fn order_key(bits: u64) -> i64 {
    let magnitude = (bits & !SIGN).cast_signed();
    if bits & SIGN == 0 {
        magnitude
    } else {
        -magnitude
    }
}

impl std::ops::Neg for Float {
    type Output = Float;

    fn neg(self) -> Float {
        Float(-self.0)
    }
}

impl Ord for Float {
    fn cmp(&self, other: &Float) -> Ordering {
        order_key(self.to_bits()).cmp(&order_key(other.to_bits()))
    }
}

impl PartialOrd for Float {
    fn partial_cmp(&self, other: &Float) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Float {
    fn eq(&self, other: &Float) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Float {}

impl Hash for Float {
    fn hash<H: Hasher>(&self, state: &mut H) {
        order_key(self.to_bits()).hash(state);
    }
}

/// The fewest digits that [`Float::parse`] turns back into the same bits: `0.1`, `3.0`, `1e21` or `-inf`.
impl fmt::Display for Float {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = self.0;
        if number != 0.0 && !(1e-4..1e16).contains(&number.abs()) {
            write!(f, "{number:e}")
        } else if number.fract() == 0.0 {
            write!(f, "{number}.0")
        } else {
            write!(f, "{number}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn numbers_are_printed_with_the_fewest_digits() {
        for text in [
            "0.0",
            "-0.0",
            "0.1",
            "0.30000000000000004",
            "3.0",
            "0.0001",
            "1e-5",
            "9007199254740992.0",
            "1e16",
            "5e-324",
            "1.7976931348623157e308",
            "inf",
            "-inf",
        ] {
            assert_eq!(
                Float::parse(text).map(|it| it.to_string()).as_deref(),
                Some(text)
            );
        }
    }

    #[test]
    fn text_that_is_not_a_number_is_refused() {
        for text in [
            "", "nan", "-NaN", "1e999", "-1e999", " 1", "1 ", "1e", ".", "0x10", "1_0", "1,5",
        ] {
            assert_eq!(Float::parse(text), None, "{text:?}");
        }
    }

    proptest! {
        #[test]
        fn printing_and_parsing_keep_the_bits(bits: u64) {
            if let Some(number) = Float::from_bits(bits) {
                prop_assert_eq!(Float::parse(&number.to_string()).map(Float::to_bits), Some(bits));
            }
        }

        #[test]
        fn the_order_is_that_of_the_standard(left: f64, right: f64) {
            prop_assert_eq!(Float::new(left).zip(Float::new(right)).map(|(a, b)| a.cmp(&b)), left.partial_cmp(&right));
        }
    }
}
