//! Decides exactly whether a float is the nearest one to a decimal text.
//!
//! The text must lie between the midpoints to the float's two neighbours. All three are scaled to integers, so neither a table nor the
//! processor's rounding mode plays a part.

use smallvec::SmallVec;
use std::cmp::Ordering;

/// No midpoint has more significant digits, so later ones can only break a tie.
const MAX_DIGITS: i64 = 800;
/// All midpoints lie between ten to the minus and plus of this.
const MAX_MAGNITUDE: i64 = 330;
/// Parsers stop counting an exponent at about this size. It takes as many zeros to bring such a number back into range.
const MAX_EXPONENT: i64 = 1 << 16;
/// This many digits always fit into a word.
const WORD_DIGITS: i64 = 19;
const FRACTION_BITS: u32 = 52;

pub(super) fn is_nearest(text: &str, number: f64) -> bool {
    if text.starts_with('-') != number.is_sign_negative() {
        return false;
    }
    let size = text.strip_prefix(['-', '+']).unwrap_or(text);
    let Some(decimal) = Decimal::read(size.as_bytes()) else {
        return number.is_infinite()
            && ["inf", "infinity"]
                .iter()
                .any(|word| word.eq_ignore_ascii_case(size));
    };
    let bits = number.abs().to_bits();
    // A tie goes to the even neighbour.
    let is_inside = |order: Ordering| order.is_lt() || order.is_eq() && bits.is_multiple_of(2);
    (number.is_infinite() || is_inside(decimal.compare_with_midpoint_after(bits)))
        && (bits == 0 || is_inside(decimal.compare_with_midpoint_after(bits - 1).reverse()))
}

/// Whether a float is the nearest one to a quotient of numbers with at most 15 digits. Such a quotient is never a tie.
#[inline]
pub fn is_nearest_quotient(dividend: u64, divisor: u64, number: f64) -> bool {
    const LEADING_BIT: u64 = 1 << FRACTION_BITS;
    let bits = number.to_bits();
    let mantissa = bits % LEADING_BIT + LEADING_BIT;
    // The float is the mantissa divided by two to the power of this.
    let twos = 1075_u64.wrapping_sub(bits >> FRACTION_BITS);
    if dividend == 0 || twos >= u128::from(dividend).leading_zeros().into() {
        return dividend == 0 && bits == 0;
    }
    let exact = u128::from(dividend) << twos;
    let rounded = u128::from(mantissa) * u128::from(divisor);
    // The neighbour below a power of two is half as far away.
    let halvings = 1 + u32::from(mantissa == LEADING_BIT && exact < rounded);
    exact.abs_diff(rounded) <= u128::from(divisor >> halvings)
}

/// `digits` times ten to the power of `exponent`.
struct Decimal {
    digits: Natural,
    /// The number of significant digits.
    count: i64,
    exponent: i64,
    /// Whether digits other than 0 were cut off.
    has_more: bool,
}

impl Decimal {
    fn read(text: &[u8]) -> Option<Decimal> {
        let mut decimal = Decimal {
            digits: Natural(SmallVec::from([0])),
            count: 0,
            exponent: 0,
            has_more: false,
        };
        let mut is_after_point = false;
        let mut first_word = 0;
        for (index, &byte) in text.iter().enumerate() {
            match byte {
                b'0'..=b'9' => {
                    decimal.push(byte - b'0', &mut first_word);
                    decimal.exponent -= i64::from(is_after_point);
                }
                b'.' if !is_after_point => is_after_point = true,
                b'e' | b'E' => {
                    decimal.exponent += read_exponent(&text[index + 1..])?;
                    break;
                }
                _ => return None,
            }
        }
        Some(decimal)
    }

    /// `first_word` keeps the first digits in a register.
    #[inline]
    fn push(&mut self, digit: u8, first_word: &mut u64) {
        if self.count < WORD_DIGITS {
            *first_word = *first_word * 10 + u64::from(digit);
            self.digits.0[0] = *first_word;
            self.count += i64::from(*first_word > 0);
        } else if self.count < MAX_DIGITS {
            self.digits.multiply_and_add(10, digit.into());
            self.count += 1;
        } else {
            self.exponent += 1;
            self.has_more |= digit > 0;
        }
    }

    /// Compares with the number halfway between the float with these bits and the next one.
    fn compare_with_midpoint_after(&self, bits: u64) -> Ordering {
        let magnitude = self.count + self.exponent;
        if self.count == 0 {
            return Ordering::Less;
        } else if magnitude.abs() > MAX_MAGNITUDE {
            return magnitude.cmp(&0);
        }
        let biased = (bits >> FRACTION_BITS).max(1);
        let mantissa = bits - ((biased - 1) << FRACTION_BITS);
        // The midpoint is `2 * mantissa + 1` times two to the power of `biased - 1076`.
        let twos = self.exponent - (biased.cast_signed() - 1076);
        // Most numbers have few digits and places, so that 128 bits are enough.
        if let ([digits], -27..=0, 0..64) = (&self.digits.0[..], self.exponent, twos) {
            let fives = 5_u64.pow(self.exponent.unsigned_abs() as u32);
            return (u128::from(*digits) << twos)
                .cmp(&(u128::from(2 * mantissa + 1) * u128::from(fives)));
        }
        let own = self.digits.clone().scaled(twos, self.exponent);
        let midpoint = Natural(SmallVec::from([2 * mantissa + 1])).scaled(-twos, -self.exponent);
        own.compare(&midpoint).then(self.has_more.cmp(&false))
    }
}

