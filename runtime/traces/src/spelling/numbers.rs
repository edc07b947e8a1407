//! Numbers with either decimal mark, with groups of digits, and with the signs that accountants use.
//!
//! A number stays a string of digits until its type is known, so an amount never passes through a float.

use super::{Spelling, Unreadable};
use crate::numbers::{self, Sink, confirm};
use smallvec::SmallVec;

/// The digits that a `Decimal` has on each side of its point.
const DECIMAL_PLACES: u32 = 18;
const DECIMAL_ONE: u64 = 10_u64.pow(DECIMAL_PLACES);

pub const CURRENCIES: [&str; 16] = [
    "$", "€", "£", "¥", "￥", "₹", "US$", "CA$", "A$", "R$", "zł", "kr", "CHF", "EUR", "GBP", "USD",
];

/// What separates the whole part of a number from its fraction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mark {
    Point,
    Comma,
    /// Only as a setting: each number must show its own mark, so `1.250` is ambiguous in any file.
    Either,
}

#[derive(Clone, Copy, Debug)]
pub struct Number<'t> {
    is_negative: bool,
    /// The whole text, without sign and symbol.
    written: &'t str,
    /// May have separators between its groups.
    whole: &'t str,
    fraction: &'t str,
    exponent: i16,
    /// The decimal mark, if the text has a point or a comma.
    pub mark: Option<Mark>,
}

impl<'t> Number<'t> {
    /// Reads a number as programs write it: with a point, and without groups.
    pub fn plain(text: &'t str) -> Result<Number<'t>, Unreadable> {
        let digits = text.strip_prefix('-');
        let number = Number::with_mark(digits.is_some(), digits.unwrap_or(text), Mark::Point);
        let number = number.filter(|number| !number.has_groups());
        number.ok_or(Unreadable::NotNumber)
    }

    /// Reads a number in any spelling. `trusts_point` says that the point of `1.250` is a decimal mark.
    pub fn parse(
        text: &'t str,
        spelling: &Spelling,
        trusts_point: bool,
    ) -> Result<Number<'t>, Unreadable> {
        if !spelling.is_percent {
            return Number::amount(split_sign(text, &spelling.symbols), spelling, trusts_point);
        }
        let mut number = Number::amount(split_sign(text, &["%"]), spelling, trusts_point)?;
        if !text.contains('%') && number.digits().any(|digit| digit != b'0') {
            return Err(Unreadable::NoPercentSign);
        }
        number.exponent = number.exponent.saturating_sub(2);
        Ok(number)
    }

    fn amount(
        (is_negative, digits): (bool, &'t str),
        spelling: &Spelling,
        trusts_point: bool,
    ) -> Result<Number<'t>, Unreadable> {
        let read = |mark| Number::with_mark(is_negative, digits, mark);
        if let Some(mark @ (Mark::Point | Mark::Comma)) = spelling.decimal_mark {
            return read(mark).ok_or_else(|| match read(Mark::Point).or(read(Mark::Comma)) {
                Some(_) => Unreadable::OtherMark,
                None => Unreadable::NotNumber,
            });
        }
        let Some(number) = read(Mark::Point) else {
            return read(Mark::Comma).ok_or(Unreadable::NotNumber);
        };
        let trusts_point = trusts_point && spelling.decimal_mark.is_none();
        // A point can only separate thousands if three digits follow it.
        let is_clear = number.mark.is_none()
            || !number.fraction.is_empty() && (trusts_point || number.fraction.len() != 3);
        if is_clear || read(Mark::Comma).is_none() {
            Ok(number)
        } else {
            Err(Unreadable::AmbiguousNumber)
        }
    }

