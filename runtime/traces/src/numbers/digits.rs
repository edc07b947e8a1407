//! Reads and writes integers and fractions. It uses no table, so a result needs no check but the other side's.

const EIGHT_DIGITS: u64 = 100_000_000;
const ZEROS: u64 = u64::from_le_bytes([b'0'; 8]);
/// No integer with this many digits overflows.
const SAFE_DIGITS: usize = 18;

/// A buffer of text or of bytes.
pub trait Sink {
    /// Appends the lowest `count` bytes of a word, which are ASCII.
    fn put_ascii(&mut self, word: u64, count: u32);
}

impl Sink for String {
    #[inline]
    fn put_ascii(&mut self, word: u64, count: u32) {
        let bytes = word.to_le_bytes().into_iter().take(count as usize);
        self.extend(bytes.map(|byte| char::from(byte & 0x7f)));
    }
}

impl Sink for Vec<u8> {
    /// Copying a whole word and cutting it needs no call.
    #[inline(always)]
    fn put_ascii(&mut self, word: u64, count: u32) {
        let length = self.len() + count as usize;
        self.extend_from_slice(&word.to_le_bytes());
        self.truncate(length);
    }
}

/// `None` unless the text has only digits, perhaps after a minus, and too few to overflow.
#[inline(always)]
pub(super) fn short_int(text: &[u8]) -> Option<i64> {
    let digits = text.strip_prefix(b"-").unwrap_or(text);
    if !(1..=SAFE_DIGITS).contains(&digits.len()) {
        return None;
    }
    let size = digits.iter().try_fold(0, |size, byte| {
        let digit = byte.wrapping_sub(b'0');
        (digit < 10).then(|| 10 * size + i64::from(digit))
    })?;
    Some(if digits.len() < text.len() {
        -size
    } else {
        size
    })
}

/// Appends an integer.
#[inline]
pub fn append_int(int: i64, out: &mut impl Sink) {
    if int < 0 {
        out.put_ascii(b'-'.into(), 1);
    }
    append_unsigned(int.unsigned_abs(), out);
}

#[inline(always)]
pub(crate) fn append_unsigned(size: u64, out: &mut impl Sink) {
    if size >= EIGHT_DIGITS {
        return append_long(size, out);
    }
    let digits = spread(size);
    // The last digit stays, even if it is 0.
    let leading_zeros = (digits | 1 << 56).trailing_zeros() / 8;
    out.put_ascii((digits | ZEROS) >> (8 * leading_zeros), 8 - leading_zeros);
}

#[inline(never)]
fn append_long(size: u64, out: &mut impl Sink) {
    append_unsigned(size / EIGHT_DIGITS, out);
    out.put_ascii(spread(size % EIGHT_DIGITS) | ZEROS, 8);
}

/// Appends the digits of a fraction with 18 places. It leaves out the zeros at the end, except in the first `places`.
#[inline]
pub(crate) fn append_fraction(mut units: u64, mut places: u32, out: &mut impl Sink) {
    const TEN_DIGITS: u64 = 100 * EIGHT_DIGITS;
    // Most amounts are in cents.
    let cents = units / (EIGHT_DIGITS * EIGHT_DIGITS);
    if places <= 2 && units == cents * EIGHT_DIGITS * EIGHT_DIGITS {
        let used = u32::from(cents != 0) + u32::from(!cents.is_multiple_of(10));
        return out.put_ascii((cents / 10) | (cents % 10) << 8 | ZEROS, places.max(used));
    }
    while units != 0 || places != 0 {
        let digits = spread(units / TEN_DIGITS);
        units = units % TEN_DIGITS * EIGHT_DIGITS;
        let zeros = if units == 0 {
            digits.leading_zeros() / 8
        } else {
            0
        };
        out.put_ascii(digits | ZEROS, places.clamp(8 - zeros, 8));
        places = places.saturating_sub(8);
    }
}

/// One byte for each of a number's eight digits, the first in the lowest. Each step divides all parts at once, by multiplying.
#[inline]
fn spread(number: u64) -> u64 {
    let fours = (number / 10_000) | (number % 10_000) << 32;
    let hundreds = ((fours * 10_486) >> 20) & 0x0000_007f_0000_007f;
    let twos = hundreds | (fours - 100 * hundreds) << 16;
    let tens = ((twos * 103) >> 10) & 0x000f_000f_000f_000f;
    tens | (twos - 10 * tens) << 8
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_writes_what_the_standard_library_writes() {
        // Every group of four digits, in each place.
        let groups =
            (0..10_000).flat_map(|group| [group, group * 10_000, group * 1_0001_0001_0001]);
        let edges = (0..19).flat_map(|power| [-1, 0, 1].map(|step| 10_i64.pow(power) + step));
        for int in groups
            .chain(edges)
            .flat_map(|int| [int, -int])
            .chain([i64::MIN, i64::MAX])
        {
            let mut out = b"x".to_vec();
            append_int(int, &mut out);
            assert_eq!(out, format!("x{int}").as_bytes());
            let text = int.to_string();
            let is_short = text.trim_start_matches('-').len() <= SAFE_DIGITS;
            assert_eq!(short_int(text.as_bytes()), is_short.then_some(int));
        }
    }

    #[test]
    fn a_fraction_keeps_its_digits_and_the_wanted_zeros() {
        let single = (0..18).map(|power| 7 * 10_u64.pow(power));
        for units in single.chain([0, 100_000_001_000_000_010, 999_999_999_999_999_999]) {
            for places in 0..=18 {
                let mut out = String::new();
                append_fraction(units, places, &mut out);
                let all = format!("{units:018}");
                let length = all.trim_end_matches('0').len().max(places as usize);
                assert_eq!(out, all[..length]);
            }
        }
    }
}
