//! Setting a timer. A time and a delay are both a `duration`, so only a warning can tell them apart.

use super::call::Given;
use super::checker::Checker;
use super::dates::DAY_US;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::PRELUDE;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::constant::constant_int;
use crate::typed::*;

/// A constant below ten years is a length of time, and not a day in the 1970s.
const MAX_DELAY_US: i64 = 3_650 * DAY_US;

impl Checker<'_> {
    /// `set timer in delay`
    pub(super) fn set_timer_in(
        &mut self,
        timer: &ast::TimerName,
        delay: &ast::Expr,
        span: Span,
    ) -> Option<StatementKind> {
        let kind = self.set_timer(timer, delay, span)?;
        if matches!(&kind, StatementKind::SetTimer { delay, .. } if self.is_time(delay)) {
            let message = "`in` takes a delay, but this is a time since 1970, so the timer fires decades late";
            let hint = "write `at` instead of `in`";
            self.report(Diagnostic::new(&codes::TIME_OR_DELAY, delay.span, message).hint(hint));
        }
        Some(kind)
    }

    /// `set timer at time`
    pub(super) fn set_timer_at(
        &mut self,
        timer: &ast::TimerName,
        time: &ast::Expr,
        span: Span,
    ) -> Option<StatementKind> {
        let mut kind = self.set_timer(timer, time, span)?;
        if let StatementKind::SetTimer { delay, .. } = &mut kind {
            if matches!(constant_int(delay), Some(1..MAX_DELAY_US)) {
                let message =
                    "`at` takes a time since 1970, so on a real clock this timer fires at once";
                let hint = "for a delay, write `in` instead of `at`; for a time of day, add it to a date: `date.midnight(d) + 9h`";
                self.report(Diagnostic::new(&codes::TIME_OR_DELAY, time.span, message).hint(hint));
            }
            *delay = self.time_until(delay.clone())?;
        }
        Some(kind)
    }

    /// Whether a duration is certain to be a time. In `now - started`, the other value may be one too.
    fn is_time(&self, value: &Expr) -> bool {
        match &value.kind {
            ExprKind::Now => true,
            ExprKind::Arithmetic(Arithmetic::Add, left, right) => {
                self.is_time(left) || self.is_time(right)
            }
            ExprKind::Arithmetic(Arithmetic::Sub, left, right) => {
                matches!(constant_int(right), Some(..MAX_DELAY_US)) && self.is_time(left)
            }
            _ => matches!(
                self.date_call(value),
                Some("midnight" | "local_midnight" | "from_local")
            ),
        }
    }

    fn set_timer(
        &mut self,
        timer: &ast::TimerName,
        delay: &ast::Expr,
        span: Span,
    ) -> Option<StatementKind> {
        let may = self.may_act(span, "set a timer");
        let timer = self.timer_and_key(timer);
        let delay = self.expr_of(delay, self.names.basic.duration);
        let (timer, key) = timer?;
        self.note_timer(timer);
        let delay = delay?;
        if !may {
            return None;
        }
        Some(StatementKind::SetTimer { timer, key, delay })
    }

    /// The delay from `now` until a time; zero if the time has passed.
    fn time_until(&mut self, time: Expr) -> Option<Expr> {
        let span = time.span;
        self.scope.effects.time = true;
        let now = Expr::new(ExprKind::Now, time.ty, span);
        let given = vec![Given::Value(time), Given::Value(now)];
        self.library_value(PRELUDE, "time_until", given, span)
    }
}
