//! Reads literals: from the text of a token to its value.

use pasc_vm::Float;

use crate::diagnostics::codes::{self, Code};

/// What is wrong with a literal: code, sentence, and the range of bytes inside it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Problem {
    pub(crate) code: &'static Code,
    pub(crate) message: String,
    pub(crate) start: usize,
    pub(crate) end: usize,
}

/// The value of a number, at most 2^63 (which only a minus sign makes an `int`).
pub(crate) fn integer(text: &str) -> Result<u64, Problem> {
    let whole = |code, message: String| Problem {
        code,
        message,
        start: 0,
        end: text.len(),
    };
    let (digits, radix) = match text.split_at_checked(2) {
        Some(("0x", digits)) => (digits, 16),
        Some(("0o", digits)) => (digits, 8),
        Some(("0b", digits)) => (digits, 2),
        _ => (text, 10),
    };
    let digits: String = digits.chars().filter(|&c| c != '_').collect();
    if digits.is_empty() || !digits.chars().all(|c| c.is_digit(radix)) {
        return Err(whole(
            &codes::BAD_NUMBER,
            format!("`{text}` is not a valid number"),
        ));
    }
    match u64::from_str_radix(&digits, radix) {
        Ok(value) if value <= 1 << 63 => Ok(value),
        _ => Err(whole(
            &codes::NUMBER_TOO_LARGE,
            format!("`{text}` is too large for `int`"),
        )),
    }
}

/// Whether a number has a fraction or an exponent.
pub(crate) fn is_float(text: &str) -> bool {
    let rest = text.trim_start_matches(|c: char| c.is_ascii_digit() || c == '_');
    rest.starts_with(['.', 'e', 'E'])
}

/// The nearest `float` to a number with a fraction or an exponent.
pub(crate) fn float(text: &str) -> Result<Float, Problem> {
    let digits = text.replace('_', "");
    let (code, message) = match Float::parse(&digits) {
        Some(number) => return Ok(number),
        None if digits.parse::<f64>().is_ok() => (
            &codes::NUMBER_TOO_LARGE,
            format!("`{text}` is too large for `float`"),
        ),
        None => (
            &codes::BAD_NUMBER,
            format!("`{text}` is not a valid number"),
        ),
    };
    Err(Problem {
        code,
        message,
        start: 0,
        end: text.len(),
    })
}

/// The value of a byte literal such as `b'G'`.
pub(crate) fn byte(token: &str) -> Result<u64, Problem> {
    if token == r"b'\''" {
        return Ok(u64::from(b'\''));
    }
    match bytes(token)?[..] {
        [byte] => Ok(u64::from(byte)),
        _ => Err(Problem {
            code: &codes::BAD_NUMBER,
            message: "a byte literal holds exactly one byte; write `b\"…\"` for several"
                .to_string(),
            start: 0,
            end: token.len(),
        }),
    }
}

/// Suffixes of durations with their microseconds.
const UNITS: [(&str, u64); 6] = [
    ("us", 1),
    ("ms", 1_000),
    ("s", 1_000_000),
    ("m", 60_000_000),
    ("h", 3_600_000_000),
    ("d", 86_400_000_000),
];

