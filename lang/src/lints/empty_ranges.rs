//! Reports a range between constants that holds nothing.

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::typed::Expr;
use crate::typed::annotated::{AnnotatedBody, Note};
use crate::typed::constant::{constant_int, evaluate};

pub(super) fn check(context: &mut Context<'_>, body: &AnnotatedBody) {
    for note in &body.notes {
        match note {
            Note::Range {
                from,
                to,
                is_inclusive,
            } => check_range(context, from, to, *is_inclusive),
            Note::CountedRange(from, to) => check_loop(context, from, to),
            _ => {}
        }
    }
}

/// A named constant may be meant to empty a range, as in `0..limit`, but not to reverse it.
fn check_range(context: &mut Context<'_>, from: &Expr, to: &Expr, is_inclusive: bool) {
    let (Ok(low), Ok(high)) = (
        evaluate(from, context.types()),
        evaluate(to, context.types()),
    ) else {
        return;
    };
    let hint = if low > high {
        "write the lower bound first"
    } else if !is_inclusive && context.source.slice(from.span) == context.source.slice(to.span) {
        "`a..b` excludes `b`, and `a..=b` includes it"
    } else {
        return;
    };
    context.report(empty_range(from, to).hint(hint));
}

fn check_loop(context: &mut Context<'_>, from: &Expr, to: &Expr) {
    let bounds = constant_int(from).zip(constant_int(to));
    if bounds.is_some_and(|(first, end)| first > end) {
        let hint = "a loop counts up; to count down, subtract: `[10 - i for i in 0..10]`";
        context.report(empty_range(from, to).hint(hint));
    }
}

fn empty_range(from: &Expr, to: &Expr) -> Diagnostic {
    Diagnostic::new(
        &codes::EMPTY_RANGE,
        from.span.to(to.span),
        "this range is empty",
    )
}
