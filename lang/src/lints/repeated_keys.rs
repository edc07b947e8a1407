//! Reports a key that a map literal has twice.

use std::collections::BTreeMap;

use pasc_vm::Value;

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::typed::annotated::{AnnotatedBody, Note};
use crate::typed::constant::evaluate;
use crate::typed::*;

pub(super) fn check(context: &mut Context<'_>, body: &AnnotatedBody) {
    for note in &body.notes {
        if let Note::Keys(keys) = note {
            check_keys(context, body, keys);
        }
    }
}

fn check_keys(context: &mut Context<'_>, body: &AnnotatedBody, keys: &[Expr]) {
    let mut constants: BTreeMap<Value, Span> = BTreeMap::new();
    let mut variables: BTreeMap<LocalId, Span> = BTreeMap::new();
    for key in keys {
        let first = match key.kind {
            ExprKind::Local(local) if !body.locals[local.0].changeable => {
                *variables.entry(local).or_insert(key.span)
            }
            _ => match evaluate(key.small_literal().unwrap_or(key), context.types()) {
                Ok(value) => *constants.entry(value).or_insert(key.span),
                Err(_) => continue,
            },
        };
        if first != key.span {
            context.report(
                Diagnostic::new(
                    &codes::REPEATED_KEY,
                    key.span,
                    "this key occurs twice, so its first value is dropped",
                )
                .label(first, "the first entry")
                .hint("correct the key, or remove one of the entries"),
            );
        }
    }
}
