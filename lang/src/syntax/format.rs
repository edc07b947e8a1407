//! Reads the format of a value in a text, such as `>8.2` in `"{price:>8.2}"`.

use super::ast::{Align, Format, Notation};
use crate::source::Span;

/// The greatest width, which keeps a slip of the finger from filling the memory.
const MAX_WIDTH: u32 = 1000;

/// The format in `text`, which follows the colon. The error says what is wrong.
pub(super) fn read(mut text: &str, span: Span) -> Result<Format, String> {
    let whole = text;
    let mut characters = text.chars();
    let (fill, align) = match (characters.next(), characters.next().and_then(align)) {
        (Some(fill), Some(align)) => {
            text = characters.as_str();
            (fill, Some(align))
        }
        (Some(first), _) if let Some(align) = align(first) => {
            text = &text[1..];
            (' ', Some(align))
        }
        _ => (' ', None),
    };
    let has_plus = take(&mut text, '+');
    let has_zeros = take(&mut text, '0');
    let width = number(&mut text);
    let is_grouped = take(&mut text, ',');
    let places = take(&mut text, '.').then(|| number(&mut text));
    let notation = match text {
        "" => Some(Notation::Usual),
        // As in C and Python.
        "f" if places.is_some() => Some(Notation::Usual),
        "x" => Some(Notation::LowerHex),
        "X" => Some(Notation::UpperHex),
        "b" => Some(Notation::Binary),
        "?" => Some(Notation::Debug),
        _ => None,
    };
    let Some(notation) = notation.filter(|_| !whole.is_empty() && places != Some(None)) else {
        return Err(format!("`:{whole}` is not a valid format"));
    };
    if width > Some(MAX_WIDTH) {
        return Err(format!("a width can be at most {MAX_WIDTH}"));
    }
    if has_zeros && (align.is_some() || is_grouped) {
        return Err("leading zeros cannot be combined with an alignment or with `,`".to_owned());
    }
    Ok(Format {
        fill,
        align,
        has_plus,
        has_zeros,
        width: width.unwrap_or(0),
        is_grouped,
        places: places.flatten(),
        notation,
        span,
    })
}

/// The hint for a format that [`read`] has refused.
pub(super) fn hint(text: &str) -> &'static str {
    match text {
        _ if text.contains(".{") || text.contains(".*") => {
            "the number of places must be a literal; for a `Decimal`, use `decimal.to_text(x.round(n), n)`"
        }
        _ if text.contains(['{', '$']) => computed_width_hint(text),
        _ if text.ends_with('%') => {
            "multiply by 100, and put the sign after the brace: `\"{100 * x:.1}%\"`"
        }
        _ if text.contains('#') => "put the prefix before the brace: `\"0x{n:08x}\"`",
        _ if text.ends_with('e') => "for an exponent, use `x.to_scientific(3)`",
        _ if text.ends_with(['d', 's', 'i']) => "leave out the last letter",
        _ => {
            "some formats are `\"{n:>8}\"`, `\"{n:05}\"`, `\"{n:,.2}\"` and `\"{n:x}\"`; for a literal brace, write `{{`"
        }
    }
}

/// Formats count characters, so these hints cannot use `text.pad_left`, which counts bytes.
fn computed_width_hint(text: &str) -> &'static str {
    match text.chars().find_map(align) {
        Some(Align::Left) => {
            "a width must be a literal; with `std.text`, write `t + \" \".repeat(n - text.char_count(t))`"
        }
        Some(Align::Right) => {
            "a width must be a literal; with `std.text`, write `\" \".repeat(n - text.char_count(t)) + t`"
        }
        Some(Align::Centre) => {
            "a width must be a literal; with `std.text`, write `let gap = n - text.char_count(t)` and `\" \".repeat(gap / 2) + t + \" \".repeat(gap - gap / 2)`"
        }
        None if text.starts_with(":0") => {
            "a width must be a literal; put `\"0\".repeat(n - digits.len())` before the digits"
        }
        None => {
            "a width must be a literal; with `std.text`, put `\" \".repeat(n - text.char_count(t))` before or after the text"
        }
    }
}

fn align(sign: char) -> Option<Align> {
    match sign {
        '<' => Some(Align::Left),
        '^' => Some(Align::Centre),
        '>' => Some(Align::Right),
        _ => None,
    }
}

/// Removes `sign` from the front, and says whether it was there.
fn take(text: &mut &str, sign: char) -> bool {
    text.strip_prefix(sign).map(|rest| *text = rest).is_some()
}

/// Removes the digits from the front, and returns their number.
fn number(text: &mut &str) -> Option<u32> {
    let (digits, rest) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
    *text = rest;
    (!digits.is_empty()).then(|| digits.parse().unwrap_or(u32::MAX))
}
