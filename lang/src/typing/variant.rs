//! Types of `some`, `none`, variants of enums and tuples.

use pasc_vm::types::{Type, TypeId};

use super::checker::Checker;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

impl Checker<'_> {
    /// An option that holds the value, or none.
    pub(super) fn option(&mut self, value: Option<Expr>, ty: TypeId, span: Span) -> Expr {
        let flag = Expr::new(ExprKind::Bool(value.is_some()), self.names.basic.bool, span);
        let empty = Expr::new(
            ExprKind::Empty,
            self.names.option_value(ty).unwrap_or(ty),
            span,
        );
        Expr::new(
            ExprKind::Record(vec![flag, value.unwrap_or(empty)]),
            ty,
            span,
        )
    }

    /// The type of what an option of this type holds.
    pub(super) fn option_of(&mut self, value: TypeId, span: Span) -> Option<TypeId> {
        self.names.intern(Type::Option { value }, span)
    }

    /// `some(value)`
    pub(super) fn some(
        &mut self,
        name: &ast::Name,
        arguments: &[ast::Expr],
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        let [value] = self.arguments(name, arguments)?;
        let value =
            self.expr_expecting(value, hint.and_then(|hint| self.names.option_value(hint)))?;
        let ty = self.option_of(value.ty, span)?;
        Some(self.option(Some(value), ty, span))
    }

    /// `none`
    pub(super) fn none(&mut self, hint: Option<TypeId>, span: Span) -> Option<Expr> {
        match hint {
            Some(ty) if self.names.option_value(ty).is_some() => Some(self.option(None, ty, span)),
            _ => {
                let message = "the type of this `none` is unknown";
                self.reject(
                    Diagnostic::new(&codes::UNTYPED_BRACES, span, message)
                        .hint("wrap the other values in `some(…)`, or give the variable a type: `var last: option<int> = none`"),
                )
            }
        }
    }

    /// The enum with this name.
    pub(super) fn enum_named(&mut self, name: &ast::Name) -> Option<TypeId> {
        match self.names.record(&name.text) {
            Some(Some(ty)) if matches!(self.types().get(ty), Some(Type::Enum { .. })) => Some(ty),
            Some(None) => None,
            Some(Some(_)) => {
                let message = format!("`{}` is a record; only enums have variants", name.text);
                self.reject(Diagnostic::new(&codes::UNKNOWN_VARIANT, name.span, message))
            }
            None => {
                let hint = self.names.missing_type_hint(name, &[]);
                let message = format!("there is no enum `{}`", name.text);
                let code = &codes::UNKNOWN_TYPE;
                self.reject(Diagnostic::new(code, name.span, message).advise(hint))
            }
        }
    }

    /// The number of a variant.
    pub(super) fn variant_of(&mut self, ty: TypeId, name: &ast::Name) -> Option<usize> {
        let variants = self.types().variants(ty);
        if let Some(index) = variants.iter().position(|it| it.name == name.text) {
            return Some(index);
        }
        let names: Vec<String> = variants.iter().map(|it| it.name.clone()).collect();
        let near = self.names.near(name, names.iter().map(String::as_str));
        let list: Vec<String> = names.iter().map(|name| format!("`{name}`")).collect();
        let hint = near.unwrap_or_else(|| format!("its variants are {}", list.join(", ")).into());
        let message = format!("`{}` has no variant `{}`", self.type_name(ty), name.text);
        self.reject(Diagnostic::new(&codes::UNKNOWN_VARIANT, name.span, message).advise(hint))
    }

    /// `Enum.Variant(values)`
    pub(super) fn variant(
        &mut self,
        of: &ast::Name,
        name: &ast::Name,
        values: Option<&[ast::Expr]>,
        span: Span,
    ) -> Option<Expr> {
        let found = self
            .enum_named(of)
            .and_then(|ty| Some((ty, self.variant_of(ty, name)?)));
        let given = values.unwrap_or(&[]);
        let Some((ty, variant)) = found else {
            self.find_errors(given);
            return None;
        };
        let expected = self.types().variants(ty)[variant].fields.clone();
        if given.len() != expected.len() || values.is_some_and(<[_]>::is_empty) {
            let types: Vec<String> = expected.iter().map(|ty| self.type_name(*ty)).collect();
            let name = format!("{}.{}", of.text, name.text);
            let (message, hint) = match expected.len() {
                0 => (
                    format!("`{name}` holds no values"),
                    format!("write `{name}`"),
                ),
                1 => (
                    format!("`{name}` holds 1 value, not {}", given.len()),
                    format!("write `{name}({})`", types.join(", ")),
                ),
                count => (
                    format!("`{name}` holds {count} values, not {}", given.len()),
                    format!("write `{name}({})`", types.join(", ")),
                ),
            };
            return self.reject(Diagnostic::new(&codes::WRONG_COUNT, span, message).hint(hint));
        }
        let values: Vec<Option<Expr>> = given
            .iter()
            .zip(&expected)
            .map(|(value, ty)| self.expr_of(value, *ty))
            .collect();
        let slots = self.types().variant_slots(ty, variant).to_vec();
        let types: Vec<TypeId> = self.types().fields(ty).iter().map(|slot| slot.ty).collect();
        let empty = |ty| Some(Expr::new(ExprKind::Empty, ty, span));
        let mut parts: Vec<Option<Expr>> = types.into_iter().map(empty).collect();
        parts[0] = Some(self.number(variant as i64, span));
        for (slot, value) in slots.iter().zip(values) {
            parts[*slot] = Some(value?);
        }
        // Variants share slots, so these need not be in the order of the values.
        let before = self.in_written_order(&mut parts, &slots)?;
        let kind = ExprKind::Record(parts.into_iter().flatten().collect());
        Some(Expr::new(kind, ty, span).after(before, span))
    }

    /// `(a, b)`
    pub(super) fn tuple(
        &mut self,
        parts: &[ast::Expr],
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        let hints = match hint.and_then(|hint| self.types().get(hint)) {
            Some(Type::Tuple { elements }) if elements.len() == parts.len() => elements.clone(),
            _ => Vec::new(),
        };
        let values: Vec<Option<Expr>> = parts
            .iter()
            .enumerate()
            .map(|(index, part)| self.expr_expecting(part, hints.get(index).copied()))
            .collect();
        if parts.len() < 2 {
            let message = "a tuple needs at least two elements";
            return self.reject(Diagnostic::new(&codes::WRONG_COUNT, span, message));
        }
        let values: Vec<Expr> = values.into_iter().collect::<Option<_>>()?;
        let elements = values.iter().map(|value| value.ty).collect();
        let ty = self.names.intern(Type::Tuple { elements }, span)?;
        let kind = ExprKind::Record(values);
        Some(Expr::new(kind, ty, span))
    }
}
