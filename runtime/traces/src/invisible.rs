//! Characters that make two different texts look the same.

use std::fmt::Write;

/// Controls, unusual spaces, marks without a width, and accents that also exist as part of a letter. Paths in snapshots depend on this
/// list, so it does not follow new versions of Unicode.
fn is_invisible(character: char) -> bool {
    matches!(
        u32::from(character),
        0x7f..=0xa0 | 0xad | 0x300..=0x36f | 0x61c | 0x115f..=0x1160 | 0x1680 | 0x17b4..=0x17b5 | 0x180b..=0x180f | 0x2000..=0x200f | 0x2011
            | 0x2028..=0x202f | 0x205f..=0x206f | 0x2800 | 0x3000 | 0x3099..=0x309a | 0x3164 | 0xe000..=0xf8ff | 0xfe00..=0xfe0f | 0xfeff | 0xffa0
            | 0xfff0..=0xfffc | 0xfffe..=0xffff | 0x1bca0..=0x1bca3 | 0x1d173..=0x1d17a | 0xe0000..
    )
}

/// Writes invisible characters as JSON does, such as `\u00a0`. A text that is JSON keeps its meaning.
pub fn escaped(text: &str) -> String {
    if text.is_ascii() && !text.contains('\x7f') {
        return text.to_owned();
    }
    let mut out = String::new();
    for character in text.chars() {
        if is_invisible(character) {
            for unit in character.encode_utf16(&mut [0; 2]) {
                // Writing to a String cannot fail.
                let _ = write!(out, "\\u{unit:04x}");
            }
        } else {
            out.push(character);
        }
    }
    out
}

/// The invisible character whose escape starts the text, and the length of that escape. Runtime errors write it as `\u{a0}`.
pub(crate) fn first_escaped(text: &str) -> Option<(char, usize)> {
    let (character, length) = if let Some(rest) = text.strip_prefix("\\u{") {
        let (digits, rest) = rest.split_once('}')?;
        (
            char::from_u32(u32::from_str_radix(digits, 16).ok()?)?,
            text.len() - rest.len(),
        )
    } else {
        let units = [0, 6].into_iter().map_while(|start| {
            u16::from_str_radix(text.get(start..start + 6)?.strip_prefix("\\u")?, 16).ok()
        });
        let character = char::decode_utf16(units).next()?.ok()?;
        (character, 6 * character.len_utf16())
    };
    is_invisible(character).then_some((character, length))
}
