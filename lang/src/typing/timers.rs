//! Setting a timer.

use super::call::Given;
use super::checker::Checker;
use crate::resolve::PRELUDE;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::annotated::Note;
use crate::typed::*;

impl Checker<'_> {
    /// `set timer in delay`
    pub(super) fn set_timer_in(
        &mut self,
        timer: &ast::TimerName,
        delay: &ast::Expr,
        span: Span,
    ) -> Option<StatementKind> {
        let kind = self.set_timer(timer, delay, span)?;
        if let StatementKind::SetTimer { delay, .. } = &kind {
            self.note(Note::TimerIn(delay.clone()));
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
            self.note(Note::TimerAt(delay.clone(), time.span));
            *delay = self.time_until(delay.clone())?;
        }
        Some(kind)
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
