//! Refuses a value of `debug` that has side effects, because servers do not compute it.

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::typed::Function;
use crate::typed::annotated::{AnnotatedBody, Note};

pub(super) fn check(context: &mut Context<'_>, body: &AnnotatedBody, functions: &[Function]) {
    for note in &body.notes {
        if let Note::Debugged(span, actions) = note
            && actions.has_effect(functions)
        {
            let message = "the value of `debug` cannot have side effects";
            let hint = "servers skip `debug`, so compute the value in a `let` before it";
            context.report(Diagnostic::new(&codes::NO_EFFECTS, *span, message).hint(hint));
        }
    }
}
