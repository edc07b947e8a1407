//! `Date` of `std.date` as a value of the language: its literal, and the difference of two dates.

use pasc_vm::types::TypeId;

use super::call::Given;
use super::checker::Checker;
use super::scope::Region;
use super::sketch::Sketch;
use crate::diagnostics::{Diagnostic, Hint, codes};
use crate::resolve::DATE;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::annotated::Note;
use crate::typed::constant::{constant_int, date_exists};
use crate::typed::*;

pub(super) const MOVE_A_DATE: &str = "to move a date, write `date.add_days(d, n)` or `date.add_months(d, n)`; for the date of a time, write `date.of(time)`";

impl Checker<'_> {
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

    /// `Date { … }`, which fails at run time if there is no such day. A lint checks constants.
    pub(super) fn built_date(&mut self, fields: Vec<Expr>, span: Span) -> Option<Expr> {
        let is_exempt = self.is_in_library() || self.scope.unchecked.contains(&span);
        if !is_exempt {
            self.note_outside_tests(Note::Date(fields.clone(), span));
        }
        let is_constant = self.scope.region == Region::Constant
            || fields.iter().all(|it| constant_int(it).is_some());
        let date = Expr::new(ExprKind::Record(fields), self.names.date?, span);
        if is_exempt || is_constant {
            return Some(date);
        }
        self.library_value(DATE, "_checked", vec![Given::Value(date)], span)
    }

    /// `d.add_days(1)` is `date.add_days(d, 1)`.
    pub(super) fn date_method(
        &mut self,
        base: Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        if name.text == "unchecked" {
            let [] = self.arguments(name, arguments)?;
            return Some(base);
        }
        let expected = self.names.functions[self.names.function(DATE, &name.text)?]
            .declared
            .parameters
            .len()
            - 1;
        if arguments.len() != expected {
            self.wrong_count(name, expected, arguments.len(), None);
            return None;
        }
        let given = [Given::Value(base)]
            .into_iter()
            .chain(arguments.iter().map(Given::Written));
        self.library_value(DATE, &name.text, given.collect(), span)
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
            Sketch::Known(ty) if self.names.is_date(ty) => Some(ty),
            _ => hint,
        }
    }

    /// Reports a comparison of a time with a date. As a time, the date would stand only for its first instant.
    pub(super) fn refuse_time_and_date(&mut self, left: &Expr, right: &Expr) -> Option<()> {
        let is_time = |value: &Expr| value.ty == self.names.basic.duration;
        let is_day = |value: &Expr| {
            self.names.is_date(value.ty) || is_quoted_date(self.source.slice(value.span))
        };
        if is_time(left) && is_day(right) || is_day(left) && is_time(right) {
            let hint = "compare the date of the time: `date.of(time)`, from `std.date`";
            return self.reject(self.mismatch(left.ty, right.ty, right.span).hint(hint));
        }
        Some(())
    }

    /// The hint for a date at `span` that lacks its quotes, or stands where a time is expected.
    pub(super) fn how_to_write_date(&self, expected: TypeId, span: Span) -> Option<Hint> {
        let code = self.source.slice(span);
        if self.names.is_date(expected) && parse(code).is_some() {
            let quoted = format!("\"{code}\"");
            return Some(Hint::replacing(
                format!("put the date in quotes: `{quoted}`"),
                span,
                quoted,
            ));
        }
        (expected == self.names.basic.duration && is_quoted_date(code)).then(|| {
            format!("for the time at which this date begins, write `date.midnight({code})`").into()
        })
    }

    /// The hint for a function of `std.date` that takes a date, and is called as a method or without its module.
    pub(super) fn how_to_call_on_date(&self, name: &str) -> Option<Hint> {
        let (_, rest) = pasc_stdlib::module(DATE)?.split_once(&format!("\nfn {name}("))?;
        let first_parameter = rest.split([',', ')']).next()?;
        first_parameter.ends_with(": Date").then(|| {
            format!(
                "call it as `date.{name}(…)`, from `std.date`, with the date as its first argument"
            )
            .into()
        })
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
    let date = [year?, month?, day?];
    (parts.next().is_none() && date_exists(date)).then_some(date)
}

fn is_quoted_date(code: &str) -> bool {
    code.starts_with('"') && parse(code.trim_matches('"')).is_some()
}