    fn with_mark(is_negative: bool, text: &'t str, mark: Mark) -> Option<Number<'t>> {
        let (decimal, thousands) = match mark {
            Mark::Point | Mark::Either => ('.', ','),
            Mark::Comma => (',', '.'),
        };
        let (mut whole, mut rest) = split_digits(text);
        let mut shows_mark = false;
        if !rest.is_empty() && !rest.starts_with([decimal, 'e', 'E']) {
            let separator = rest.chars().next()?;
            shows_mark = separator == thousands;
            let end = text.bytes().position(|byte| char::from(byte) == decimal);
            (whole, rest) = text.split_at(end.unwrap_or(text.len()));
            let separates = shows_mark || " '’\u{a0}\u{2009}\u{202f}".contains(separator);
            if !(separates && is_grouped(whole, separator)) {
                return None;
            }
        }
        let mut fraction = "";
        if let Some(after) = rest.strip_prefix(decimal) {
            (fraction, rest) = split_digits(after);
            shows_mark = true;
        }
        let exponent = match rest {
            "" => 0,
            _ => rest.strip_prefix(['e', 'E'])?.parse().ok()?,
        };
        (whole.len() + fraction.len() > 0).then_some(Number {
            is_negative,
            written: text,
            whole,
            fraction,
            exponent,
            mark: shows_mark.then_some(mark),
        })
    }

    pub fn has_groups(&self) -> bool {
        !split_digits(self.whole).1.is_empty()
    }

    /// Whether it is written without a fraction and an exponent.
    pub fn is_written_whole(&self) -> bool {
        self.fraction.is_empty() && self.exponent == 0
    }

    fn digits(&self) -> impl Iterator<Item = u8> + Clone {
        let whole = self.whole.bytes().filter(u8::is_ascii_digit);
        whole.chain(self.fraction.bytes())
    }

    /// The power of ten of the last digit.
    fn last_place(&self) -> i64 {
        i64::from(self.exponent) - self.fraction.len() as i64
    }

    /// The whole part, the first 18 places as an integer, and whether all further places are zero. It leaves out the sign.
    fn parts(&self) -> Result<(u64, u64, bool), Unreadable> {
        let (whole, fraction, is_exact) = match self.short_parts() {
            Some((whole, fraction)) => (whole, fraction, true),
            None => self.any_parts()?,
        };
        let size = u128::from(whole) * u128::from(DECIMAL_ONE) + u128::from(fraction);
        confirm(numbers::is_scaled(
            self.digits(),
            self.last_place() + i64::from(DECIMAL_PLACES),
            size,
        ));
        Ok((whole, fraction, is_exact))
    }

    /// For the usual number, which has no exponent and too few digits to overflow.
    fn short_parts(&self) -> Option<(u64, u64)> {
        if self.exponent != 0 || self.written.len() > DECIMAL_PLACES as usize {
            return None;
        }
        let value = |text: &str| {
            let digits = text.bytes().filter(u8::is_ascii_digit);
            digits.fold(0, |value, digit| 10 * value + u64::from(digit - b'0'))
        };
        let scale = 10_u64.pow(DECIMAL_PLACES - self.fraction.len() as u32);
        Some((value(self.whole), value(self.fraction) * scale))
    }

    fn any_parts(&self) -> Result<(u64, u64, bool), Unreadable> {
        let whole_digits = self.whole.bytes().filter(u8::is_ascii_digit).count();
        let mut before_point = whole_digits as i64 + i64::from(self.exponent);
        let mut whole = 0_u64;
        let mut fraction = 0;
        let mut is_exact = true;
        for digit in self.digits().map(|digit| u64::from(digit - b'0')) {
            if before_point > 0 {
                let next = whole
                    .checked_mul(10)
                    .and_then(|tens| tens.checked_add(digit));
                whole = next.ok_or(Unreadable::TooLarge)?;
            } else if let Ok(power) = u32::try_from(i64::from(DECIMAL_PLACES) - 1 + before_point) {
                fraction += digit * 10_u64.pow(power);
            } else {
                is_exact &= digit == 0;
            }
            before_point -= 1;
        }
        if before_point > 0 && whole > 0 {
            let scale = 10_u64.checked_pow(before_point as u32);
            whole = scale
                .and_then(|scale| whole.checked_mul(scale))
                .ok_or(Unreadable::TooLarge)?;
        }
        Ok((whole, fraction, is_exact))
    }

    fn signed(&self, size: impl Into<i128>) -> Result<i64, Unreadable> {
        let sign = if self.is_negative { -1 } else { 1 };
        i64::try_from(sign * size.into()).map_err(|_| Unreadable::TooLarge)
    }

    pub fn int(&self) -> Result<i64, Unreadable> {
        match self.parts()? {
            (whole, 0, true) => self.signed(whole),
            _ => Err(Unreadable::NotWhole),
        }
    }

    /// The two fields of a `Decimal`.
    pub fn decimal(&self) -> Result<[i64; 2], Unreadable> {
        match self.parts()? {
            (DECIMAL_ONE.., ..) => Err(Unreadable::TooLarge),
            (whole, fraction, true) => Ok([self.signed(whole)?, self.signed(fraction)?]),
            _ => Err(Unreadable::TooPrecise),
        }
    }

    /// The nearest float. A whole number must keep all its digits, because it may be an id.
    pub fn float(&self) -> Result<f64, Unreadable> {
        let is_short = self.exponent == 0 && self.written.len() <= f64::DIGITS as usize;
        let size = if is_short && self.mark != Some(Mark::Comma) && !self.has_groups() {
            numbers::float(self.written)
                .ok_or(Unreadable::TooLarge)?
                .get()
        } else {
            self.any_float_size()?
        };
        Ok(if self.is_negative { -size } else { size })
    }

    fn any_float_size(&self) -> Result<f64, Unreadable> {
        let mut bytes = SmallVec::<u8, 32>::from_iter(self.digits());
        let length = bytes.len();
        let mut exponent = itoa::Buffer::new();
        let exponent = exponent.format(self.last_place());
        confirm(numbers::int(exponent) == Some(self.last_place()));
        bytes.push(b'e');
        bytes.extend(exponent.as_bytes());
        let text = str::from_utf8(&bytes).map_err(|_| Unreadable::NotNumber)?;
        let size = numbers::float(text).ok_or(Unreadable::TooLarge)?.get();
        let digits = text[..length].trim_start_matches('0');
        let may_round = self.is_written_whole() && digits.len() > f64::DIGITS as usize;
        let was_rounded = may_round && size.to_string() != digits && format!("{size:.0}") != digits;
        if was_rounded || size == 0.0 && !digits.is_empty() {
            return Err(Unreadable::TooPrecise);
        }
        Ok(size)
    }

    /// This many units, in whole microseconds.
    pub(crate) fn micros(&self, unit_nanos: i64) -> Result<i64, Unreadable> {
        let (whole, fraction, _) = self.parts()?;
        let unit = i128::from(unit_nanos);
        let nanos =
            i128::from(whole) * unit + i128::from(fraction) * unit / i128::from(DECIMAL_ONE);
        self.signed(nanos / 1000)
    }
}

/// The digits that a text starts with, and the rest.
pub(super) fn split_digits(text: &str) -> (&str, &str) {
    text.split_at(text.bytes().take_while(u8::is_ascii_digit).count())
}

/// Whether a text is a number that certainly has a decimal comma, perhaps beside a short unit, as in `1,73%`.
pub fn has_decimal_comma(text: &str) -> bool {
    const MAX_OTHER_CHARS: usize = 5;
    let number = text.trim_matches(|char: char| !char.is_ascii_digit());
    let parsed = || Number::parse(number, &Spelling::default(), false);
    number.contains(',')
        && text.chars().count() - number.chars().count() <= MAX_OTHER_CHARS
        && parsed().is_ok_and(|number| number.mark == Some(Mark::Comma))
}

/// What stands beside the digits of `-$5`, `12%` or `20 kg`, but not of a code such as `C85`.
pub fn unit_of(text: &str) -> Option<&str> {
    const MAX_CHARS: usize = 3;
    let is_numeric =
        |char: char| char.is_ascii_digit() || char.is_whitespace() || "+-−.,'()".contains(char);
    let unit = text.trim_matches(is_numeric);
    let is_sign = unit.contains(['$', '€', '£', '¥', '￥', '₹', '%']);
    let is_word = text.contains(char::is_whitespace)
        && unit.chars().all(char::is_alphabetic)
        && (text.ends_with(unit) || CURRENCIES.contains(&unit));
    let has_digits = text.contains(|char: char| char.is_ascii_digit());
    let is_short = (1..=MAX_CHARS).contains(&unit.chars().count());
    (has_digits && is_short && (is_sign || is_word || is_side(unit) && text.contains(['.', ','])))
        .then_some(unit)
}

/// Whether a unit marks a debit or a credit. As a symbol, it would lose the sign that it stands for.
pub fn is_side(unit: &str) -> bool {
    unit.starts_with(char::is_uppercase)
        && ["dr", "db", "cr", "d", "c", "s", "h"].contains(&&*unit.to_lowercase())
}

/// Whether a number is negative, and its text without sign and symbol.
fn split_sign<'t>(text: &'t str, symbols: &[impl AsRef<str>]) -> (bool, &'t str) {
    let without_symbol = |text: &'t str| {
        let mut symbols = symbols.iter().map(AsRef::as_ref);
        let rest =
            symbols.find_map(|symbol| text.strip_prefix(symbol).or(text.strip_suffix(symbol)));
        rest.map_or(text, str::trim)
    };
    let text = without_symbol(text);
    let negated = text
        .strip_prefix(['-', '−'])
        .or_else(|| text.strip_suffix('-'))
        .or_else(|| text.strip_prefix('(')?.strip_suffix(')'));
    let size = negated.or(text.strip_prefix('+')).unwrap_or(text);
    (negated.is_some(), without_symbol(size.trim()))
}