/// The microseconds of a duration such as `50ms`, `1h30m` or `1.5s`, at most 2^63; `None` if the text is not made of numbers with units.
pub(crate) fn duration(text: &str) -> Option<Result<u64, Problem>> {
    let problem = |code, message: String| Problem {
        code,
        message,
        start: 0,
        end: text.len(),
    };
    let (mut rest, mut total) = (text, Some(0u128));
    let mut previous_unit = u64::MAX;
    while !rest.is_empty() {
        let (number, after) = rest.split_at(rest.find(|c: char| c.is_ascii_alphabetic())?);
        let (suffix, after) = after.split_at(
            after
                .find(|c: char| c.is_ascii_digit())
                .unwrap_or(after.len()),
        );
        let unit = UNITS
            .iter()
            .find(|unit| unit.0 == suffix && !number.is_empty())?
            .1;
        if unit >= previous_unit {
            return Some(Err(problem(
                &codes::BAD_NUMBER,
                format!("the units of `{text}` must go from large to small"),
            )));
        }
        let number = number.replace('_', "");
        let (whole, fraction) = number.split_once('.').unwrap_or((&number, ""));
        let scaled = [whole, fraction]
            .concat()
            .parse::<u128>()
            .ok()
            .and_then(|count| count.checked_mul(unit.into()));
        let scaled = scaled.zip(10u128.checked_pow(fraction.len() as u32));
        if scaled.is_some_and(|(scaled, scale)| !scaled.is_multiple_of(scale)) {
            return Some(Err(problem(
                &codes::BAD_NUMBER,
                format!("`{text}` is not a whole number of microseconds"),
            )));
        }
        total = total
            .zip(scaled)
            .and_then(|(total, (scaled, scale))| total.checked_add(scaled / scale));
        (rest, previous_unit) = (after, unit);
    }
    let micros = total
        .filter(|micros| *micros <= 1 << 63)
        .map(|micros| micros as u64);
    Some(micros.ok_or_else(|| {
        problem(
            &codes::NUMBER_TOO_LARGE,
            format!("`{text}` is too large for `duration`"),
        )
    }))
}

/// The value of a text literal, quotes included in `token`.
pub(crate) fn text(token: &str) -> Result<String, Problem> {
    if let Some(raw) = token
        .strip_prefix("r\"")
        .and_then(|rest| rest.strip_suffix('"'))
    {
        return Ok(raw.to_owned());
    }
    let mut value = String::new();
    let mut chars = token
        .char_indices()
        .skip(1)
        .take(token.chars().count().saturating_sub(2));
    while let Some((at, c)) = chars.next() {
        match c {
            '\\' => {
                let byte = escape(token, at, &mut chars)?;
                if !byte.is_ascii() {
                    return Err(bad_escape(token, at, 4));
                }
                value.push(char::from(byte));
            }
            '{' | '}' => {
                if chars.next().map(|next| next.1) != Some(c) {
                    return Err(Problem {
                        code: &codes::BRACE_IN_TEXT,
                        message: format!("write `{c}{c}` for a literal `{c}` in a text"),
                        start: at,
                        end: at + 1,
                    });
                }
                value.push(c);
            }
            _ => value.push(c),
        }
    }
    Ok(value)
}

/// The value of a bytes literal, `b` and quotes included in `token`.
pub(crate) fn bytes(token: &str) -> Result<Vec<u8>, Problem> {
    let mut value = Vec::new();
    let mut chars = token
        .char_indices()
        .skip(2)
        .take(token.chars().count().saturating_sub(3));
    while let Some((at, c)) = chars.next() {
        match c {
            '\\' => value.push(escape(token, at, &mut chars)?),
            _ if c.is_ascii() => value.push(c as u8),
            _ => {
                return Err(Problem {
                    code: &codes::NON_ASCII_BYTES,
                    message: format!("`{c}` is not an ASCII character"),
                    start: at,
                    end: at + c.len_utf8(),
                });
            }
        }
    }
    Ok(value)
}

/// The byte for an escape whose backslash at `at` has just been read.
fn escape(
    token: &str,
    at: usize,
    chars: &mut impl Iterator<Item = (usize, char)>,
) -> Result<u8, Problem> {
    Ok(match chars.next().map(|next| next.1) {
        Some('n') => b'\n',
        Some('r') => b'\r',
        Some('t') => b'\t',
        Some('0') => 0,
        Some('\\') => b'\\',
        Some('"') => b'"',
        Some('x') => {
            let mut digit = || chars.next().and_then(|(_, c)| c.to_digit(16));
            match (digit(), digit()) {
                (Some(high), Some(low)) => (high * 16 + low) as u8,
                _ => return Err(bad_escape(token, at, 4)),
            }
        }
        _ => return Err(bad_escape(token, at, 2)),
    })
}

/// The problem of an escape of `length` characters, cut at the closing quote.
fn bad_escape(token: &str, at: usize, length: usize) -> Problem {
    let inside = &token[at..token.len() - 1];
    let escape: String = inside.chars().take(length).collect();
    Problem {
        code: &codes::BAD_ESCAPE,
        message: format!("invalid escape `{escape}`"),
        start: at,
        end: at + escape.len(),
    }
}
