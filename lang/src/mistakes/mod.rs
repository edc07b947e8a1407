//! What people bring along from other languages: the hint that leads from there to this one.
//!
//! In: diagnostics and the source that they are about. Out: the same with hints where a habit is
//! recognised, at the place where the habit shows. What is recognised is text: no grammar is needed
//! for what does not have the shape of a program.

mod around;
mod brackets;
mod constructs;
mod edits;
mod methods;
mod names;
mod outline;
mod recognise;
mod syntax;
#[cfg(test)]
mod tests;

use crate::diagnostics::{Cause, Diagnostic, Edit, Expected, Hint, codes};
use crate::source::{SourceFile, Span};
use around::Around;
pub(crate) use names::MAKE_DECIMAL;

/// Adds hints, and drops the errors that only follow from another one.
pub(crate) fn explain(diagnostics: &mut Vec<Diagnostic>, source: &SourceFile) {
    recognise::name_constructs(diagnostics, source);
    drop_closing_quotes(diagnostics, source);
    for diagnostic in diagnostics {
        // A construct has its hint already, and a name from another file is no habit.
        if matches!(diagnostic.cause, Cause::Lacks(_) | Cause::DeclaredElsewhere) {
            continue;
        }
        let (file, span) = source.find(diagnostic.span);
        let offset = diagnostic.span.start - span.start;
        diagnostic.span = span;
        let hint = find_hint(diagnostic, file);
        let moved = |span: Span| Span {
            start: span.start + offset,
            end: span.end + offset,
        };
        diagnostic.span = moved(diagnostic.span);
        if let Some(mut hint) = hint {
            if let Some(Edit::Replace(span, _)) = &mut hint.edit {
                *span = moved(*span);
            }
            diagnostic.set_hint(hint);
        }
    }
}

/// The hint for a diagnostic whose span counts from the start of `source`. The diagnostic may get a better span and message too.
fn find_hint(diagnostic: &mut Diagnostic, source: &SourceFile) -> Option<Hint> {
    let text = source.slice(diagnostic.span);
    let around = Around::of(source, diagnostic.span);
    let hint: Hint = if diagnostic.code == &codes::UNBALANCED && text == "{" {
        let (span, hint) = brackets::unclosed(source, diagnostic.span)
            .unwrap_or((diagnostic.span, "add the missing `}`".to_string()));
        diagnostic.span = span;
        hint.into()
    } else if diagnostic.code == &codes::SYNTAX {
        let expected = match diagnostic.cause {
            Cause::Syntax(expected) => expected,
            _ => Expected::Other,
        };
        let guess = syntax::guess(&around, expected)?;
        if let Some((span, message)) = guess.instead {
            diagnostic.span = span;
            diagnostic.message = message;
        }
        guess.hint
    } else if diagnostic.code == &codes::BRACE_IN_TEXT && around.after.starts_with('}') {
        "to insert a value, write it between the braces: `\"{done} of {total}\"`".into()
    } else if diagnostic.code == &codes::BAD_ESCAPE {
        r#"for a backslash, write `\\`; write a regular expression as a raw text: `r"\d+"`"#.into()
    } else if diagnostic.code == &codes::BAD_CHARACTER {
        syntax::character(text, &around)?
    } else {
        names::hint(diagnostic, text, &around)?
    };
    Some(hint)
}

/// A text in single quotes is one mistake, not one for each quote.
fn drop_closing_quotes(diagnostics: &mut Vec<Diagnostic>, source: &SourceFile) {
    let mut opened: Option<u32> = None;
    diagnostics.retain(|diagnostic| {
        if diagnostic.code != &codes::BAD_CHARACTER || source.slice(diagnostic.span) != "'" {
            return true;
        }
        let line = source.position(diagnostic.span.start).line;
        let closes = opened == Some(line);
        opened = (!closes).then_some(line);
        !closes
    });
}
