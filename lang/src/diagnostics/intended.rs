//! The comment `// intended: E0513`, which says that a likely mistake on its line is none.

use super::{Cause, Diagnostic};
use crate::source::{SourceFile, Span};

const START: &str = "// intended:";

/// From the start of a diagnostic to the end of its line.
fn rest_of_line(diagnostic: &Diagnostic, source: &SourceFile) -> Span {
    let (file, span) = source.find(diagnostic.span);
    let rest = file.text.get(span.start as usize..).unwrap_or("");
    let length = rest.lines().next().unwrap_or("").trim_end().len();
    let start = diagnostic.span.start as usize;
    Span::new(start, start + length)
}

pub(crate) fn is_intended(diagnostic: &Diagnostic, source: &SourceFile) -> bool {
    let line = source.slice(rest_of_line(diagnostic, source));
    line.split_once(START)
        .is_some_and(|(_, codes)| codes.contains(diagnostic.code.number))
}

/// Ends the hint with the comment, unless the hint has a more specific way to confirm the code.
pub(crate) fn mention(diagnostic: &mut Diagnostic) {
    if diagnostic.cause == Cause::HasOwnForm {
        return;
    }
    let way = format!(
        "if you mean it, end the line with `{START} {}`",
        diagnostic.code.number
    );
    diagnostic.hint = Some(match diagnostic.hint.take() {
        Some(hint) => format!("{hint}; {way}"),
        None => way,
    });
}
