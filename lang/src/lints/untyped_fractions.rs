//! Reports a fraction that is a `float` only by default, in a program that has decimals. `19.99` was probably meant to be exact.

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::typed::annotated::{AnnotatedBody, Note};

pub(super) fn check(context: &mut Context<'_>, body: &AnnotatedBody) {
    if context.names.decimal.is_none() {
        return;
    }
    // Code with an error may have been typed without its context.
    let mut settled = body.rejected.clone();
    settled.extend(body.notes.iter().filter_map(|note| match note {
        Note::Exact(span) => Some(*span),
        _ => None,
    }));
    for note in &body.notes {
        let Note::UntypedFraction(span, ty) = *note else {
            continue;
        };
        if settled.iter().any(|it| it.contains(span)) {
            continue;
        }
        settled.push(span);
        let float = context.types().name(ty);
        let exact = float.replace("float", "Decimal");
        let message = "nothing says whether this is a `Decimal` or a `float`";
        let error = Diagnostic::new(&codes::UNTYPED_FRACTION, span, message);
        context.report(match declared_name(context, span) {
            Some(name) => {
                let written = context.source.slice(name);
                let hint = format!("for money, declare it as `{written}: {exact}`; for an approximate number, as `{written}: {float}`");
                error.hint(hint).with_own_form()
            }
            None => error.hint(format!("name the value, and declare its type: `let rate: {exact} = …`")),
        });
    }
}

/// The name in `let name = value`, `var name = value` or `const name = value`.
fn declared_name(context: &Context<'_>, value: Span) -> Option<Span> {
    let before = context.source.text.get(..value.start as usize)?;
    let head = before
        .trim_end_matches([' ', '-', '('])
        .strip_suffix('=')?
        .trim_end();
    let keyword = head.trim_end_matches(|it: char| it.is_ascii_alphanumeric() || it == '_');
    let declares = ["let ", "var ", "const "]
        .iter()
        .any(|it| keyword.ends_with(it));
    declares.then(|| Span::new(keyword.len(), head.len()))
}
