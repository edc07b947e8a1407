//! Converts numbers to text and back, safely against flipped bits.
//!
//! Converting twice does not find a flipped bit in a table of digits, powers or dates, because both conversions would read it. So a
//! conversion uses no table, or a library converts and integer arithmetic checks the result. Traces, outputs, HTTP and dumps all use this module.
//!
//! A failed check is not an error in the input, which a caller might skip. It [stops the process](on_damage).

pub(crate) mod calendar;
mod digits;
mod floats;

pub use digits::{Sink, append_int};
pub(crate) use digits::{append_fraction, append_unsigned};
pub use floats::is_nearest_quotient;

use pasc_vm::Float;
use serde_json::Value as Json;
use std::fmt::Write;
use std::sync::OnceLock;

static ON_DAMAGE: OnceLock<fn(&str) -> !> = OnceLock::new();

/// Sets the function that ends the process after a failed check. Without one, the thread panics.
pub fn on_damage(stop: fn(&str) -> !) {
    ON_DAMAGE.get_or_init(|| stop);
}

#[inline]
pub(crate) fn confirm(is_right: bool) {
    if !is_right {
        damaged("a number was converted wrongly");
    }
}

#[cold]
pub(crate) fn damaged(what: &str) -> ! {
    let text = &format!("corruption detected: {what}, so a bit has flipped in memory");
    match ON_DAMAGE.get() {
        Some(stop) => stop(text),
        None => panic!("{text}"),
    }
}

/// Like `str::parse`.
#[inline(always)]
pub fn int(text: &str) -> Option<i64> {
    digits::short_int(text.as_bytes()).or_else(|| any_int(text))
}

#[inline(never)]
fn any_int(text: &str) -> Option<i64> {
    text.parse()
        .ok()
        .inspect(|int: &i64| confirm(spells(text, *int < 0, int.unsigned_abs())))
}

/// Like `str::parse`.
pub fn unsigned(text: &str) -> Option<u64> {
    text.parse()
        .ok()
        .inspect(|size| confirm(spells(text, false, *size)))
}

/// Like `to_string`, for JSON whose numbers are all integers.
pub fn to_text(json: impl Into<Json>) -> String {
    let mut json = json.into();
    let text = json.to_string();
    check_json(&mut json, text.as_bytes());
    text
}

/// Whether a text is this integer. It may have a `+` and leading zeros.
#[inline]
fn spells(text: &str, is_negative: bool, size: u64) -> bool {
    let (has_minus, digits) = match text.as_bytes() {
        [b'-', digits @ ..] => (true, digits),
        [b'+', digits @ ..] | digits => (false, digits),
    };
    // A wrong byte changes the value, even if it is no digit, and even if the sum wraps.
    let value = digits.iter().fold(0_u64, |value, digit| {
        value.wrapping_mul(10).wrapping_add(u64::from(digit ^ b'0'))
    });
    value == size && (has_minus == is_negative || size == 0)
}

/// Like [`Float::parse`].
pub(crate) fn float(text: &str) -> Option<Float> {
    let number = text.parse().ok().filter(|number: &f64| !number.is_nan())?;
    confirm(floats::is_nearest(text, number));
    let overflows = number.is_infinite() && text.bytes().any(|byte| byte.is_ascii_digit());
    Float::new(number).filter(|_| !overflows)
}

pub(crate) fn push_float(float: Float, out: &mut String) {
    let start = out.len();
    let _ = write!(out, "{float}");
    confirm(floats::is_nearest(&out[start..], float.get()));
}

/// Whether `size` is these digits times ten to the power of `exponent`, with any fraction cut off.
pub(crate) fn is_scaled(
    digits: impl Iterator<Item = u8> + Clone,
    exponent: i64,
    size: u128,
) -> bool {
    let count = match exponent {
        0.. => usize::MAX,
        _ => usize::try_from(digits.clone().count() as i64 + exponent).unwrap_or(0),
    };
    let value = digits.take(count).try_fold(0_u128, |value, digit| {
        value.checked_mul(10)?.checked_add(u128::from(digit ^ b'0'))
    });
    // Any number but 0 overflows with 39 zeros, so more need not be counted.
    let mut zeros = 0..exponent.min(39);
    let value = value.and_then(|value| zeros.try_fold(value, |value, _| value.checked_mul(10)));
    value == Some(size)
}

/// Checks the numbers of a JSON value against its text, which has them in the same order.
pub(crate) fn check_json(json: &mut Json, mut text: &[u8]) {
    check_part(json, &mut text);
}

fn check_part(json: &mut Json, text: &mut &[u8]) {
    match json {
        Json::Array(elements) => elements
            .iter_mut()
            .for_each(|element| check_part(element, text)),
        Json::Object(members) => members
            .values_mut()
            .for_each(|value| check_part(value, text)),
        Json::Number(number) => match (next_number(text), number.as_u64(), number.as_i64()) {
            (written, Some(size), _) => confirm(spells(written, false, size)),
            (written, _, Some(int)) => confirm(spells(written, true, int.unsigned_abs())),
            // Reading it again gives each float the same value, whichever way it comes in.
            (written, ..) => *json = float(written).map(Float::get).into(),
        },
        Json::Null | Json::Bool(_) | Json::String(_) => {}
    }
}

/// Takes valid JSON up to the end of its next number.
fn next_number<'t>(text: &mut &'t [u8]) -> &'t str {
    let mut is_in_string = false;
    loop {
        *text = match (*text, is_in_string) {
            ([], _) | ([b'-' | b'0'..=b'9', ..], false) => break,
            ([b'\\', _, rest @ ..], true) => rest,
            ([byte, rest @ ..], _) => {
                is_in_string ^= *byte == b'"';
                rest
            }
        };
    }
    let length = text
        .iter()
        .take_while(|byte| matches!(byte, b'0'..=b'9' | b'-' | b'+' | b'.' | b'e' | b'E'))
        .count();
    text.split_off(..length)
        .and_then(|number| str::from_utf8(number).ok())
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flipped_bit_in_an_integer_or_in_its_text_fails_the_check() {
        for number in [0, 7, -3009, 4200, i64::MAX, i64::MIN] {
            let fits = |text: &str, number: i64| spells(text, number < 0, number.unsigned_abs());
            let text = number.to_string();
            assert!(fits(&text, number));
            assert!((0..64).all(|bit| !fits(&text, number ^ 1 << bit)));
            for bit in 0..text.len() * 7 {
                let mut bytes = text.clone().into_bytes();
                bytes[bit / 7] ^= 1 << (bit % 7);
                assert!(!fits(&String::from_utf8_lossy(&bytes), number), "{bytes:?}");
            }
        }
        assert_eq!(
            ["-0", "+007", "-", "1.0"].map(int),
            [Some(0), Some(7), None, None]
        );
    }

    #[test]
    fn numbers_are_found_between_strings() {
        let text = br#"{"1\"2": [true, -3, "4\\", 1.5e+1], "a": 18446744073709551615}"#;
        let mut json = serde_json::json!({"1\"2": [true, -3, "4\\", 30.0], "a": u64::MAX});
        check_json(&mut json, text);
        assert_eq!(json["1\"2"][3], 15.0);
    }

    #[test]
    #[should_panic(expected = "corruption detected")]
    fn a_wrong_integer_stops_the_thread() {
        check_json(&mut serde_json::json!([1, 3]), b"[1, 2]");
    }
}