/// Whether the groups are thousands, or those of India, as in `12,34,567`.
fn is_grouped(whole: &str, separator: char) -> bool {
    let has_groups_of = |size: usize| {
        let (first, mut rest) = split_digits(whole);
        while let Some(after) = rest.strip_prefix(separator) {
            let group;
            (group, rest) = split_digits(after);
            if rest.is_empty() {
                return group.len() == 3 && (1..=size).contains(&first.len());
            } else if group.len() != size {
                break;
            }
        }
        false
    };
    !whole.starts_with('0') && (has_groups_of(3) || separator == ',' && has_groups_of(2))
}

/// Appends a `Decimal` as `19.99`, with at least `places` digits after the point. Returns `None`, and appends nothing, if the fields do
/// not form a valid one.
pub fn write_decimal(whole: i64, fraction: i64, places: u32, out: &mut impl Sink) -> Option<()> {
    let [size, units] = [whole, fraction].map(i64::unsigned_abs);
    if size.max(units) >= DECIMAL_ONE || whole.signum() * fraction.signum() < 0 {
        return None;
    }
    if whole < 0 || fraction < 0 {
        out.put_ascii(b'-'.into(), 1);
    }
    numbers::append_unsigned(size, out);
    if units != 0 || places != 0 {
        out.put_ascii(b'.'.into(), 1);
        numbers::append_fraction(units, places.min(DECIMAL_PLACES), out);
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decimal(text: &str, trusts_point: bool) -> Result<String, Unreadable> {
        let [whole, fraction] =
            Number::parse(text, &Spelling::default(), trusts_point)?.decimal()?;
        let mut written = String::new();
        write_decimal(whole, fraction, 0, &mut written);
        Ok(written)
    }

    #[test]
    fn a_number_with_one_meaning_is_read_exactly() {
        let longest = "999999999999999999.999999999999999999";
        for (text, value) in [
            ("1.234,35", "1234.35"),
            ("1,234.35", "1234.35"),
            ("1\u{a0}234,350", "1234.35"),
            ("1'234.35", "1234.35"),
            ("12,34,567.5", "1234567.5"),
            ("1.234.567", "1234567"),
            ("-0,29", "-0.29"),
            ("0,250", "0.25"),
            ("1234,567", "1234.567"),
            ("(12.50)", "-12.5"),
            ("12.50-", "-12.5"),
            ("- 220.00", "-220"),
            ("−.5", "-0.5"),
            ("+1.25E+3", "1250"),
            ("125e-18", "0.000000000000000125"),
            ("0e999", "0"),
            ("1.50000000000000000000000", "1.5"),
            (longest, longest),
        ] {
            assert_eq!(decimal(text, false).as_deref(), Ok(value), "{text}");
        }
    }

    #[test]
    fn any_other_text_is_refused() {
        assert_eq!(decimal("1.250", true).as_deref(), Ok("1.25"));
        assert_eq!(decimal("1.250", false), Err(Unreadable::AmbiguousNumber));
        assert_eq!(decimal("-1,250", true), Err(Unreadable::AmbiguousNumber));
        assert_eq!(decimal("1e18", true), Err(Unreadable::TooLarge));
        assert_eq!(decimal("1e-19", true), Err(Unreadable::TooPrecise));
        for text in [
            "",
            "-",
            ".",
            "1e",
            "--1",
            "(-1)",
            "1,2,3",
            "1.2.3",
            "1 2",
            "12,34.5",
            "$5",
            "1_000",
            "31.01.2030",
        ] {
            assert_eq!(decimal(text, true), Err(Unreadable::NotNumber), "{text}");
        }
    }

    #[test]
    fn integers_and_floats_lose_nothing() {
        let int = |text| Number::plain(text)?.int();
        assert_eq!(int("-9223372036854775808"), Ok(i64::MIN));
        assert_eq!(int("9223372036854775808"), Err(Unreadable::TooLarge));
        assert_eq!(int("9007199254740993.0"), Ok(9_007_199_254_740_993));
        assert_eq!(int("1.0000000000000000000001"), Err(Unreadable::NotWhole));
        let float = |text| Number::plain(text)?.float();
        assert_eq!(float("-0.1e-5"), Ok(-0.1e-5));
        assert_eq!(float("9007199254740993"), Err(Unreadable::TooPrecise));
        assert_eq!(float("1e999"), Err(Unreadable::TooLarge));
    }
}