fn read_exponent(text: &[u8]) -> Option<i64> {
    let (sign, digits) = match text {
        [b'-', digits @ ..] => (-1, digits),
        [b'+', digits @ ..] | digits => (1, digits),
    };
    let push = |size: i64, digit: &u8| {
        if size < MAX_EXPONENT {
            10 * size + i64::from(digit - b'0')
        } else {
            size
        }
    };
    digits
        .iter()
        .all(u8::is_ascii_digit)
        .then(|| sign * digits.iter().fold(0, push))
}

/// An integer of any size, lowest word first.
#[derive(Clone)]
struct Natural(SmallVec<u64, 4>);

impl Natural {
    fn multiply_and_add(&mut self, factor: u64, mut carry: u64) {
        for word in &mut self.0 {
            (*word, carry) = word.carrying_mul(factor, carry);
        }
        if carry > 0 {
            self.0.push(carry);
        }
    }

    /// Multiplies by those of the powers of two and five whose exponent is positive.
    fn scaled(mut self, mut twos: i64, mut fives: i64) -> Natural {
        while fives > 0 {
            self.multiply_and_add(5_u64.pow(fives.min(27) as u32), 0);
            fives -= 27;
        }
        while twos > 0 {
            self.multiply_and_add(1 << twos.min(63), 0);
            twos -= 63;
        }
        self
    }

    fn compare(&self, other: &Natural) -> Ordering {
        self.0
            .len()
            .cmp(&other.0.len())
            .then_with(|| self.0.iter().rev().cmp(other.0.iter().rev()))
    }
}

#[cfg(test)]
mod tests {
    use super::is_nearest;
    use pasc_vm::seeded::SplitMix64 as Random;

    #[track_caller]
    fn assert_only_the_nearest_passes(text: &str) {
        let bits = text.parse::<f64>().expect("it is a number").to_bits();
        let shown = crate::brief(text);
        assert!(is_nearest(text, f64::from_bits(bits)), "{shown}");
        for other in [
            bits.wrapping_sub(1),
            bits + 1,
            bits ^ 1 << 52,
            bits ^ 1 << 63,
        ]
        .map(f64::from_bits)
        {
            assert!(
                other.is_nan() || !is_nearest(text, other),
                "{shown} is not {other:e}"
            );
        }
    }

    #[test]
    fn ties_and_the_ends_of_the_range_are_exact() {
        let short = "0 -0.0 19.99 +.5 5. 1E3 -inf Infinity 9007199254740993 9007199254740995 0e999999999999999999999 1e-999999999999999999999 \
            2.4703282292062327e-324 2.4703282292062328e-324 2.2250738585072011e-308 1.7976931348623158e308 1.7976931348623159e308 1e400";
        short.split(' ').for_each(assert_only_the_nearest_passes);
        for count in [10, 900, 70_000, 700_000] {
            let zeros = "0".repeat(count);
            for text in [
                format!("9007199254740993.{zeros}"),
                format!("9007199254740993.{zeros}1"),
                format!("9007199254740993{zeros}1e-{}", count + 1),
                format!("0.{zeros}17e{count}"),
                format!("{zeros}1e{zeros}2"),
            ] {
                assert_only_the_nearest_passes(&text);
            }
        }
    }

    #[test]
    fn only_the_nearest_quotient_passes() {
        let mut random = Random(1);
        for _ in 0..20_000 {
            let dividend = random.below(10_u64.pow(15)) >> random.below(52);
            let divisor = 10_u64.pow(random.below(15) as u32);
            let bits = (dividend as f64 / divisor as f64).to_bits();
            let passes = |bits| super::is_nearest_quotient(dividend, divisor, f64::from_bits(bits));
            let flipped = (0..64).map(|bit| bits ^ 1 << bit);
            assert!(passes(bits), "{dividend} / {divisor}");
            assert!(
                !flipped.chain([bits + 1, bits.wrapping_sub(1)]).any(passes),
                "{dividend} / {divisor}"
            );
        }
    }

    #[test]
    fn random_numbers_agree_with_the_standard_library() {
        let mut random = Random(1);
        for _ in 0..3000 {
            let number = f64::from_bits(random.below(f64::INFINITY.to_bits()));
            assert_only_the_nearest_passes(&format!("{number:e}"));
            let digits = random.word() >> random.below(64);
            assert_only_the_nearest_passes(&format!(
                "-{digits}e{}",
                random.below(700).cast_signed() - 350
            ));
            assert_only_the_nearest_passes(&format!("{digits}.{}", random.below(100)));
        }
    }
}
