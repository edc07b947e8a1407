//! Comments and literals of other languages. Read as tokens, their contents would cause many errors, so the lexer skips them.

use crate::diagnostics::codes::{self, Code};
use crate::diagnostics::{ATTRIBUTES, Diagnostic, HASH_COMMENTS, QUOTES_IN_TEXT, lacks};
use crate::source::Span;

/// A comment or literal that the language lacks.
pub(super) struct Foreign {
    /// The offset after its last byte.
    pub(super) end: usize,
    pub(super) is_text: bool,
    pub(super) error: Diagnostic,
}

/// How far the end of a text is looked for after a quote in its braces.
const MAX_NESTED_BYTES: usize = 200;

/// What begins at `start`, where the lexer has found a token that ends at `end`.
pub(super) fn foreign(text: &str, start: usize, end: usize) -> Option<Foreign> {
    let (token, rest) = (&text[start..end], &text[start..]);
    let line = || rest.split('\n').next().unwrap_or("");
    let closed_by = |mark: &str| Some(rest[mark.len()..].find(mark)? + 2 * mark.len());
    let found = |length: usize, at: usize, code: &'static Code, wording| Foreign {
        end: start + length,
        is_text: token.starts_with('"'),
        error: lacks(code, Span::new(start + at, start + at + 1), wording),
    };
    Some(match token {
        "/" if rest.starts_with("/*") => {
            let length = closed_by("*/").unwrap_or(rest.len());
            found(
                length,
                0,
                &codes::SYNTAX,
                ("block comments", HASH_COMMENTS.1),
            )
        }
        "#" if rest.starts_with("#[") => found(line().len(), 0, &codes::BAD_CHARACTER, ATTRIBUTES),
        "#" if rest.starts_with("# ") => {
            found(line().len(), 0, &codes::BAD_CHARACTER, HASH_COMMENTS)
        }
        "\"\"" if rest.starts_with("\"\"\"") => {
            let hint = "write `\\n` for a line break, and join long texts with `+`";
            found(
                closed_by("\"\"\"")?,
                0,
                &codes::SYNTAX,
                ("triple quotes", hint),
            )
        }
        _ if token.starts_with('"') && token.contains('{') => {
            let length = nested_length(rest, token.len() + MAX_NESTED_BYTES)
                .filter(|length| *length > token.len())?;
            found(
                length,
                token.len() - 1,
                &codes::BRACE_IN_TEXT,
                QUOTES_IN_TEXT,
            )
        }
        _ => return None,
    })
}

/// The length of the text literal at the start of `rest`, if quotes inside its braces do not end it.
fn nested_length(rest: &str, limit: usize) -> Option<usize> {
    let bytes = &rest.as_bytes()[..limit.min(rest.len())];
    let (mut at, mut depth) = (1, 0u32);
    loop {
        match *bytes.get(at)? {
            b'\n' => return None,
            b'\\' => at += 1,
            b'{' if depth == 0 && bytes.get(at + 1) == Some(&b'{') => at += 1,
            b'{' => depth += 1,
            b'}' => depth = depth.saturating_sub(1),
            b'"' if depth == 0 => return Some(at + 1),
            // An inner text, whose braces do not count.
            b'"' => at += 1 + bytes[at + 1..].iter().position(|it| b"\"\n".contains(it))?,
            _ => {}
        }
        if bytes.get(at) == Some(&b'\n') {
            return None;
        }
        at += 1;
    }
}
