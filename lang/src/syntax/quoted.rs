//! The parts of a text literal: where it ends, and where its values and their formats stand.

use std::ops::Range;

/// How far the end of a text is looked for after a quote in its braces.
const MAX_NESTED_BYTES: usize = 1000;

/// A value between braces.
pub(super) struct Inserted {
    pub(super) code: Range<usize>,
    /// The end of the format, which reaches from the colon after the code to the closing brace. Without one, it is the end of the code.
    pub(super) end: usize,
}

/// A text literal that goes on after its second quote, because that quote stands between braces.
pub(super) struct Nested {
    pub(super) length: usize,
    /// Whether the code in the braces begins with that quote. In `"{" + body + "}"`, the braces are meant literally.
    pub(super) is_ambiguous: bool,
}

/// The literal at the start of `rest`, if it is longer than its first `length` bytes, which end with its second quote.
pub(super) fn nested(rest: &str, length: usize) -> Option<Nested> {
    let start = &rest[..length - 1];
    let bytes = &rest.as_bytes()[..rest.len().min(length + MAX_NESTED_BYTES)];
    start.find('{')?;
    let mut at = 1;
    // The code between the braces that hold the second quote, up to that quote.
    let mut code = "";
    while *bytes.get(at)? != b'"' {
        at = match bytes[at] {
            b'\\' => at + 2,
            b'{' if bytes.get(at + 1) == Some(&b'{') => at + 2,
            b'{' => {
                code = start.get(at + 1..).unwrap_or(code);
                value_at(bytes, at + 1)?.end + 1
            }
            _ => at + 1,
        };
    }
    (at >= length && !bytes[..at].contains(&b'\n')).then(|| Nested {
        length: at + 1,
        is_ambiguous: code.chars().all(|it| it == '{' || it.is_whitespace()),
    })
}

/// The values of a literal with its quotes. A brace without its partner is left for `literals.rs` to report.
pub(super) fn values(literal: &str) -> Vec<Inserted> {
    let bytes = literal.as_bytes();
    let mut found = Vec::new();
    let mut at = 1;
    while at < bytes.len() {
        match bytes[at] {
            b'\\' => at += 2,
            b'{' if bytes.get(at + 1) == Some(&b'{') => at += 2,
            b'{' => {
                let value = value_at(bytes, at + 1);
                let Some(value) =
                    value.filter(|value| !literal[value.code.clone()].trim().is_empty())
                else {
                    break;
                };
                at = value.end + 1;
                found.push(value);
            }
            _ => at += 1,
        }
    }
    found
}

/// The value whose code begins at `start`.
fn value_at(bytes: &[u8], start: usize) -> Option<Inserted> {
    let (mut at, mut depth) = (start, 0u32);
    let mut is_comment = false;
    loop {
        match bytes.get(at..)? {
            [] => return None,
            [b'}', ..] if depth == 0 => {
                return Some(Inserted {
                    code: start..at,
                    end: at,
                });
            }
            [b':', format @ ..] if depth == 0 && !is_comment => {
                // Braces in a format are a mistake, but only one.
                let mut open = 0;
                let length = format.iter().position(|byte| {
                    open += i32::from(*byte == b'{') - i32::from(*byte == b'}');
                    open < 0 || *byte == b'"'
                })?;
                let end = at + 1 + length;
                return (bytes[end] == b'}').then_some(Inserted {
                    code: start..at,
                    end,
                });
            }
            [b'{', ..] => depth += 1,
            [b'}', ..] => depth -= 1,
            [b'/', b'/', ..] => is_comment = true,
            [b'\\', ..] => at += 1,
            [b'b', b'\'', b':' | b'"', b'\'', ..] => at += 3,
            [b'"', ..] => {
                at += 1;
                while *bytes.get(at)? != b'"' {
                    at += 1 + usize::from(bytes[at] == b'\\');
                }
            }
            _ => {}
        }
        at += 1;
    }
}
