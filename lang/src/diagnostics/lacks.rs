//! The wording for constructs that the language lacks, as far as several stages share it.

use super::cause::Cause;
use super::codes::Code;
use super::diagnostic::Diagnostic;
use crate::source::Span;

pub(crate) const QUOTES_IN_TEXT: (&str, &str) = (
    "quote directly after `{` in a text",
    "for a literal brace, write `{{`; to insert a value that begins with a quote, put it in parentheses",
);

pub(crate) const HASH_COMMENTS: (&str, &str) = (
    "`#` comments",
    "comments start with `//` and end with the line",
);

pub(crate) const CAPITALIZED_OPTIONS: (&str, &str) = (
    "`Some`, `None`, `Ok` or `Err`",
    "an option is `some(x)` or `none`; for a result, declare an enum or use `attempt`",
);

pub(crate) const ATTRIBUTES: (&str, &str) = (
    "attributes or decorators",
    "leave it out; all values can be copied, compared and sent",
);

/// The error for a construct with this name, and the hint that says what to write instead.
pub(crate) fn lacks(
    code: &'static Code,
    span: Span,
    (name, hint): (&'static str, &str),
) -> Diagnostic {
    Diagnostic::new(code, span, format!("pasc has no {name}"))
        .hint(hint)
        .because(Cause::Lacks(name))
}
