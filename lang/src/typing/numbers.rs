//! Number literals, which take their type from their context, and the operators on `Decimal`.
//!
//! `Decimal` is a record of `std.decimal`, and its operators are calls of that module's functions.

use pasc_vm::Float;
use pasc_vm::program::decimal::{Decimal, PLACES, Precision};
use pasc_vm::types::TypeId;

use super::call::Given;
use super::checker::Checker;
use super::scope::Region;
use super::sketch::Sketch;
use crate::diagnostics::{Diagnostic, Hint, codes};
use crate::resolve::DECIMAL;
use crate::source::Span;
use crate::syntax::ast::{self, BinaryOperator};
use crate::typed::annotated::{Note, Target};
use crate::typed::constant::evaluate;
use crate::typed::*;

impl Checker<'_> {
    /// Notes an operation that cannot succeed; `problem` says what it does. In a constant, that is an error.
    fn always_fails(&mut self, problem: &'static str, span: Span) -> Option<()> {
        if self.scope.region == Region::Constant {
            return self.reject(Diagnostic::new(
                &codes::CONSTANT_FAILS,
                span,
                format!("this constant {problem}"),
            ));
        }
        self.note(Note::Failure(span, problem));
        Some(())
    }

    pub(super) fn is_decimal(&self, ty: TypeId) -> bool {
        self.names.decimal == Some(ty)
    }

    /// Whether the type is `float` or `Decimal`.
    pub(super) fn has_fractions(&self, ty: TypeId) -> bool {
        ty == self.names.basic.float || self.is_decimal(ty)
    }

    pub(super) fn is_number(&self, ty: TypeId) -> bool {
        ty == self.names.basic.int || self.has_fractions(ty)
    }

    /// A literal such as `2`, where a `float` or `Decimal` is expected.
    pub(super) fn whole_literal(&mut self, value: u64, ty: TypeId, span: Span) -> Option<Expr> {
        if self.is_decimal(ty) {
            return self.decimal_literal(&value.to_string(), span);
        }
        let Some(number) = Float::new(value as f64).filter(|number| number.get() as u64 == value)
        else {
            let message = "a `float` cannot hold this number exactly";
            let hint = format!("for the nearest one, write `{value}.0`");
            return self
                .reject(Diagnostic::new(&codes::NUMBER_TOO_LARGE, span, message).hint(hint));
        };
        Some(Expr::new(ExprKind::Float(number), ty, span))
    }

    pub(super) fn decimal_literal(&mut self, digits: &str, span: Span) -> Option<Expr> {
        let Some(number) = Decimal::from_literal(digits) else {
            let message =
                format!("a `Decimal` has at most {PLACES} digits on each side of the point");
            return self.reject(Diagnostic::new(&codes::NUMBER_TOO_LARGE, span, message));
        };
        self.decimal_expr(number, span)
    }

    fn decimal_expr(&self, number: Decimal, span: Span) -> Option<Expr> {
        let fields = number.fields().map(|field| self.number(field, span));
        Some(Expr::new(
            ExprKind::Record(fields.into()),
            self.names.decimal?,
            span,
        ))
    }

    /// The value of a `Decimal` that is made of literals.
    pub(super) fn constant_decimal(&self, value: &Expr) -> Option<Decimal> {
        self.is_decimal(value.ty).then_some(())?;
        Decimal::from_value(&evaluate(value, self.types()).ok()?)
    }

    /// A call of a function of `std.decimal`.
    pub(super) fn decimal_call(
        &mut self,
        function: &str,
        values: Vec<Expr>,
        span: Span,
    ) -> Option<Expr> {
        let given = values.into_iter().map(Given::Value).collect();
        self.library_value(DECIMAL, function, given, span)
    }

    /// The instruction that `std.decimal` means by this name.
    pub(super) fn decimal_instruction(&self, name: &ast::Name) -> Option<OnDecimals> {
        (self.functions.module == DECIMAL).then_some(())?;
        Some(match name.text.strip_prefix("native_decimal_")? {
            "product" => OnDecimals::Mul,
            "quotient" => OnDecimals::Div,
            "rounded" => OnDecimals::Round,
            _ => return None,
        })
    }

    pub(super) fn decimal_instruction_call(
        &mut self,
        operation: OnDecimals,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        let ty = self.names.decimal?;
        let right_type = match operation {
            OnDecimals::Round => self.names.basic.int,
            _ => ty,
        };
        let [left, right] = self.arguments(name, arguments)?;
        let (left, right) = (self.expr_of(left, ty)?, self.expr_of(right, right_type)?);
        let operator = Arithmetic::Decimal(operation, ty);
        let kind = ExprKind::Arithmetic(operator, left.into(), right.into());
        Some(Expr::new(kind, ty, span))
    }

    pub(super) fn negated_decimal(&mut self, value: Expr, span: Span) -> Option<Expr> {
        match self.constant_decimal(&value) {
            Some(number) => self.decimal_expr(-number, span),
            None => self.decimal_call("negate", vec![value], span),
        }
    }

    /// An `int` as a `Decimal`; a `Decimal` stays as it is.
    pub(super) fn as_decimal(&mut self, value: Expr) -> Option<Expr> {
        if self.is_decimal(value.ty) {
            return Some(value);
        }
        self.note_conversion(&value, Target::Decimal);
        let span = value.span;
        match constant::constant_int(&value).and_then(|whole| Decimal::from_fields(whole, 0)) {
            Some(number) => self.decimal_expr(number, span),
            None => self.decimal_call("_of_int", vec![value], span),
        }
    }

    /// Makes a literal such as `0.19` a `Decimal` if the other operand is an `int`, and returns whether it did. A `float` would be an error there.
    pub(super) fn make_exact(
        &mut self,
        written: [&ast::Expr; 2],
        [left, right]: [&mut Expr; 2],
        hint: Option<TypeId>,
    ) -> Option<bool> {
        let basic = self.names.basic;
        let (fraction, literal) = match written {
            [_, literal] if left.ty == basic.int && self.has_fractions(right.ty) => {
                (right, literal)
            }
            [literal, _] if right.ty == basic.int && self.has_fractions(left.ty) => (left, literal),
            _ => return Some(false),
        };
        let Some(decimal) = self.names.decimal else {
            return Some(false);
        };
        if hint == Some(basic.float)
            || !self.is_flexible(literal)
            || self.sketch(literal) != Sketch::Fraction
        {
            return Some(false);
        }
        if fraction.ty != decimal {
            *fraction = self.expr_of(literal, decimal)?;
            self.note(Note::Exact(literal.span));
        }
        Some(true)
    }

    /// An arithmetic operator. One of the operands may be an `int`.
    pub(super) fn decimal_operation(
        &mut self,
        operator: BinaryOperator,
        left: Expr,
        right: Expr,
        span: Span,
    ) -> Option<Expr> {
        let (left, right) = (self.as_decimal(left)?, self.as_decimal(right)?);
        let constants = self
            .constant_decimal(&left)
            .zip(self.constant_decimal(&right));
        let folded = constants.map(|(left, right)| match operator {
            BinaryOperator::Add => left.checked_add(right),
            BinaryOperator::Sub => left.checked_add(-right),
            BinaryOperator::Mul => left.checked_mul(right, Precision::FULL),
            BinaryOperator::Div => left.checked_div(right, Precision::FULL),
            _ => left.checked_rem(right),
        });
        if let Some(Some(result)) = folded {
            return self.decimal_expr(result, span);
        }
        if self.divides_decimal_by_zero(operator, &right) {
            self.always_fails("divides by zero", span)?;
        } else if folded.is_some() {
            self.always_fails("is out of range for `Decimal`", span)?;
        }
        self.decimal_call(function_of(operator), vec![left, right], span)
    }

    fn divides_decimal_by_zero(&self, operator: BinaryOperator, right: &Expr) -> bool {
        matches!(operator, BinaryOperator::Div | BinaryOperator::Rem)
            && self
                .constant_decimal(right)
                .is_some_and(|it| it.fields() == [0, 0])
    }

    /// `place += value` and its like.
    pub(super) fn decimal_update(
        &mut self,
        place: Place,
        operator: BinaryOperator,
        value: Expr,
        span: Span,
    ) -> Option<StatementKind> {
        let value = self.as_decimal(value)?;
        if self.divides_decimal_by_zero(operator, &value) {
            self.always_fails("divides by zero", span)?;
        }
        let function = format!("_{}_assign", function_of(operator).trim_start_matches('_'));
        self.updating_call(DECIMAL, &function, place, value, span)
    }

    /// A method that converts to a `Decimal`, or is called on one. Its function in `std.decimal` is named after the type and the method.
    pub(super) fn decimal_method(
        &mut self,
        base: Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        if self.names.decimal.is_none() {
            let message = format!("`{}` needs the module `std.decimal`", name.text);
            let hint = Hint::import(DECIMAL);
            return self
                .reject(Diagnostic::new(&codes::UNKNOWN_METHOD, name.span, message).advise(hint));
        }
        let function = match (name.text.as_str(), arguments) {
            ("round", [_, _]) => name.text.clone(),
            (method, _) => format!("_{}", self.receiver(base.ty).prelude_function(method)),
        };
        let declared = self.names.functions[self.names.function(DECIMAL, &function)?].declared;
        let expected = declared.parameters.len() - 1;
        if arguments.len() != expected {
            self.wrong_count(name, expected, arguments.len(), None);
            return None;
        }
        self.note_conversion(&base, Target::Decimal);
        let given = [Given::Value(base)]
            .into_iter()
            .chain(arguments.iter().map(Given::Written));
        self.library_value(DECIMAL, &function, given.collect(), span)
    }
}

fn function_of(operator: BinaryOperator) -> &'static str {
    match operator {
        BinaryOperator::Add => "add",
        BinaryOperator::Sub => "sub",
        BinaryOperator::Mul => "_product",
        BinaryOperator::Div => "_quotient",
        _ => "_remainder",
    }
}
