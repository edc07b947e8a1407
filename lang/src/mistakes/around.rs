//! The source text around a diagnostic, in which mistakes are recognised.

use crate::source::{SourceFile, Span};

/// The most lines of comments that are looked through.
const MAX_COMMENTS: usize = 100;

/// The text around a place.
pub(super) struct Around<'s> {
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
            before: text.get(..start).unwrap_or(""),
            found: source.slice(span),
            after: after.split('\n').next().unwrap_or(""),
        }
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
