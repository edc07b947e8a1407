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
        _ if token.len() > 1 && token.starts_with('"') && token.ends_with('"') => {
            let length = super::quoted::nested(rest, token.len())?.length;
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
