//! Types of expressions. A type that the context asks for comes down as a hint,
//! which gives `{}` and address literals their type. Without one, `flexible.rs` looks for it.

use pasc_vm::frame::MAX_ADDRESS_BYTES;
use pasc_vm::natives::Native;
use pasc_vm::types::{Type, TypeId};

use super::checker::Checker;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

impl Checker<'_> {
    /// The expression, which must have this type.
    pub(super) fn expr_of(&mut self, expr: &ast::Expr, ty: TypeId) -> Option<Expr> {
        let typed = self.expr(expr, Some(ty))?;
        self.same_type(ty, typed.ty, expr.span)?;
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

    /// Reports a value of another type than the expected one.
    pub(super) fn same_type(&mut self, expected: TypeId, found: TypeId, span: Span) -> Option<()> {
        if expected == found {
            return Some(());
        }
        let hint = self.conversion(expected, found);
        self.reject(self.mismatch(expected, found, span).maybe_hint(hint))
    }

    /// How a value of one type becomes one of the type that is expected.
    pub(super) fn conversion(&self, expected: TypeId, found: TypeId) -> Option<String> {
        let basic = self.names.basic;
        if self.option_value(expected) == Some(found) {
            return Some("wrap it: `some(…)`".to_string());
        }
        if self.option_value(found) == Some(expected) {
            return Some("unwrap it with `if let some(x) = …` or `.get_or(…)`".to_string());
        }
        if expected == basic.address && self.message_of(found).is_some() {
            return Some("the receiver comes first: `send address, Message { … }`".to_string());
        }
        let hint = match (self.types().get(expected), self.types().get(found)) {
            (Some(Type::Bool), Some(Type::Option { .. })) => {
                "check it with `if let some(x) = …` or `.is_some()`"
            }
            (Some(Type::Bool), Some(Type::Int)) => "compare the number: `x != 0`",
            (Some(Type::Float), Some(Type::Int)) => {
                "write a fraction, as in `2.0`, or convert it with `.to_float()`"
            }
            (Some(Type::Int), Some(Type::Float)) => {
                "convert it with `.to_int()`, or the other number with `.to_float()`"
            }
            (Some(Type::Duration), Some(Type::Int)) => "add a unit, such as `5s` or `50ms`",
            (Some(&Type::List { element }), _) if element == found => {
                "write a list: `[x]`; to add one element, use `.push(x)`"
            }
            (_, Some(Type::Record { fields, .. })) if expected != basic.bool => {
                let mut fields = fields.iter().filter(|field| field.ty == expected);
                let name = &fields.next()?.name;
                return Some(format!("use one of its fields, such as `.{name}`"));
            }
            _ => return None,
        };
        Some(hint.to_string())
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
        let checked = self.lower(expr, hint)?;
        self.note_type(expr, checked.ty);
        Some(checked)
    }

    fn lower(&mut self, expr: &ast::Expr, hint: Option<TypeId>) -> Option<Expr> {
        let basic = self.names.basic;
        let span = expr.span;
        let (kind, ty) = match &expr.kind {
            ast::ExprKind::Int(value) => {
                (ExprKind::Int(self.int(*value, basic.int, span)?), basic.int)
            }
            ast::ExprKind::Duration(micros) => {
                let micros = self.int(*micros, basic.duration, span)?;
                (ExprKind::Int(micros), basic.duration)
            }
            ast::ExprKind::Float(value) => (ExprKind::Float(*value), basic.float),
            ast::ExprKind::Bool(value) => (ExprKind::Bool(*value), basic.bool),
            ast::ExprKind::Text(text) if hint == Some(basic.address) => {
                return self.address(text, span);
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
            ast::ExprKind::Unary(operator, operand) => return self.unary(*operator, operand, span),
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
            ast::ExprKind::Lambda(..) => {
                let message = "`x => …` works only in `sorted` and `find`";
                return self.reject(
                    Diagnostic::new(&codes::MISMATCH, span, message).hint(
                        "use a comprehension such as `[x * 2 for x in xs]`, or declare a `fn`",
                    ),
                );
            }
            ast::ExprKind::Error => return None,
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
            Some(Type::Option { .. }) => Some("unwrap it first: `if let some(x) = …`".to_string()),
            Some(Type::Map { .. } | Type::OrderedMap { .. }) => {
                Some(format!("use an index: `map[\"{}\"]`", name.text))
            }
            Some(Type::Enum { .. }) => Some("use `match` to read its values".to_string()),
            _ => self
                .names
                .near(&name.text, fields.iter().map(|field| field.name.as_str())),
        };
        let message = format!("`{}` has no field `{}`", self.type_name(record), name.text);
        self.reject(Diagnostic::new(&codes::UNKNOWN_FIELD, name.span, message).maybe_hint(hint))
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
        let message = format!("cannot index into `{}`", self.type_name(ty));
        self.reject(
            Diagnostic::new(&codes::NOT_A_COLLECTION, span, message)
                .hint("only maps, lists and bytes can be indexed"),
        )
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
        let base = self.expr(base, hint.filter(|ty| *ty != self.names.basic.address));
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

    /// `"a {value} b"`
    fn interpolation(
        &mut self,
        texts: &[String],
        values: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        let ty = self.names.basic.text;
        let blob = |text: &String| Expr::new(ExprKind::Blob(text.clone().into_bytes()), ty, span);
        let mut parts: Vec<Expr> = Vec::new();
        let mut complete = true;
        for (index, text) in texts.iter().enumerate() {
            if !text.is_empty() {
                parts.push(blob(text));
            }
            let Some(value) = values.get(index) else {
                continue;
            };
            match self.expr(value, None).and_then(|value| self.as_text(value)) {
                Some(value) => parts.push(value),
                None => complete = false,
            }
        }
        let join = |left: Expr, right: Expr| {
            Expr::new(
                ExprKind::Arithmetic(Arithmetic::Join, left.into(), right.into()),
                ty,
                span,
            )
        };
        let whole = parts.into_iter().reduce(join)?;
        complete.then_some(whole)
    }

    /// A value as text.
    pub(super) fn as_text(&mut self, value: Expr) -> Option<Expr> {
        let (text, span) = (self.names.basic.text, value.span);
        let literal = |text_value: &str| {
            Expr::new(ExprKind::Blob(text_value.as_bytes().to_vec()), text, span)
        };
        match self.types().get(value.ty) {
            Some(Type::Text) => Some(value),
            Some(Type::Int) => Some(self.native_expr(Native::IntToText, vec![value], span)),
            Some(Type::Float) => Some(self.native_expr(Native::FloatToText, vec![value], span)),
            Some(Type::Duration) => {
                let digits = self.native_expr(Native::IntToText, vec![value], span);
                let unit = literal("us").into();
                let kind = ExprKind::Arithmetic(Arithmetic::Join, digits.into(), unit);
                let ty = text;
                Some(Expr::new(kind, ty, span))
            }
            Some(Type::Address) => {
                let kind = ExprKind::ToText(value.into());
                let ty = text;
                Some(Expr::new(kind, ty, span))
            }
            Some(Type::Bool) => {
                let block = |text: &str| Block::with_value(Vec::new(), literal(text));
                let arm = Arm::new(value, block("true"));
                let (arms, otherwise) = (vec![arm], block("false"));
                let kind = ExprKind::If { arms, otherwise };
                let ty = text;
                Some(Expr::new(kind, ty, span))
            }
            _ => {
                let message = format!("`{}` cannot be converted to text", self.type_name(value.ty));
                let hint = match self.type_name(value.ty).as_str() {
                    "Decimal" => "use `decimal.to_text(value, places)`",
                    "Date" => "use `date.to_text(value)`",
                    _ => {
                        "numbers, booleans, addresses and durations can; for bytes, use `.to_text()` or `.to_hex()`"
                    }
                };
                self.reject(Diagnostic::new(&codes::MISMATCH, span, message).hint(hint))
            }
        }
    }
}
