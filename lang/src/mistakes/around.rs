//! The source text around a diagnostic, in which mistakes are recognised.

use crate::diagnostics::Edit;
use crate::source::{SourceFile, Span};

/// The most lines of comments that are looked through.
const MAX_COMMENTS: usize = 100;

/// The text around a place.
pub(super) struct Around<'s> {
    /// The whole file.
    pub(super) file: &'s str,
    /// Everything before the place.
    pub(super) before: &'s str,
    /// The place itself.
    pub(super) found: &'s str,
    /// The rest of its line.
    pub(super) after: &'s str,
}

impl<'s> Around<'s> {
    pub(super) fn of(source: &'s SourceFile, span: Span) -> Around<'s> {
        let text = source.text.as_str();
        let (start, end) = (span.start as usize, span.end as usize);
        let after = text.get(end..).unwrap_or("");
        Around {
            file: text,
            before: text.get(..start).unwrap_or(""),
            found: source.slice(span),
            after: after.split('\n').next().unwrap_or(""),
        }
    }

    /// The edit that writes `code` in place of what was found.
    pub(super) fn replace(&self, code: impl Into<String>) -> Option<Edit> {
        self.replace_around(0, 0, code)
    }

    /// The same, which also replaces so many bytes `before` and `after` the place.
    pub(super) fn replace_around(
        &self,
        before: usize,
        after: usize,
        code: impl Into<String>,
    ) -> Option<Edit> {
        let start = self.before.len();
        let span = Span::new(start.checked_sub(before)?, start + self.found.len() + after);
        Some(Edit::Replace(span, code.into()))
    }

    /// The edit that writes `code` in place of `old`, if [`Around::tail`] ends with that.
    pub(super) fn replace_last(&self, old: &str, code: impl Into<String>) -> Option<Edit> {
        let start = self.tail().strip_suffix(old)?.len();
        Some(Edit::Replace(
            Span::new(start, start + old.len()),
            code.into(),
        ))
    }

    /// The part of the line before the place.
    pub(super) fn line(&self) -> &'s str {
        self.before.rsplit('\n').next().unwrap_or("").trim_start()
    }

    /// Everything before the place, without white space and comments at its end.
    pub(super) fn tail(&self) -> &'s str {
        let mut tail = self.before.trim_end();
        for _ in 0..MAX_COMMENTS {
            let start = tail.rfind('\n').map_or(0, |newline| newline + 1);
            let Some(comment) = tail[start..]
                .find("//")
                .filter(|_| !tail[start..].contains('"'))
            else {
                break;
            };
            tail = tail[..start + comment].trim_end();
        }
        tail
    }

    /// The last word before the place.
    pub(super) fn last_word(&self) -> &'s str {
        word_at_end(self.tail())
    }

    /// The first word of the line.
    pub(super) fn first_word(&self) -> &'s str {
        word_at_start(self.line())
    }

    /// The last word, if the line before the place holds nothing else.
    pub(super) fn last_word_of_line(&self) -> &str {
        let line = self.line();
        if line.trim_end() == self.last_word() {
            line
        } else {
            ""
        }
    }
}

pub(super) fn is_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// Whether the code is a name, possibly with fields.
pub(super) fn is_path(code: &str) -> bool {
    code.starts_with(|c: char| c.is_ascii_lowercase())
        && code.chars().all(|c| is_word(c) || c == '.')
}

/// The word with which a text ends.
pub(super) fn word_at_end(text: &str) -> &str {
    let start = text.rfind(|c: char| !is_word(c)).map_or(0, |at| {
        at + text[at..].chars().next().map_or(1, char::len_utf8)
    });
    &text[start..]
}

/// The word with which a text begins.
pub(super) fn word_at_start(text: &str) -> &str {
    let end = text.find(|c: char| !is_word(c));
    &text[..end.unwrap_or(text.len())]
}
