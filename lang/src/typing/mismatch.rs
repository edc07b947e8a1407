//! Reports values of the wrong type, with a hint on how to convert them.

use pasc_vm::types::{Type, TypeId};

use super::checker::Checker;
use super::dates::MOVE_A_DATE;
use crate::diagnostics::{Edit, Hint};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

impl Checker<'_> {
    /// Reports a value of another type than the expected one.
    pub(super) fn same_type(&mut self, expected: TypeId, found: TypeId, span: Span) -> Option<()> {
        if expected == found {
            return Some(());
        }
        let hint = self.conversion(expected, found);
        let hint = hint.map(|text| Hint::new(text, self.exact_conversion(expected, found, span)));
        self.reject(self.mismatch(expected, found, span).advise(hint))
    }

    /// The edit that converts the value at `span`, if nothing is lost and the code around it keeps its meaning.
    fn exact_conversion(&self, expected: TypeId, found: TypeId, span: Span) -> Option<Edit> {
        let basic = self.names.basic;
        let value = self.source.slice(span);
        let before = self.source.text.get(..span.start as usize)?.trim_end();
        let follows = |tokens: &[&str]| tokens.iter().any(|token| before.ends_with(token));
        let is_name = value
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || it == '_' || it == '.');
        let operand = if is_name {
            value.to_owned()
        } else {
            format!("({value})")
        };
        // Elsewhere, `a or b` may be meant to choose a value.
        let is_condition =
            expected == basic.bool && follows(&["if", "while", "when", "assert", "not"]);
        // A quotient has lost its fraction before the conversion.
        let is_whole = found == basic.int && !value.contains('/');
        let code = match self.types().get(expected)? {
            // `none` is less than any value, so an order would hold by accident.
            Type::Option { value: inner }
                if *inner == found && !follows(&["<", ">", "<=", ">="]) =>
            {
                format!("some({value})")
            }
            Type::List { element } if *element == found && follows(&["+", "+="]) => {
                format!("[{value}]")
            }
            Type::Float if is_whole => format!("{operand}.to_float()"),
            _ if is_whole && self.is_decimal(expected) => format!("{operand}.to_decimal()"),
            _ if is_condition && self.is_number(found) => format!("{value} != 0"),
            _ if is_condition && self.receiver(found).method("len").is_some() => {
                format!("{operand}.len() > 0")
            }
            _ => return None,
        };
        Some(Edit::Replace(span, code))
    }

    /// Like [`Checker::same_type`], but the hint also depends on where the value comes from.
    pub(super) fn has_type(&mut self, expected: TypeId, value: &Expr, span: Span) -> Option<()> {
        if value.ty == self.names.basic.int
            && self.has_fractions(expected)
            && let Some(hint) = self.how_to_keep_fraction(expected, value)
        {
            return self.reject(self.mismatch(expected, value.ty, span).hint(hint));
        }
        if self.is_decimal(expected)
            && value.ty == self.names.basic.float
            && let Some(hint) = self.how_to_stay_exact(expected, value)
        {
            return self.reject(self.mismatch(expected, value.ty, span).hint(hint));
        }
        if expected != value.ty
            && let Some(hint) = self.how_to_write_date(expected, span)
        {
            return self.reject(self.mismatch(expected, value.ty, span).advise(hint));
        }
        self.same_type(expected, value.ty, span)
    }

    /// Reports operands whose types do not go together, where `hint` is the type of the result. Of two numbers, it blames the one that can be
    /// converted without loss.
    pub(super) fn unlike_operands<T>(
        &mut self,
        left: &Expr,
        right: &Expr,
        hint: Option<TypeId>,
    ) -> Option<T> {
        let basic = self.names.basic;
        let is_left_wrong = self.has_fractions(right.ty)
            && [basic.int, basic.float].contains(&left.ty)
            || self.names.is_date(right.ty)
                && self.how_to_write_date(right.ty, left.span).is_some();
        let (wrong, other) = if is_left_wrong {
            (left, right)
        } else {
            (right, left)
        };
        let has_duration = [left.ty, right.ty].contains(&basic.duration);
        if has_duration && (self.is_decimal(left.ty) || self.is_decimal(right.ty)) {
            let hint = "divide the duration by a unit first, as in `rate * ((paid - due) / 1d)` for days, or `rate * (worked div 1s) / 3600` for hours";
            return self.reject(self.mismatch(other.ty, wrong.ty, wrong.span).hint(hint));
        }
        if other.ty == basic.duration && wrong.ty == basic.float {
            let hint = "a duration can be multiplied and divided by an `int`, as in `d * 3 / 2`";
            return self.reject(self.mismatch(basic.int, wrong.ty, wrong.span).hint(hint));
        }
        if (wrong.ty, other.ty) == (basic.int, basic.float) && hint != Some(basic.float) {
            self.refuse_inexact(wrong, other, hint)?;
        }
        self.has_type(other.ty, wrong, wrong.span).and(None)
    }

    /// Reports an `int` beside a `float` that may be meant as a `Decimal`.
    fn refuse_inexact(
        &mut self,
        whole: &Expr,
        fraction: &Expr,
        hint: Option<TypeId>,
    ) -> Option<()> {
        let is_literal = is_number_literal(self.source.slice(fraction.span));
        let is_declared = self.literal_declaration(fraction, fraction.ty).is_some();
        match self.names.decimal {
            Some(decimal) if is_literal => self.has_type(decimal, whole, whole.span),
            Some(decimal) if hint == Some(decimal) || is_declared => {
                self.has_type(decimal, fraction, fraction.span)
            }
            None if is_literal && self.how_to_keep_fraction(fraction.ty, whole).is_none() => {
                let hint = "for exact numbers such as money, add `use std.decimal`; otherwise convert it with `.to_float()`";
                self.reject(self.mismatch(fraction.ty, whole.ty, whole.span).hint(hint))
            }
            _ => Some(()),
        }
    }

    /// The hint for a `float` that could have been a `Decimal` from the start.
    fn how_to_stay_exact(&self, decimal: TypeId, value: &Expr) -> Option<String> {
        if self.source.slice(value.span).contains(".to_float()") {
            return Some("to stay exact, leave out `.to_float()`, or write `.to_decimal()` for an `int`; if you need a `float`, round the result with `.to_decimal(places)`".to_owned());
        }
        Some(format!(
            "declare it as `{}`",
            self.literal_declaration(value, decimal)?
        ))
    }

    /// If a value is a variable or constant that starts as a literal: its declaration with the type `ty`.
    fn literal_declaration(&self, value: &Expr, ty: TypeId) -> Option<String> {
        match value.kind {
            ExprKind::Local(local) => self.declaration_with_type(local, ty),
            _ => self.constant_with_type(value.span, ty),
        }
    }

    /// If the code at `span` names a constant such as `const fee = 1.50`: its declaration with the type `ty`.
    fn constant_with_type(&self, span: Span, ty: TypeId) -> Option<String> {
        let constant = &self.names.constants[self.constant_named(self.source.slice(span))?];
        let value = constant.declared.value.as_ref()?;
        if !matches!(value.kind, ast::ExprKind::Float(..)) {
            return None;
        }
        let name = &constant.declared.name.text;
        let literal = self.source.slice(value.span);
        Some(format!("const {name}: {} = {literal}", self.type_name(ty)))
    }

    /// Reports a value that cannot be assigned to a place.
    pub(super) fn fits_place(&mut self, place: &Place, value: &Expr, span: Span) -> Option<()> {
        if place.ty != self.names.basic.int || !self.has_fractions(value.ty) {
            return self.has_type(place.ty, value, span);
        }
        let declaration = match place.root {
            Root::Local(local) => self.declaration_with_type(local, value.ty),
            Root::State(_) => None,
        };
        let declaration = declaration.unwrap_or_else(|| self.type_name(value.ty));
        let hint = format!(
            "to keep the fraction, declare the target as `{declaration}`; to drop it, use `.to_int()`"
        );
        self.reject(self.mismatch(place.ty, value.ty, span).hint(hint))
    }

    /// The hint for an `int` that was probably meant to be a `float` or `Decimal` from the start.
    fn how_to_keep_fraction(&self, expected: TypeId, value: &Expr) -> Option<String> {
        let method = if self.is_decimal(expected) {
            "to_decimal"
        } else {
            "to_float"
        };
        if let ExprKind::Local(local) = value.kind {
            let declaration = self.declaration_with_type(local, expected)?;
            return Some(format!(
                "declare it as `{declaration}`, or convert it with `.{method}()`"
            ));
        }
        Some(if divided_type(value)? == self.names.basic.duration {
            format!(
                "dividing durations drops the fraction, so convert first: `(a / 1us).{method}() / (b / 1us).{method}()`"
            )
        } else {
            format!(
                "dividing an `int` drops the fraction, so convert first: `a.{method}() / b.{method}()`. If you also multiply, divide last"
            )
        })
    }

    /// A declaration such as `var total = 0` with a type added; `None` for any other declaration.
    fn declaration_with_type(&self, local: LocalId, ty: TypeId) -> Option<String> {
        let local = &self.scope.locals[local.0];
        let rest = self.source.text.get(local.span.end as usize..)?;
        let rest = rest.split(['\n', ';']).next()?.split("//").next()?;
        let literal = rest.trim().strip_prefix('=')?.trim();
        if !is_number_literal(literal) {
            return None;
        }
        let keyword = if local.changeable { "var" } else { "let" };
        Some(format!(
            "{keyword} {}: {} = {literal}",
            local.name,
            self.type_name(ty)
        ))
    }

    /// How a value of one type becomes one of the type that is expected.
    fn conversion(&self, expected: TypeId, found: TypeId) -> Option<String> {
        let basic = self.names.basic;
        if self.names.option_value(expected) == Some(found) {
            return Some("wrap it: `some(…)`".to_string());
        }
        if self.names.option_value(found) == Some(expected) {
            return Some("unwrap it with `if let some(x) = …` or `.get_or(…)`".to_string());
        }
        if expected == basic.address && self.names.message_of(found).is_some() {
            return Some("the receiver comes first: `send address, Message { … }`".to_string());
        }
        let hint = match (self.types().get(expected), self.types().get(found)) {
            (Some(Type::Bool), Some(Type::Option { .. })) => {
                "check it with `if let some(x) = …` or `.is_some()`"
            }
            (Some(Type::Bool), _) if self.is_number(found) => "compare the number: `x != 0`",
            (Some(Type::Bool), Some(Type::Duration)) => "compare the duration: `x != 0s`",
            (Some(Type::Bool), _) if self.receiver(found).method("len").is_some() => {
                "compare its length: `x.len() > 0`"
            }
            (Some(Type::Float), Some(Type::Duration)) => {
                "for the number of seconds, write `(x / 1us).to_float() / 1e6`"
            }
            (Some(Type::Float), Some(Type::Int)) => "convert it with `.to_float()`",
            (Some(Type::Float), _) if self.is_decimal(found) => {
                "to stay exact, declare the other value as in `var total: Decimal = 0`; otherwise convert this one, as in `amount.to_float()`"
            }
            (_, Some(Type::Int)) if self.is_decimal(expected) => "convert it with `.to_decimal()`",
            (_, Some(Type::Float)) if self.is_decimal(expected) => {
                "a literal is exact only if it is declared as in `let rate: Decimal = 0.075`; round a computed `float` with `.to_decimal(places)`"
            }
            (_, Some(Type::Text)) if self.is_decimal(expected) => {
                "write the number without quotes, or read a text with `decimal.parse(t)`"
            }
            (_, Some(Type::Text)) if self.names.is_date(expected) => {
                "read it with `date.parse(t)`, which returns an option, or declare the variable or field as a `Date`"
            }
            (_, Some(Type::Duration | Type::Int)) if self.names.is_date(expected) => MOVE_A_DATE,
            (Some(Type::Duration), _) if self.names.is_date(found) => {
                "for the time at which a date begins, write `date.midnight(d)`; for the date of a time, write `date.of(time)`"
            }
            (Some(Type::Int), _) if self.has_fractions(found) => {
                "convert it with `.to_int()`, which drops the fraction"
            }
            (Some(Type::Text), _) if found == basic.int || self.has_fractions(found) => {
                "convert it with `.to_text()`"
            }
            _ if self.type_name(expected) == self.type_name(found) => {
                "the program and a standard module each have a type with this name; rename yours"
            }
            _ if self.is_decimal(found) => return None,
            (Some(Type::Duration), Some(Type::Int)) => {
                "add the unit, such as `3d` for days, `2h`, `5m` or `30s`, or multiply by it: `n * 1d`"
            }
            (Some(&Type::List { element }), _) if element == found => {
                "write a list: `[x]`; to add one element, use `.push(x)`"
            }
            (Some(Type::Tuple { .. }), _) => {
                "a tuple is expected. An ordered map's `last()` gives a key and a value; for the value alone, write `.values().last()`"
            }
            (_, Some(Type::Tuple { .. })) => "use one of its parts, such as `.1`",
            (_, Some(Type::Record { fields, .. })) if expected != basic.bool => {
                let mut fields = fields.iter().filter(|field| field.ty == expected);
                let name = &fields.next()?.name;
                return Some(format!("use one of its fields, such as `.{name}`"));
            }
            _ => return None,
        };
        Some(hint.to_string())
    }
}

fn is_number_literal(code: &str) -> bool {
    code.ends_with(|last: char| last.is_ascii_digit())
        && code.replace('_', "").parse::<f64>().is_ok()
}

/// The type of the dividend, if a calculation has a division.
fn divided_type(value: &Expr) -> Option<TypeId> {
    match &value.kind {
        ExprKind::Arithmetic(Arithmetic::Div, dividend, _) => Some(dividend.ty),
        ExprKind::Arithmetic(_, left, right) => divided_type(left).or_else(|| divided_type(right)),
        ExprKind::Negate(operand) => divided_type(operand),
        _ => None,
    }
}
