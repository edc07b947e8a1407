//! Reads the usual amount in one pass: a minus, digits in groups of three or in none, and a fraction.
//!
//! It gives the same value as [`Number`](super::numbers::Number), and leaves any other text to that.

use super::numbers::Mark;
use crate::numbers::{self, confirm};

/// So few digits fit into a float exactly.
const MAX_BYTES: usize = f64::DIGITS as usize;
const DECIMAL_PLACES: u32 = 18;

#[derive(Clone, Copy)]
pub(crate) struct Short {
    is_negative: bool,
    /// The value of all digits, and of those before the mark.
    digits: u64,
    whole: u64,
    places: u32,
    /// Ten to the power of `places`.
    scale: u64,
    pub(crate) mark: Option<Mark>,
    has_groups: bool,
}

impl Short {
    #[inline]
    pub(crate) fn read(text: &str) -> Option<Short> {
        let (is_negative, text) = match text.as_bytes() {
            [b'-', size @ ..] => (true, size),
            size => (false, size),
        };
        if text.len() > MAX_BYTES {
            return None;
        }
        let (mut digits, mut whole, mut scale) = (0, 0, 1);
        let (mut mark, mut thousands) = (None, None);
        // Where the present run of digits starts.
        let mut start = 0;
        for (at, &byte) in text.iter().enumerate() {
            if byte.is_ascii_digit() {
                digits = 10 * digits + u64::from(byte - b'0');
                scale *= 10;
                continue;
            }
            if mark.is_some() {
                let is_group = at - start == 3 && text[0] != b'0';
                if !is_group || thousands.map_or(start > 4, |first| Some(first) != mark) {
                    return None;
                }
                thousands = mark;
            }
            mark = match byte {
                _ if at == 0 => return None,
                b'.' => Some(Mark::Point),
                b',' => Some(Mark::Comma),
                _ => return None,
            };
            (whole, scale, start) = (digits, 1, at + 1);
        }
        if start == text.len() || mark.is_some() && mark == thousands {
            return None;
        }
        if mark.is_none() {
            (whole, scale, start) = (digits, 1, text.len());
        }
        Some(Short {
            is_negative,
            digits,
            whole,
            places: (text.len() - start) as u32,
            scale,
            mark,
            has_groups: thousands.is_some(),
        })
    }

    /// Whether its only mark could also separate thousands, as in `1.250`.
    #[inline]
    pub(crate) fn may_be_thousands(self) -> bool {
        self.places == 3 && !self.has_groups
    }

    /// Whether its whole part could be the first group of a larger number.
    #[inline]
    pub(crate) fn has_one_group(self) -> bool {
        (1..1000).contains(&self.decimal()[0].unsigned_abs())
    }

    /// The two fields of a `Decimal`.
    #[inline]
    pub(crate) fn decimal(self) -> [i64; 2] {
        let one = 10_u128.pow(DECIMAL_PLACES);
        let unit = 10_u64.pow(DECIMAL_PLACES - self.places);
        let fraction = (self.digits - self.whole * self.scale) * unit;
        confirm(
            u128::from(self.whole) * one + u128::from(fraction)
                == u128::from(self.digits) * u128::from(unit)
                && u128::from(unit) * u128::from(self.scale) == one,
        );
        let sign = if self.is_negative { -1 } else { 1 };
        [self.whole, fraction].map(|size| sign * size.cast_signed())
    }

    /// The nearest float. Both operands are exact, so the division rounds once.
    #[inline]
    pub(crate) fn float(self) -> f64 {
        let size = self.digits.cast_signed() as f64 / self.scale.cast_signed() as f64;
        confirm(numbers::is_nearest_quotient(self.digits, self.scale, size));
        if self.is_negative { -size } else { size }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spelling::Spelling;
    use crate::spelling::numbers::Number;
    use pasc_vm::seeded::SplitMix64 as Random;

    #[test]
    fn it_agrees_with_the_general_reader() {
        let pieces = [
            "-", ".", ",", ".", ",", "0", "7", "15", "000", "123", "999", "4096", " ", "e",
        ];
        let mut random = Random(1);
        let mut read = 0;
        for _ in 0..100_000 {
            let text = String::from_iter((0..=random.below(7)).map(|_| random.pick(&pieces)));
            let Some(short) = Short::read(&text) else {
                continue;
            };
            let mut spelling = Spelling::default();
            if short.may_be_thousands() {
                spelling.decimal_mark = short.mark;
            }
            let number = Number::parse(&text, &spelling, false).expect(&text);
            assert_eq!(number.mark, short.mark, "{text}");
            assert_eq!(number.decimal(), Ok(short.decimal()), "{text}");
            assert_eq!(
                number.float().map(f64::to_bits),
                Ok(short.float().to_bits()),
                "{text}"
            );
            read += 1;
        }
        assert!(read > 10_000, "{read}");
        assert!(Short::read("-1.234.567,89").is_some());
    }
}
