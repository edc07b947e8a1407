//! Ranges after `in`, in a condition or in a loop.

use pasc_vm::types::TypeId;

use super::checker::Checker;
use super::scope::Region;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast::{self, BinaryOperator};
use crate::typed::constant::{constant_int, evaluate};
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
        self.warn_of_empty_range(&from, &to, is_inclusive);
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
            self.default_type(&common)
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
        self.is_number(ty) || self.is_date(ty) || [basic.duration, basic.text].contains(&ty)
    }

    /// A named constant may be meant to empty a range, as in `0..limit`, but not to reverse it.
    fn warn_of_empty_range(&mut self, from: &Expr, to: &Expr, is_inclusive: bool) {
        let (Ok(low), Ok(high)) = (evaluate(from, self.types()), evaluate(to, self.types())) else {
            return;
        };
        let hint = if low > high {
            "write the lower bound first"
        } else if !is_inclusive && self.source.slice(from.span) == self.source.slice(to.span) {
            "`a..b` excludes `b`, and `a..=b` includes it"
        } else {
            return;
        };
        self.warn_outside_tests(empty_range(from, to).hint(hint));
    }

    /// The range of a `for`.
    pub(super) fn counted_range(&mut self, from: &ast::Expr, to: &ast::Expr) -> Option<Source> {
        let int = self.names.basic.int;
        let first = self.expr(from, Some(int));
        if let Some(day) = first.as_ref().filter(|first| self.is_date(first.ty)) {
            let hint = "count the days with `for n in 0..=date.days_between(first, last)`, and use `date.add_days(first, n)`";
            self.scope.note_rejected(to.span);
            return self.reject(self.mismatch(int, day.ty, from.span).hint(hint));
        }
        let first = first.filter(|first| self.has_type(int, first, from.span).is_some());
        let (first, end) = first.zip(self.expr_of(to, int))?;
        let bounds = constant_int(&first).zip(constant_int(&end));
        if bounds.is_some_and(|(first, end)| first > end)
            && self.is_flexible(from)
            && self.is_flexible(to)
        {
            let hint = "a loop counts up; to count down, subtract: `[10 - i for i in 0..10]`";
            self.warn_outside_tests(empty_range(&first, &end).hint(hint));
        }
        Some(Source::Range(first.into(), end.into()))
    }
}

fn empty_range(from: &Expr, to: &Expr) -> Diagnostic {
    Diagnostic::new(
        &codes::EMPTY_RANGE,
        from.span.to(to.span),
        "this range is empty",
    )
}
