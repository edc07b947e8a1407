//! Values in texts: `"{value}"`, `"{value:>8.2}"` and `value.to_text()`.
//!
//! Most of the work is done by functions of the prelude. Each type with parts gets its own instance of one, so a program has the code
//! that prints a type only once.

use pasc_vm::natives::Native;
use pasc_vm::program::decimal::PLACES;
use pasc_vm::types::{Type, TypeId};

use super::call::Given;
use super::checker::Checker;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::{DATE, PRELUDE};
use crate::source::Span;
use crate::syntax::ast::{self, Align, Format, Notation};
use crate::typed::annotated::{Note, Target};
use crate::typed::*;

/// The most places of a `float`, as in its native function.
const MAX_FLOAT_PLACES: u32 = 40;

impl Checker<'_> {
    pub(super) fn text_literal(&self, text: &str, span: Span) -> Expr {
        Expr::new(ExprKind::Blob(text.into()), self.names.basic.text, span)
    }

    fn joined_texts(&self, left: Expr, right: Expr, span: Span) -> Expr {
        Expr::new(
            ExprKind::Arithmetic(Arithmetic::Join, left.into(), right.into()),
            self.names.basic.text,
            span,
        )
    }

    /// `"a {value} b"`
    pub(super) fn interpolation(
        &mut self,
        texts: &[String],
        values: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        let mut parts: Vec<Expr> = Vec::new();
        let mut complete = true;
        for (index, text) in texts.iter().enumerate() {
            if !text.is_empty() {
                parts.push(self.text_literal(text, span));
            }
            let Some(value) = values.get(index) else {
                continue;
            };
            if matches!(value.kind, ast::ExprKind::Int(_))
                && self.source.slice(value.span).starts_with(char::is_numeric)
            {
                self.note_outside_tests(Note::InsertedNumber(value.span));
            }
            match self.expr(value, None).and_then(|value| self.as_text(value)) {
                Some(value) => parts.push(value),
                None => complete = false,
            }
        }
        let whole = parts
            .into_iter()
            .reduce(|left, right| self.joined_texts(left, right, span))?;
        complete.then_some(whole)
    }

    /// Reports `to_lower` or `to_upper` on bytes. It goes on with the method for ASCII, so that one check finds all such calls.
    pub(super) fn case_of_bytes(
        &mut self,
        base: Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        let text = name.text.replace("to_", "to_ascii_");
        let hint = format!(
            "bytes have no encoding, so use `.{text}()`; for all letters, convert them with `.to_text()` first"
        );
        let error = self.unknown_member(&codes::UNKNOWN_METHOD, base.ty, "method", name);
        self.report(error.hint(hint));
        self.method_of(
            base,
            &ast::Name {
                text,
                span: name.span,
            },
            arguments,
            None,
            span,
        )
    }

    /// A value as `"{value}"` inserts it.
    pub(super) fn as_text(&mut self, value: Expr) -> Option<Expr> {
        let (text, span) = (self.names.basic.text, value.span);
        match self.types().get(value.ty) {
            Some(Type::Text) => Some(value),
            Some(Type::Address) => Some(Expr::new(ExprKind::ToText(value.into()), text, span)),
            Some(Type::Duration) => {
                let digits = self.native_expr(Native::IntToText, vec![value], span);
                Some(self.joined_texts(digits, self.text_literal("us", span), span))
            }
            Some(Type::Bytes) => {
                let message = "`bytes` cannot be converted to text without saying how";
                let hint = "use `.to_text()` for UTF-8, or `.to_hex()`";
                self.reject(Diagnostic::new(&codes::MISMATCH, span, message).hint(hint))
            }
            _ => self.shown(value),
        }
    }

    fn text_function(&mut self, function: &str, values: Vec<Expr>, span: Span) -> Option<Expr> {
        self.library_value(
            PRELUDE,
            function,
            values.into_iter().map(Given::Value).collect(),
            span,
        )
    }

    /// A value as `"{value:?}"` inserts it, which is also its form inside another value.
    pub(super) fn shown(&mut self, value: Expr) -> Option<Expr> {
        let (ty, span) = (value.ty, value.span);
        let function = match self.types().get(ty)? {
            _ if self.is_decimal(ty) => {
                return self.decimal_call("to_text", vec![value, self.number(0, span)], span);
            }
            _ if self.names.is_date(ty) => {
                return self.library_value(DATE, "_shown", vec![Given::Value(value)], span);
            }
            Type::Int => return Some(self.native_expr(Native::IntToText, vec![value], span)),
            Type::Float => return Some(self.native_expr(Native::FloatToText, vec![value], span)),
            Type::Bool => {
                let block =
                    |text: &str| Block::with_value(Vec::new(), self.text_literal(text, span));
                let (arms, otherwise) = (vec![Arm::new(value, block("true"))], block("false"));
                return Some(Expr::new(
                    ExprKind::If { arms, otherwise },
                    self.names.basic.text,
                    span,
                ));
            }
            Type::Address => {
                let text = self.as_text(value)?;
                return self.shown(text);
            }
            Type::Duration => "duration_shown".to_owned(),
            Type::Record { .. } | Type::Tuple { .. } | Type::Enum { .. } => {
                "value_shown".to_owned()
            }
            _ => self.receiver(ty).prelude_function("shown"),
        };
        self.text_function(&function, vec![value], span)
    }

    /// The body of `value_shown`, whose parameter `value` is a record, a tuple or an enum.
    pub(super) fn parts_shown(&mut self, value: &Expr) -> Option<Expr> {
        let (ty, span) = (value.ty, value.span);
        let fields = self.types().fields(ty);
        let unlabelled =
            |slots: &[usize]| slots.iter().map(|slot| (String::new(), *slot)).collect();
        match self.types().get(ty)?.clone() {
            Type::Record { name, .. } => {
                let name = name.split('<').next().unwrap_or(&name);
                let parts = fields
                    .iter()
                    .enumerate()
                    .map(|(slot, field)| (format!("{}: ", field.name), slot));
                self.enclosed(value, name, [" { ", " }"], parts.collect())
            }
            Type::Enum { variants, .. } => {
                let basic = self.names.basic;
                let mut arms = Vec::new();
                for (index, variant) in variants.iter().enumerate() {
                    let parts = unlabelled(self.types().variant_slots(ty, index));
                    let text = self.enclosed(value, &variant.name, ["(", ")"], parts)?;
                    let tag = Expr::new(ExprKind::Field(value.clone().into(), 0), basic.int, span);
                    let is_it = ExprKind::Compare(
                        Comparison::Equal,
                        tag.into(),
                        self.number(index as i64, span).into(),
                    );
                    arms.push(Arm::new(
                        Expr::new(is_it, basic.bool, span),
                        Block::with_value(Vec::new(), text),
                    ));
                }
                let otherwise = arms.pop()?.block;
                Some(Expr::new(
                    ExprKind::If { arms, otherwise },
                    basic.text,
                    span,
                ))
            }
            _ => self.enclosed(
                value,
                "",
                ["(", ")"],
                unlabelled(&Vec::from_iter(0..fields.len())),
            ),
        }
    }

    /// A name, and then some slots of a value between brackets, each after its label.
    fn enclosed(
        &mut self,
        value: &Expr,
        name: &str,
        [open, close]: [&str; 2],
        parts: Vec<(String, usize)>,
    ) -> Option<Expr> {
        let (text, span) = (self.names.basic.text, value.span);
        if parts.is_empty() {
            return Some(self.text_literal(name, span));
        }
        let mut pieces = Vec::new();
        for (label, slot) in parts {
            let before = if pieces.is_empty() {
                format!("{name}{open}{label}")
            } else {
                format!(", {label}")
            };
            pieces.push(self.text_literal(&before, span));
            let ty = self.types().fields(value.ty)[slot].ty;
            pieces.push(self.shown(Expr::new(
                ExprKind::Field(value.clone().into(), slot),
                ty,
                span,
            ))?);
        }
        pieces.push(self.text_literal(close, span));
        let list = self.names.intern(Type::List { element: text }, span)?;
        let pieces = Expr::new(ExprKind::List(pieces), list, span);
        let kind = ExprKind::Arithmetic(
            Arithmetic::JoinItems(list),
            pieces.into(),
            self.text_literal("", span).into(),
        );
        Some(Expr::new(kind, text, span))
    }

    /// `value:format`
    pub(super) fn formatted(&mut self, value: &ast::Expr, format: &Format) -> Option<Expr> {
        let value = self.expr(value, None)?;
        let (is_number, span) = (self.is_number(value.ty), value.span);
        if let Some(problem) = self.misfit(format, value.ty, is_number) {
            let message = format!(
                "{problem}, but this value is `{}`",
                self.type_name(value.ty)
            );
            let cuts = format.places.is_some() && value.ty == self.names.basic.text;
            let hint = cuts
                .then(|| "to shorten a text, use `text.take(t, n)`, from `std.text`".to_owned());
            return self
                .reject(Diagnostic::new(&codes::MISMATCH, format.span, message).maybe_hint(hint));
        }
        let mut text = self.in_notation(value, format)?;
        let width = self.number(format.width.into(), span);
        if format.is_grouped {
            text = self.text_function("number_grouped", vec![text], span)?;
        }
        if format.has_plus {
            text = self.text_function("number_signed", vec![text], span)?;
        }
        if format.width == 0 {
            return Some(text);
        }
        if format.has_zeros {
            return self.text_function("number_padded", vec![text, width], span);
        }
        // Of two shares of the padding, this many go in front.
        let front = match format.align {
            None if is_number => 2,
            Some(Align::Right) => 2,
            Some(Align::Centre) => 1,
            None | Some(Align::Left) => 0,
        };
        let fill = self.text_literal(&format.fill.to_string(), span);
        self.text_function(
            "text_padded",
            vec![text, width, fill, self.number(front, span)],
            span,
        )
    }

    /// Why a format cannot apply to a type.
    fn misfit(&self, format: &Format, ty: TypeId, is_number: bool) -> Option<String> {
        let basic = self.names.basic;
        let most_places = if self.is_decimal(ty) {
            PLACES
        } else {
            MAX_FLOAT_PLACES
        };
        let is_hex = matches!(format.notation, Notation::LowerHex | Notation::UpperHex);
        let has_other_base = is_hex || format.notation == Notation::Binary;
        Some(match format.places {
            _ if has_other_base && ty != basic.int && !(is_hex && ty == basic.bytes) => {
                "`x` and `X` need an `int` or `bytes`, and `b` an `int`".to_owned()
            }
            _ if has_other_base && (format.is_grouped || format.places.is_some()) => {
                "`,` and places need decimal digits".to_owned()
            }
            Some(_) if !is_number => "places need a number".to_owned(),
            Some(places) if places > most_places => {
                format!("the format asks for more than {most_places} places")
            }
            _ if !is_number && (format.has_plus || format.has_zeros || format.is_grouped) => {
                "`+`, leading zeros and `,` need a number".to_owned()
            }
            _ => return None,
        })
    }

    /// The value with the notation and the places of a format.
    fn in_notation(&mut self, value: Expr, format: &Format) -> Option<Expr> {
        let (basic, span) = (self.names.basic, value.span);
        let digits = match format.notation {
            Notation::LowerHex | Notation::UpperHex if value.ty == basic.bytes => {
                self.native_expr(Native::ToHex, vec![value], span)
            }
            Notation::LowerHex | Notation::UpperHex => {
                self.text_function("int_in_base", vec![value, self.number(16, span)], span)?
            }
            Notation::Binary => {
                self.text_function("int_in_base", vec![value, self.number(2, span)], span)?
            }
            _ if let Some(places) = format.places => return self.with_places(value, places),
            Notation::Usual if value.ty != basic.duration => return self.as_text(value),
            Notation::Usual | Notation::Debug => return self.shown(value),
        };
        if format.notation == Notation::UpperHex {
            return Some(self.native_expr(Native::ToUpper, vec![digits], span));
        }
        Some(digits)
    }

    fn with_places(&mut self, number: Expr, places: u32) -> Option<Expr> {
        let span = number.span;
        let count = self.number(places.into(), span);
        if self.is_decimal(number.ty) {
            return self.decimal_call("_with_places", vec![number, count], span);
        }
        if number.ty == self.names.basic.float {
            return Some(self.native_expr(Native::FloatToFixed, vec![number, count], span));
        }
        if places > 0 {
            self.note_conversion(&number, Target::Places);
        }
        let digits = self.as_text(number)?;
        if places == 0 {
            return Some(digits);
        }
        let zeros = self.text_literal(&format!(".{}", "0".repeat(places as usize)), span);
        Some(self.joined_texts(digits, zeros, span))
    }
}
