//! Warns of a guard that is always false.

use pasc_vm::Value;

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::typed::annotated::{AnnotatedBody, Note};
use crate::typed::constant::evaluate;

pub(super) fn check(context: &mut Context<'_>, body: &AnnotatedBody) {
    for note in &body.notes {
        if let Note::Guard(guard, span) = note
            && matches!(evaluate(guard, context.types()), Ok(Value::Bool(false)))
        {
            let message = "this guard is always false, so the handler never runs";
            context.report(Diagnostic::new(&codes::GUARD_NEVER_HOLDS, *span, message));
        }
    }
}
