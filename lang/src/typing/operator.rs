//! Types of operators.

use pasc_vm::natives::Native;
use pasc_vm::types::{Type, TypeId};

use super::call::Given;
use super::checker::Checker;
use super::dates::MOVE_A_DATE;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::PRELUDE;
use crate::source::Span;
use crate::syntax::ast::{self, BinaryOperator, UnaryOperator};
use crate::typed::annotated::{Note, Target};
use crate::typed::*;

impl Checker<'_> {
    pub(super) fn unary(
        &mut self,
        operator: UnaryOperator,
        operand: &ast::Expr,
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        let basic = self.names.basic;
        let hint = hint.filter(|ty| self.has_fractions(*ty));
        match operator {
            UnaryOperator::Not => {
                let operand = self.expr_of(operand, basic.bool)?;
                Some(Expr::new(ExprKind::Not(operand.into()), basic.bool, span))
            }
            UnaryOperator::Negate => {
                // The least `int` has no positive counterpart.
                let literal = match operand.kind {
                    ast::ExprKind::Int(value) if hint.is_none() => Some((value, basic.int)),
                    ast::ExprKind::Duration(micros) => Some((micros, basic.duration)),
                    _ => None,
                };
                if let Some((value, ty)) = literal {
                    let kind = ExprKind::Int((value as i64).wrapping_neg());
                    return Some(Expr::new(kind, ty, span));
                }
                let operand = self.expr(operand, hint)?;
                let ty = operand.ty;
                if self.is_decimal(ty) {
                    return self.negated_decimal(operand, span);
                }
                if let ExprKind::Float(number) = operand.kind {
                    return Some(Expr::new(ExprKind::Float(-number), ty, span));
                }
                if ty == basic.float {
                    return Some(self.native_expr(Native::FloatNegate, vec![operand], span));
                }
                if ty != basic.duration && ty != basic.int {
                    return self.reject(self.mismatch(basic.int, ty, operand.span));
                }
                let kind = ExprKind::Negate(operand.into());
                Some(Expr::new(kind, ty, span))
            }
        }
    }

    pub(super) fn binary(
        &mut self,
        operator: BinaryOperator,
        left: &ast::Expr,
        right: &ast::Expr,
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        use BinaryOperator as Op;
        let basic = self.names.basic;
        let kind = match operator {
            Op::And | Op::Or => {
                let left = self.expr_of(left, basic.bool);
                let right = self.expr_of(right, basic.bool);
                let (left, right) = (left?.into(), right?.into());
                if operator == Op::And {
                    ExprKind::And(left, right)
                } else {
                    ExprKind::Or(left, right)
                }
            }
            Op::In | Op::NotIn => {
                let contains = self.contains(left, right, span)?;
                if operator == Op::In {
                    contains
                } else {
                    ExprKind::Not(Expr::new(contains, basic.bool, span).into())
                }
            }
            Op::Equal
            | Op::NotEqual
            | Op::Less
            | Op::LessEqual
            | Op::Greater
            | Op::GreaterEqual => {
                let (left, right) = self.operands(left, right, None)?;
                self.refuse_time_and_date(&left, &right)?;
                if left.ty != right.ty {
                    return self.unlike_operands(&left, &right, None);
                }
                self.comparison(operator, left, right, span)?
            }
            Op::WholeDiv => return self.whole_quotient(left, right, span),
            Op::Add | Op::Sub | Op::Mul | Op::Div | Op::Rem => {
                return self.calculation(operator, left, right, hint, span);
            }
        };
        Some(Expr::new(kind, basic.bool, span))
    }

    /// `left in right`
    fn contains(&mut self, left: &ast::Expr, right: &ast::Expr, span: Span) -> Option<ExprKind> {
        if let ast::ExprKind::Range(from, to, is_inclusive) = &right.kind {
            return Some(self.in_range([left, from, to], *is_inclusive, span)?.kind);
        }
        let hint = self.searched_type(right, left);
        let Some(right) = self.expr(right, hint) else {
            self.expr(left, None);
            return None;
        };
        match self.types().get(right.ty) {
            Some(
                &(Type::Map { key, .. }
                | Type::Set { element: key }
                | Type::OrderedMap { key, .. }
                | Type::OrderedSet { element: key }),
            ) => {
                let left = self.expr_of(left, key)?;
                Some(ExprKind::Contains(left.into(), right.into()))
            }
            Some(&Type::List { element }) => {
                let left = self.expr_of(left, element)?;
                Some(ExprKind::ListContains(left.into(), right.into()))
            }
            Some(Type::Text | Type::Bytes) => {
                let function = self.receiver(right.ty).prelude_function("occurs_in");
                let given = vec![Given::Written(left), Given::Value(right)];
                Some(self.library_value(PRELUDE, &function, given, span)?.kind)
            }
            _ => {
                let message = format!(
                    "`in` needs a collection, found `{}`",
                    self.type_name(right.ty)
                );
                self.report(Diagnostic::new(
                    &codes::NOT_A_COLLECTION,
                    right.span,
                    message,
                ));
                self.expr(left, None);
                None
            }
        }
    }

    /// `+` and its like.
    fn calculation(
        &mut self,
        operator: BinaryOperator,
        left: &ast::Expr,
        right: &ast::Expr,
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        use BinaryOperator as Op;
        let basic = self.names.basic;
        let scales = matches!(operator, Op::Mul | Op::Div);
        let written = [left, right];
        let (left, right, ty) = if scales {
            let (mut left, mut right) = self.factors(left, right, hint)?;
            self.make_exact(written, [&mut left, &mut right], hint)?;
            let ty = match (operator, left.ty, right.ty) {
                (Op::Mul, a, b) if (a, b) == (basic.int, basic.duration) => b,
                (_, a, b) if (a, b) == (basic.duration, basic.int) => a,
                (Op::Div, a, b) if (a, b) == (basic.duration, basic.duration) => basic.int,
                (_, a, b) if self.is_decimal(a) && (a == b || b == basic.int) => a,
                (_, a, b) if a == basic.int && self.is_decimal(b) => b,
                (_, a, b) if a == b => {
                    self.arithmetic(operator, a, span)?;
                    a
                }
                (Op::Mul, a, b) if a == basic.int || b == basic.int => {
                    self.refuse_repetition(if a == basic.int { b } else { a }, span)?;
                    return self.unlike_operands(&left, &right, hint);
                }
                _ => return self.unlike_operands(&left, &right, hint),
            };
            (left, right, ty)
        } else {
            let hint = if operator == Op::Sub {
                self.subtracted_type(right, hint)
            } else {
                hint
            };
            let (mut left, mut right) = self.operands(left, right, hint)?;
            let is_exact = left.ty != right.ty
                && written.iter().any(|operand| self.ignores_context(operand))
                && self.make_exact(written, [&mut left, &mut right], hint)?;
            if is_exact {
                return self.decimal_operation(operator, left, right, span);
            }
            if left.ty != right.ty {
                return self.unlike_operands(&left, &right, hint);
            }
            let ty = left.ty;
            if operator == Op::Sub && self.names.is_date(ty) {
                return self.date_difference(left, right, span);
            }
            (left, right, ty)
        };
        if self.is_decimal(ty) {
            return self.decimal_operation(operator, left, right, span);
        }
        let operator = match operator {
            Op::Mul if ty != basic.float => Arithmetic::Mul,
            Op::Div if ty != basic.float => Arithmetic::Div,
            _ => self.arithmetic(operator, ty, span)?,
        };
        if operator == Arithmetic::Mul {
            self.note_conversion(&left, Target::Product);
            self.note_conversion(&right, Target::Product);
        }
        let divisor = right.span;
        let kind = ExprKind::Arithmetic(operator, left.into(), right.into());
        let value = Expr::new(kind, ty, span);
        if operator == Arithmetic::Div && ty == basic.int {
            self.note(Note::Divisor(divisor));
            if written.iter().all(|it| self.is_flexible(it)) {
                self.note_outside_tests(Note::LiteralQuotient(value.clone()));
            }
        }
        Some(value)
    }

    /// `left div right`
    fn whole_quotient(&mut self, left: &ast::Expr, right: &ast::Expr, span: Span) -> Option<Expr> {
        let basic = self.names.basic;
        let left = self.expr(left, None)?;
        if left.ty != basic.int && left.ty != basic.duration {
            let hint = "`div` divides two `int`s or two durations; for other numbers, write `(a / b).to_int()`";
            self.bad_operand(BinaryOperator::WholeDiv, left.ty, span, hint);
            return None;
        }
        let right = self.expr_of(right, left.ty)?;
        let kind = ExprKind::Arithmetic(Arithmetic::Div, left.into(), right.into());
        Some(Expr::new(kind, basic.int, span))
    }

    /// Reports `*` on a text, bytes or a list, which repeats the value in other languages.
    pub(super) fn refuse_repetition(&mut self, ty: TypeId, span: Span) -> Option<()> {
        let hint = match self.types().get(ty) {
            Some(Type::Text | Type::Bytes) => "to repeat it, use `.repeat(n)`",
            Some(Type::List { .. }) => {
                "to repeat an element, use a comprehension: `[x for _ in 0..n]`"
            }
            _ => return Some(()),
        };
        self.bad_operand(BinaryOperator::Mul, ty, span, hint);
        None
    }

    /// The operands of `*` or `/`. Their types may differ, so only one that is made of number literals takes the type of the other.
    fn factors(
        &mut self,
        left: &ast::Expr,
        right: &ast::Expr,
        hint: Option<TypeId>,
    ) -> Option<(Expr, Expr)> {
        let (is_left_open, is_right_open) = (self.is_open_number(left), self.is_open_number(right));
        if is_left_open && is_right_open {
            return self.operands(left, right, hint.filter(|ty| self.has_fractions(*ty)));
        }
        let (first, second) = if is_left_open {
            (right, left)
        } else {
            (left, right)
        };
        let first = self.expr(first, None);
        let ty = first
            .as_ref()
            .map(|first| first.ty)
            .filter(|ty| self.has_fractions(*ty));
        let second = self.expr(second, ty.filter(|_| is_left_open || is_right_open));
        if is_left_open {
            second.zip(first)
        } else {
            first.zip(second)
        }
    }

    /// Two operands that should have one type. A literal whose type depends on its context takes
    /// it from the other operand.
    fn operands(
        &mut self,
        left: &ast::Expr,
        right: &ast::Expr,
        hint: Option<TypeId>,
    ) -> Option<(Expr, Expr)> {
        if hint.is_none() && self.is_flexible(left) {
            return self.flexible_operands(left, right);
        }
        self.operands_like_left(left, right, hint)
    }

    fn flexible_operands(&mut self, left: &ast::Expr, right: &ast::Expr) -> Option<(Expr, Expr)> {
        let other = self.sketch(right);
        let has_failed = other.has_failed();
        if self.is_open_number(left) && !self.may_be_number(&other) {
            return self.operands_like_left(left, right, None);
        }
        match self.type_with(left, other) {
            Some(ty) if self.is_number(ty) => self.operands_like_left(left, right, Some(ty)),
            Some(ty) => Some((self.expr_of(left, ty)?, self.expr_of(right, ty)?)),
            None if has_failed => self.expr(right, None).and(None),
            None => self.operands_like_left(left, right, None),
        }
    }

    /// Two operands that should have the type of the left one.
    fn operands_like_left(
        &mut self,
        left: &ast::Expr,
        right: &ast::Expr,
        hint: Option<TypeId>,
    ) -> Option<(Expr, Expr)> {
        let left = self.expr(left, hint);
        let Some(left) = left else {
            self.expr(right, None);
            return None;
        };
        let checked = self.expr(right, Some(left.ty))?;
        if checked.ty != left.ty {
            let span = right.span;
            return Some((left, Expr { span, ..checked }));
        }
        Some((left, checked))
    }

    fn comparison(
        &mut self,
        operator: BinaryOperator,
        left: Expr,
        right: Expr,
        span: Span,
    ) -> Option<ExprKind> {
        use BinaryOperator as Op;
        let orders = !matches!(operator, Op::Equal | Op::NotEqual);
        if self.functions.without_equality.contains(&left.ty) {
            let hint = "require it of the type parameter: `T: eq` for `==`, or `T: ord` for `<`";
            self.bad_operand(operator, left.ty, span, hint);
            return None;
        }
        if orders && !self.types().is_ordered(left.ty) {
            self.bad_operand(
                operator,
                left.ty,
                span,
                "maps and sets can be compared only with `==` and `!=`",
            );
            return None;
        }
        let (left, right) = (self.compared(left).into(), self.compared(right).into());
        Some(match operator {
            Op::Equal => ExprKind::Compare(Comparison::Equal, left, right),
            Op::NotEqual => ExprKind::Compare(Comparison::NotEqual, left, right),
            Op::Less => ExprKind::Compare(Comparison::Less, left, right),
            Op::LessEqual => ExprKind::Compare(Comparison::LessEqual, left, right),
            Op::Greater => ExprKind::Compare(Comparison::Greater, left, right),
            _ => ExprKind::Compare(Comparison::GreaterEqual, left, right),
        })
    }

    /// An enum whose variants carry nothing is compared by the number of its variant.
    fn compared(&self, value: Expr) -> Expr {
        let variants = self.types().variants(value.ty);
        if variants.is_empty() || variants.iter().any(|it| !it.fields.is_empty()) {
            return value;
        }
        let span = value.span;
        match value.kind {
            ExprKind::Record(mut slots) => slots.swap_remove(0),
            _ => Expr::new(ExprKind::Field(value.into(), 0), self.names.basic.int, span),
        }
    }

    /// What the operator does with values of this type.
    pub(super) fn arithmetic(
        &mut self,
        operator: BinaryOperator,
        ty: TypeId,
        span: Span,
    ) -> Option<Arithmetic> {
        use BinaryOperator as Op;
        let found = match (operator, self.types().get(ty)) {
            (Op::Add, Some(Type::Int | Type::Duration)) => Some(Arithmetic::Add),
            (Op::Sub, Some(Type::Int | Type::Duration)) => Some(Arithmetic::Sub),
            (Op::Mul, Some(Type::Int)) => Some(Arithmetic::Mul),
            (Op::Div, Some(Type::Int)) => Some(Arithmetic::Div),
            (Op::Rem, Some(Type::Int | Type::Duration)) => Some(Arithmetic::Rem),
            (Op::Add, Some(Type::Float)) => Some(Arithmetic::Float(Native::FloatAdd)),
            (Op::Sub, Some(Type::Float)) => Some(Arithmetic::Float(Native::FloatSub)),
            (Op::Mul, Some(Type::Float)) => Some(Arithmetic::Float(Native::FloatMul)),
            (Op::Div, Some(Type::Float)) => Some(Arithmetic::Float(Native::FloatDiv)),
            (Op::Rem, Some(Type::Float)) => Some(Arithmetic::Float(Native::FloatRem)),
            (Op::Add, Some(Type::List { .. })) => Some(Arithmetic::JoinLists(ty)),
            (Op::Add, Some(Type::Text | Type::Bytes)) => Some(Arithmetic::Join),
            _ => None,
        };
        if found.is_none() {
            let hint = match self.types().get(ty) {
                Some(Type::Duration) => "a duration can be multiplied and divided by an `int`",
                Some(Type::Set { .. } | Type::OrderedSet { .. }) => {
                    "add an element with `.insert(x)`, or join two sets with `a.union(b)`"
                }
                _ if self.names.is_date(ty) => MOVE_A_DATE,
                _ => {
                    "arithmetic works on numbers and durations; `+` also joins text, bytes and lists"
                }
            };
            self.bad_operand(operator, ty, span, hint);
        }
        found
    }

    pub(super) fn bad_operand(
        &mut self,
        operator: BinaryOperator,
        ty: TypeId,
        span: Span,
        hint: &str,
    ) {
        let message = format!(
            "`{}` is not defined for `{}`",
            operator.sign(),
            self.type_name(ty)
        );
        self.report(Diagnostic::new(&codes::BAD_OPERAND, span, message).hint(hint));
    }
}
