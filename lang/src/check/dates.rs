//! `Date` of `std.date` as a value of the language: its literal, and the difference of two dates.

use pasc_vm::types::TypeId;

use super::call::Given;
use super::checker::Checker;
use super::sketch::Sketch;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::DATE;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

pub(super) const MOVE_A_DATE: &str = "to move a date, write `date.add_days(d, n)` or `date.add_months(d, n)`; for the date of a time, write `date.of(time)`";

impl Checker<'_> {
    pub(super) fn is_date(&self, ty: TypeId) -> bool {
        self.names.date == Some(ty)
    }

    /// A literal such as `"2030-01-31"`, where a `Date` is expected.
    pub(super) fn date_literal(&mut self, text: &str, span: Span) -> Option<Expr> {
        let Some(fields) = parse(text) else {
            let message = format!("invalid date {text:?}");
            let hint = "write a day of the calendar as year, month and day: `\"2030-01-31\"`";
            return self.reject(Diagnostic::new(&codes::MISMATCH, span, message).hint(hint));
        };
        let fields = fields.map(|field| self.number(field, span));
        let kind = ExprKind::Record(fields.into());
        Some(Expr::new(kind, self.names.date?, span))
    }

    /// The hint for the operands of `-`, from the hint for its result. A duration may be the difference of two dates.
    pub(super) fn subtracted_type(
        &mut self,
        right: &ast::Expr,
        hint: Option<TypeId>,
    ) -> Option<TypeId> {
        if self.names.date.is_none() || hint != Some(self.names.basic.duration) {
            return hint;
        }
        match self.sketch(right) {
            Sketch::Text => self.names.date,
            Sketch::Known(ty) if self.is_date(ty) => Some(ty),
            _ => hint,
        }
    }

    pub(super) fn date_difference(&mut self, left: Expr, right: Expr, span: Span) -> Option<Expr> {
        let given = vec![Given::Value(left), Given::Value(right)];
        self.library_value(DATE, "_difference", given, span)
    }
}

/// The year, month and day of a date that exists, in the form that `date.parse` accepts.
fn parse(text: &str) -> Option<[i64; 3]> {
    let mut parts = text.split('-');
    let [year, month, day] = [4, 2, 2].map(|length| {
        let part = parts.next()?;
        if part.len() != length || !part.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        part.parse::<i64>().ok()
    });
    let (year @ 1.., month @ 1..=12, day, None) = (year?, month?, day?, parts.next()) else {
        return None;
    };
    let is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    let days = match month {
        2 => 28 + i64::from(is_leap),
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    };
    (1..=days).contains(&day).then_some([year, month, day])
}
