//! Reports values that nothing uses.
//!
//! A call may drop its result if it has an effect.

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::typed::annotated::{AnnotatedBody, Dropped, Note};
use crate::typed::behaviour::Actions;
use crate::typed::walk;
use crate::typed::*;

/// Whether a function changes one of its `var` parameters.
fn changes_arguments(function: &Function) -> bool {
    let mut actions = Actions::default();
    walk::block(&mut actions, &function.body.block);
    function
        .parameters
        .iter()
        .any(|it| actions.changed.contains(&Root::Local(it.local)))
}

pub(super) fn check(context: &mut Context<'_>, body: &AnnotatedBody, functions: &[Function]) {
    for note in &body.notes {
        if let Note::Dropped(dropped) = note {
            check_value(context, dropped, functions);
        }
    }
}

fn check_value(context: &mut Context<'_>, dropped: &Dropped, functions: &[Function]) {
    let Dropped { span, ty, actions } = dropped;
    let mut callees = actions.callees.iter().map(|it| &functions[it.0]);
    let is_message = context.names.message_of(*ty).is_some();
    // A `proc` that builds an answer usually changes the state too.
    let is_answer = is_message
        && actions.changed.is_empty()
        && callees.clone().any(|it| !it.hidden && !it.effects.messages);
    let is_refused = |it: &Diagnostic| it.span == *span && it.code == &codes::UNUSED_VALUE;
    if !is_answer && (actions.has_effect(functions) || callees.any(changes_arguments))
        || context.names.diagnostics.iter().any(is_refused)
    {
        return;
    }
    let (message, hint) = if is_message {
        (
            "this message is never sent",
            "send it with `reply`, which needs braces in a `match` arm: `=> { reply … }`",
        )
    } else if *ty == context.names.basic.bool {
        (
            "the result of this check is not used",
            "test it with `if` or `assert`",
        )
    } else {
        (
            "this value is not used",
            "assign it, or ignore it with `let _ = …`",
        )
    };
    context.report(
        Diagnostic::new(&codes::DROPPED_VALUE, *span, message)
            .hint(hint)
            .with_own_form(),
    );
}
