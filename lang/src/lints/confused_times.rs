//! Reports a timer that is given a time for a delay, or the reverse. Both are a `duration`, so types cannot tell them apart.

use super::{Context, DAY_US};
use crate::diagnostics::{Diagnostic, codes};
use crate::typed::annotated::{AnnotatedBody, Note};
use crate::typed::constant::constant_int;
use crate::typed::*;

/// A constant below ten years is a length of time, and not a day in the 1970s.
const MAX_DELAY_US: i64 = 3_650 * DAY_US;

pub(super) fn check(context: &mut Context<'_>, body: &AnnotatedBody) {
    for note in &body.notes {
        match note {
            Note::TimerIn(delay) if is_time(context, delay) => {
                let message = "`in` takes a delay, but this is a time since 1970, so the timer fires decades late";
                let hint = "write `at` instead of `in`";
                context
                    .report(Diagnostic::new(&codes::TIME_OR_DELAY, delay.span, message).hint(hint));
            }
            Note::TimerAt(time, span) if matches!(constant_int(time), Some(1..MAX_DELAY_US)) => {
                let message =
                    "`at` takes a time since 1970, so on a real clock this timer fires at once";
                let hint = "for a delay, write `in` instead of `at`; for a time of day, add it to a date: `date.midnight(d) + 9h`";
                context.report(Diagnostic::new(&codes::TIME_OR_DELAY, *span, message).hint(hint));
            }
            _ => {}
        }
    }
}

/// Whether a duration is certain to be a time. In `now - started`, the other value may be one too.
fn is_time(context: &Context<'_>, value: &Expr) -> bool {
    match &value.kind {
        ExprKind::Now => true,
        ExprKind::Arithmetic(Arithmetic::Add, left, right) => {
            is_time(context, left) || is_time(context, right)
        }
        ExprKind::Arithmetic(Arithmetic::Sub, left, right) => {
            matches!(constant_int(right), Some(..MAX_DELAY_US)) && is_time(context, left)
        }
        _ => matches!(
            context.date_call(value),
            Some("midnight" | "local_midnight" | "from_local")
        ),
    }
}
