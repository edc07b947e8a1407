//! Ranges after `in`, in a condition or in a loop.

use pasc_vm::types::TypeId;

use super::checker::Checker;
use super::scope::Region;
use crate::source::Span;
use crate::syntax::ast::{self, BinaryOperator};
use crate::typed::annotated::Note;
use crate::typed::*;

impl Checker<'_> {
    /// `value in from..to`. Each of the three is computed once, in this order.
    pub(super) fn in_range(
        &mut self,
        operands: [&ast::Expr; 3],
        is_inclusive: bool,
        span: Span,
    ) -> Option<Expr> {
        let [mut value, mut from, mut to] = self.range_operands(operands)?;
        if !self.has_ranges(value.ty) {
            let hint =
                "a range holds numbers, durations, dates or text; compare other values with `<=`";
            self.bad_operand(BinaryOperator::In, value.ty, span, hint);
            return None;
        }
        self.note_outside_tests(Note::Range {
            from: from.clone(),
            to: to.clone(),
            is_inclusive,
        });
        // A constant has no effects, and no variables either.
        let before = if self.scope.region == Region::Constant {
            Vec::new()
        } else {
            self.computed_first("value", vec![&mut value, &mut from, &mut to])?
        };
        let upper = if is_inclusive {
            Comparison::LessEqual
        } else {
            Comparison::Less
        };
        let bool = self.names.basic.bool;
        let compare = |comparison, bound: Expr| {
            let kind = ExprKind::Compare(comparison, value.clone().into(), bound.into());
            Expr::new(kind, bool, span).into()
        };
        let kind = ExprKind::And(compare(Comparison::GreaterEqual, from), compare(upper, to));
        Some(Expr::new(kind, bool, span).after(before, span))
    }

    /// A value and the bounds of a range, which all have one type.
    pub(super) fn range_operands(&mut self, operands: [&ast::Expr; 3]) -> Option<[Expr; 3]> {
        let [value, from, to] = operands;
        let hint = if self.is_flexible(value) {
            let common = self.common_sketch(operands);
            self.defaulted(&common, value.span)
        } else {
            None
        };
        let Some(value) = self.expr(value, hint) else {
            self.find_errors([from, to]);
            return None;
        };
        let [from, to] = [from, to].map(|written| {
            let bound = self.expr(written, Some(value.ty))?;
            self.refuse_time_and_date(&value, &bound)?;
            self.has_type(value.ty, &bound, written.span)?;
            Some(bound)
        });
        Some([value, from?, to?])
    }

    /// Whether values of this type can be the bounds of a range, after `in` or in a pattern.
    pub(super) fn has_ranges(&self, ty: TypeId) -> bool {
        let basic = self.names.basic;
        self.is_number(ty) || self.names.is_date(ty) || [basic.duration, basic.text].contains(&ty)
    }

    /// The range of a `for`.
    pub(super) fn counted_range(&mut self, from: &ast::Expr, to: &ast::Expr) -> Option<Source> {
        let int = self.names.basic.int;
        let first = self.expr(from, Some(int));
        if let Some(day) = first.as_ref().filter(|first| self.names.is_date(first.ty)) {
            let sign = if self.source.slice(from.span.to(to.span)).contains("..=") {
                "..="
            } else {
                ".."
            };
            let hint = format!(
                "count the days with `for n in 0{sign}date.days_between(first, last)`, and use `date.add_days(first, n)`"
            );
            self.scope.note_rejected(to.span);
            return self.reject(self.mismatch(int, day.ty, from.span).hint(hint));
        }
        let first = first.filter(|first| self.has_type(int, first, from.span).is_some());
        let (first, end) = first.zip(self.expr_of(to, int))?;
        if self.is_flexible(from) && self.is_flexible(to) {
            self.note_outside_tests(Note::CountedRange(first.clone(), end.clone()));
        }
        Some(Source::Range(first.into(), end.into()))
    }
}
