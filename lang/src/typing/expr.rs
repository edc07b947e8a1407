//! Types of expressions. A type that the context asks for comes down as a hint,
//! which gives `{}` and address literals their type. Without one, `flexible.rs` looks for it.

use pasc_vm::frame::MAX_ADDRESS_BYTES;
use pasc_vm::natives::Native;
use pasc_vm::types::{Type, TypeId};

use super::checker::Checker;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::annotated::Note;
use crate::typed::*;

impl Checker<'_> {
    /// The expression, which must have this type.
    pub(super) fn expr_of(&mut self, expr: &ast::Expr, ty: TypeId) -> Option<Expr> {
        let typed = self.expr(expr, Some(ty))?;
        self.has_type(ty, &typed, expr.span)?;
        Some(typed)
    }

    /// The expression, which must have this type if one is given.
    pub(super) fn expr_expecting(&mut self, expr: &ast::Expr, ty: Option<TypeId>) -> Option<Expr> {
        match ty {
            Some(ty) => self.expr_of(expr, ty),
            None => self.expr(expr, None),
        }
    }

    /// Reports the errors in the parts of a construct that has an error itself.
    pub(super) fn find_errors<'e>(&mut self, parts: impl IntoIterator<Item = &'e ast::Expr>) {
        for part in parts {
            self.expr(part, None);
        }
    }

    /// The expression, which must have this type if it is known.
    pub(super) fn maybe_of(&mut self, expr: &ast::Expr, ty: Option<TypeId>) -> Option<Expr> {
        match ty {
            Some(ty) => self.expr_of(expr, ty),
            None => {
                // Only to find more errors in it; what has no type of its own has none.
                if matches!(&expr.kind, ast::ExprKind::Map(list) if list.is_empty())
                    || matches!(&expr.kind, ast::ExprKind::List(list) if list.is_empty())
                {
                    return None;
                }
                self.expr(expr, None)?;
                None
            }
        }
    }

    /// The expression with the type that it has by itself; `hint` decides where it
    /// could have several.
    pub(super) fn expr(&mut self, expr: &ast::Expr, hint: Option<TypeId>) -> Option<Expr> {
        let hint = hint.or_else(|| self.own_type(expr));
        self.watch_expression(expr, hint);
        let Some(checked) = self.lower(expr, hint) else {
            self.scope.note_rejected(expr.span);
            return None;
        };
        self.note_type(expr, checked.ty);
        Some(checked)
    }

    fn lower(&mut self, expr: &ast::Expr, hint: Option<TypeId>) -> Option<Expr> {
        let basic = self.names.basic;
        let span = expr.span;
        let (kind, ty) = match &expr.kind {
            ast::ExprKind::Int(value)
                if let Some(ty) = hint.filter(|ty| self.has_fractions(*ty)) =>
            {
                return self.whole_literal(*value, ty, span);
            }
            ast::ExprKind::Int(value) => {
                (ExprKind::Int(self.int(*value, basic.int, span)?), basic.int)
            }
            ast::ExprKind::Duration(micros) => {
                let micros = self.int(*micros, basic.duration, span)?;
                (ExprKind::Int(micros), basic.duration)
            }
            ast::ExprKind::Float(_, digits) if hint.is_some_and(|ty| self.is_decimal(ty)) => {
                return self.decimal_literal(digits, span);
            }
            ast::ExprKind::Float(value, _) => {
                if hint.is_none() {
                    self.note(Note::UntypedFraction(span, basic.float));
                }
                (ExprKind::Float(*value), basic.float)
            }
            ast::ExprKind::Bool(value) => (ExprKind::Bool(*value), basic.bool),
            ast::ExprKind::Text(text) if hint == Some(basic.address) => {
                return self.address(text, span);
            }
            ast::ExprKind::Text(text) if hint.is_some_and(|ty| self.names.is_date(ty)) => {
                return self.date_literal(text, span);
            }
            ast::ExprKind::Text(text) => (ExprKind::Blob(text.clone().into_bytes()), basic.text),
            ast::ExprKind::Bytes(bytes) => (ExprKind::Blob(bytes.clone()), basic.bytes),
            ast::ExprKind::Name(name) if name == "none" => return self.none(hint, span),
            ast::ExprKind::Name(name) => return self.name(name, span),
            ast::ExprKind::Tuple(parts) => return self.tuple(parts, hint, span),
            ast::ExprKind::Variant(of, name, values) => {
                return self.variant(of, name, values.as_deref(), span);
            }
            ast::ExprKind::Field(base, name) => return self.field(base, name, span),
            ast::ExprKind::Index(base, index) => {
                let base_hint = self.indexed_type(base, index, hint);
                let Some(base) = self.expr(base, base_hint) else {
                    self.expr(index, None);
                    return None;
                };
                if base.ty == basic.bytes {
                    let index = self.expr_of(index, basic.int)?;
                    return self.byte_at(base, index, span);
                }
                let (key, value) = self.indexed(base.ty, base.span)?;
                let key = self.expr_of(index, key)?;
                (ExprKind::Index(base.into(), key.into()), value)
            }
            ast::ExprKind::Call(name, arguments) => {
                if let Some(value) = self.user_value(expr, hint) {
                    return value;
                }
                return self.builtin_call(name, arguments, hint, span);
            }
            ast::ExprKind::Method(base, name, arguments) => {
                if let Some(value) = self.user_value(expr, hint) {
                    return value;
                }
                return self.method(base, name, arguments, hint, span);
            }
            ast::ExprKind::Quantifier(name, body, clause) => {
                return self.quantifier(name, body, clause, hint, span);
            }
            ast::ExprKind::Unary(operator, operand) => {
                return self.unary(*operator, operand, hint, span);
            }
            ast::ExprKind::Binary(operator, left, right) => {
                return self.binary(*operator, left, right, hint, span);
            }
            ast::ExprKind::Literal(literal) => return self.record_literal(literal, hint),
            ast::ExprKind::Update(name, base, fields) => {
                return self.update(name.as_ref(), base, fields, span);
            }
            ast::ExprKind::Map(entries) => return self.map_literal(entries, hint, span),
            ast::ExprKind::MapComprehension(key, value, clause) => {
                return self.map_comprehension(key, value, clause, hint, span);
            }
            ast::ExprKind::List(items) => return self.list_literal(items, hint, span),
            ast::ExprKind::Set(items) => return self.set_literal(items, hint, span),
            ast::ExprKind::ListComprehension(item, clause) => {
                return self.comprehension(false, item, clause, hint, span);
            }
            ast::ExprKind::SetComprehension(item, clause) => {
                return self.comprehension(true, item, clause, hint, span);
            }
            ast::ExprKind::If(value) => return self.if_value(value, hint, span),
            ast::ExprKind::Attempt(value) => return self.attempt_value(value, hint, span),
            ast::ExprKind::Match(value) => return self.match_value(value, hint, span),
            ast::ExprKind::Slice(base, from, to) => {
                return self.slice(base, from.as_deref(), to.as_deref(), hint, span);
            }
            ast::ExprKind::Interpolation(texts, values) => {
                return self.interpolation(texts, values, span);
            }
            ast::ExprKind::Formatted(value, format) => return self.formatted(value, format),
            ast::ExprKind::Lambda(..) => {
                let message =
                    "`x => …` works only in built-in methods, such as `sorted` and `find`";
                return self.reject(
                    Diagnostic::new(&codes::MISMATCH, span, message)
                        .hint("declare a `fn`, and pass its name"),
                );
            }
            // The grammar allows a range only after `in`, which takes it apart.
            ast::ExprKind::Range(..) | ast::ExprKind::Error => return None,
        };
        Some(Expr::new(kind, ty, span))
    }

    /// A number without a minus sign before it.
    fn int(&mut self, value: u64, ty: TypeId, span: Span) -> Option<i64> {
        let value = i64::try_from(value).ok();
        if value.is_none() {
            let name = self.type_name(ty);
            let message = format!("this number is too large for `{name}`");
            self.report(Diagnostic::new(&codes::NUMBER_TOO_LARGE, span, message));
        }
        value
    }

    /// A literal that stands for an address.
    pub(super) fn address(&mut self, text: &str, span: Span) -> Option<Expr> {
        let ty = self.names.basic.address;
        if (1..=MAX_ADDRESS_BYTES).contains(&text.len()) {
            return Some(Expr::new(
                ExprKind::Blob(text.as_bytes().to_vec()),
                ty,
                span,
            ));
        }
        let message = format!("an address must have 1 to {MAX_ADDRESS_BYTES} bytes");
        self.reject(Diagnostic::new(&codes::BAD_ADDRESS, span, message))
    }

    fn field(&mut self, base: &ast::Expr, name: &ast::Name, span: Span) -> Option<Expr> {
        if let Some(member) = self.member(base, name) {
            return self.name(&member, span);
        }
        self.check_member(base, name)?;
        let base = self.expr(base, None)?;
        let (index, ty) = self.field_of(base.ty, name)?;
        Some(Expr::new(ExprKind::Field(base.into(), index), ty, span))
    }

    /// Number and type of a record's field.
    pub(super) fn field_of(&mut self, record: TypeId, name: &ast::Name) -> Option<(usize, TypeId)> {
        self.note_field(record, name);
        let has_fields = matches!(
            self.types().get(record),
            Some(Type::Record { .. } | Type::Tuple { .. })
        );
        let fields = if has_fields {
            self.types().fields(record)
        } else {
            &[]
        };
        if let Some(index) = fields.iter().position(|field| field.name == name.text) {
            return Some((index, fields[index].ty));
        }
        let hint = match self.types().get(record) {
            Some(Type::Option { .. }) => Some("unwrap it first: `if let some(x) = …`".into()),
            Some(Type::Map { .. } | Type::OrderedMap { .. }) => {
                Some(format!("use an index: `map[\"{}\"]`", name.text).into())
            }
            Some(Type::Enum { .. }) => Some("use `match` to read its values".into()),
            _ => self
                .names
                .near(name, fields.iter().map(|field| field.name.as_str())),
        };
        let hint = hint.or_else(|| {
            let names = Vec::from_iter(fields.iter().map(|field| field.name.as_str()));
            (!names.is_empty()).then(|| format!("its fields are `{}`", names.join("`, `")).into())
        });
        let error = self.unknown_member(&codes::UNKNOWN_FIELD, record, "field", name);
        self.reject(error.advise(hint))
    }

    /// Types of index and value of a map or list; reports at `span` what is neither.
    pub(super) fn indexed(&mut self, ty: TypeId, span: Span) -> Option<(TypeId, TypeId)> {
        match self.types().get(ty) {
            Some(&(Type::Map { key, value } | Type::OrderedMap { key, value })) => {
                return Some((key, value));
            }
            Some(&Type::List { element }) => return Some((self.names.basic.int, element)),
            _ => {}
        }
        let hint = match self.types().get(ty) {
            // Reading a byte does not get here.
            Some(Type::Bytes) => {
                let message = "bytes cannot be changed in place";
                let hint = "build new bytes: `b = b[..i] + x.to_be(1) + b[i + 1..]`";
                return self
                    .reject(Diagnostic::new(&codes::NOT_A_COLLECTION, span, message).hint(hint));
            }
            Some(Type::Text) => {
                "only maps, lists and bytes can be indexed; `text.chars(t)`, from `std.text`, gives a list of characters"
            }
            Some(Type::Tuple { .. }) => "the parts of a tuple are `t.0`, `t.1` and so on",
            _ => "only maps, lists and bytes can be indexed",
        };
        let message = format!("cannot index into `{}`", self.type_name(ty));
        self.reject(Diagnostic::new(&codes::NOT_A_COLLECTION, span, message).hint(hint))
    }

    pub(super) fn number(&self, value: i64, span: Span) -> Expr {
        Expr::new(ExprKind::Int(value), self.names.basic.int, span)
    }

    /// The length of a list, text or bytes.
    pub(super) fn length(&self, value: Expr) -> Expr {
        let span = value.span;
        let kind = match self.types().get(value.ty) {
            Some(Type::List { .. }) => ExprKind::ListLen(value.into()),
            Some(Type::Text | Type::Bytes) => ExprKind::BytesLen(value.into()),
            _ => ExprKind::MapLen(value.into()),
        };
        let ty = self.names.basic.int;
        Expr::new(kind, ty, span)
    }

    /// What is made of a value and its length, where the value is computed once.
    pub(super) fn with_length(
        &mut self,
        value: Expr,
        make: impl FnOnce(&mut Self, Expr, Expr) -> Option<Expr>,
    ) -> Option<Expr> {
        self.bound(value, |checker, local, ty, span| {
            let whole = |kind| Expr::new(kind, ty, span);
            let length = checker.length(whole(ExprKind::Local(local)));
            make(checker, whole(ExprKind::Local(local)), length)
        })
    }

    /// A block that binds a value to a hidden variable and gives what is made of it.
    pub(super) fn bound(
        &mut self,
        value: Expr,
        make: impl FnOnce(&mut Self, LocalId, TypeId, Span) -> Option<Expr>,
    ) -> Option<Expr> {
        let (ty, span) = (value.ty, value.span);
        self.scoped(|checker| {
            let local = checker.declare_hidden("value", ty, span)?;
            let result = make(checker, local, ty, span)?;
            let (kind, whole) = (StatementKind::Let { local, value }, result.span);
            Some(result.after(vec![Statement { kind, span }], whole))
        })
    }

    /// `base[from..to]`
    fn slice(
        &mut self,
        base: &ast::Expr,
        from: Option<&ast::Expr>,
        to: Option<&ast::Expr>,
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        let int = self.names.basic.int;
        let hint = hint.filter(|ty| *ty != self.names.basic.address && !self.names.is_date(*ty));
        let base = self.expr(base, hint);
        let from = match from {
            Some(from) => self.expr_of(from, int),
            None => Some(self.number(0, span)),
        };
        let to = match to {
            Some(to) => Some(self.expr_of(to, int)?),
            None => None,
        };
        let (base, from) = (base?, from?);
        let ty = base.ty;
        let make = match self.types().get(ty) {
            Some(Type::List { .. }) => |base: Expr, from: Expr, to: Expr| {
                ExprKind::ListSlice(base.into(), from.into(), to.into())
            },
            Some(Type::Text) => {
                |base, from, to| ExprKind::Native(Native::SliceText, vec![base, from, to])
            }
            Some(Type::Bytes) => {
                |base, from, to| ExprKind::Native(Native::SliceBytes, vec![base, from, to])
            }
            _ => {
                let message = format!("cannot take a slice of `{}`", self.type_name(ty));
                return self.reject(
                    Diagnostic::new(&codes::NOT_A_COLLECTION, base.span, message)
                        .hint("only lists, text and bytes have slices"),
                );
            }
        };
        match to {
            Some(to) => {
                let kind = make(base, from, to);
                Some(Expr::new(kind, ty, span))
            }
            None => self.with_length(base, |_, base, length| {
                let kind = make(base, from, length);
                Some(Expr::new(kind, ty, span))
            }),
        }
    }
}
