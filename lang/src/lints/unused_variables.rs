//! Warns of variables and parameters that are never used.

use std::collections::BTreeMap;

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::typed::annotated::AnnotatedBody;

/// In code with an error, any mention of a name after its declaration counts as a use.
pub(super) fn check(context: &mut Context<'_>, body: &AnnotatedBody) {
    if !body.is_finished {
        return;
    }
    let mut last_mentions = BTreeMap::new();
    for span in &body.rejected {
        let mut offset = span.start as usize;
        let code = context.source.slice(*span).as_bytes();
        for word in code.split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'_') {
            last_mentions.insert(word, offset);
            offset += word.len() + 1;
        }
    }
    let functions = body
        .unused_functions
        .iter()
        .map(|(name, span)| (name, *span));
    let locals = body
        .locals
        .iter()
        .filter(|local| !local.used && local.ty.is_some())
        .map(|local| (&local.name, local.span));
    for (name, span) in functions.chain(locals) {
        let mention = last_mentions.get(name.as_bytes());
        if !name.starts_with('_') && mention.is_none_or(|offset| *offset < span.end as usize) {
            let message = format!("`{name}` is never used");
            let hint = format!("if this is intentional, rename it to `_{name}`");
            context.report(Diagnostic::new(&codes::UNUSED_VARIABLE, span, message).hint(hint));
        }
    }
}
