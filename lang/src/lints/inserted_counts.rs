//! Reports `{4}` in a text, in a program that uses regular expressions. `"[0-9]{4}"` inserts the number, and so is `[0-9]4`.

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::typed::annotated::Note;

pub(super) fn check(context: &mut Context<'_>) {
    let notes = context.program.bodies.iter().flat_map(|body| &body.notes);
    if !notes.clone().any(|note| matches!(note, Note::Regex)) {
        return;
    }
    for note in notes {
        if let Note::InsertedNumber(span) = note {
            let message = "this inserts a number into the text, and repeats nothing";
            let hint = r#"write a regular expression as a raw text, as in `r"\d{4}"`"#;
            context.report(Diagnostic::new(&codes::COUNT_IN_PATTERN, *span, message).hint(hint));
        }
    }
}
