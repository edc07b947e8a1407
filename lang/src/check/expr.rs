//! Types of expressions. A type that the context asks for comes down as a hint,
//! which gives `{}` and address literals their type.

use pasc_vm::native::Native;
use pasc_vm::program::MessageId;
use pasc_vm::types::{Type, TypeId};

use super::{Checker, Region};
use crate::ast;
use crate::codes;
use crate::constant::{Constant, MAX_USED_BYTES, literal_of};
use crate::diagnostic::Diagnostic;
use crate::mistakes::NO_FRACTIONS;
use crate::resolve::{OWN_NAMES, qualified};
use crate::source::Span;
use crate::typed::*;

impl Checker<'_> {
    /// The expression, which must have this type.
    pub(super) fn expr_of(&mut self, expr: &ast::Expr, ty: TypeId) -> Option<Expr> {
        let typed = self.expr(expr, Some(ty))?;
        self.same_type(ty, typed.ty, expr.span)?;
        Some(typed)
    }

    /// Reports a value of another type than the expected one.
    pub(super) fn same_type(&mut self, expected: TypeId, found: TypeId, span: Span) -> Option<()> {
        if expected == found {
            return Some(());
        }
        let (wanted, given) = (self.type_name(expected), self.type_name(found));
        let message = format!("expected `{wanted}`, found `{given}`");
        let hint = self.conversion(expected, found);
        self.report(Diagnostic::new(&codes::MISMATCH, span, message).maybe_hint(hint));
        None
    }

    /// How a value of one type becomes one of the type that is expected.
    fn conversion(&self, expected: TypeId, found: TypeId) -> Option<String> {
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
                let base = self.expr(base, None);
                let Some(base) = base else {
                    self.expr(index, None);
                    return None;
                };
                if base.ty == basic.bytes {
                    let index = self.expr_of(index, basic.int)?;
                    return Some(self.native_expr(Native::ByteAt, vec![base, index], span));
                }
                let (key, value) = self.indexed(base.ty, base.span)?;
                let key = self.expr_of(index, key)?;
                (ExprKind::Index(base.into(), key.into()), value)
            }
            ast::ExprKind::Call(name, arguments) => {
                if let Some(value) = self.user_value(expr, hint) {
                    return value;
                }
                return self.call(name, arguments, hint, span);
            }
            ast::ExprKind::Method(base, name, arguments) => {
                if let Some(value) = self.user_value(expr, hint) {
                    return value;
                }
                return self.method(base, name, arguments, hint, span);
            }
            ast::ExprKind::Quantifier(name, body, clause) => {
                return self.quantifier(name, body, clause, span);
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
                return self.slice(base, from.as_deref(), to.as_deref(), span);
            }
            ast::ExprKind::Interpolation(texts, values) => {
                return self.interpolation(texts, values, span);
            }
            ast::ExprKind::Lambda(..) => {
                let message = "`x => …` works only in `sorted` and `find`";
                self.report(
                    Diagnostic::new(&codes::MISMATCH, span, message).hint(
                        "use a comprehension such as `[x * 2 for x in xs]`, or declare a `fn`",
                    ),
                );
                return None;
            }
            ast::ExprKind::Error => return None,
        };
        Some(Expr { kind, ty, span })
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
        if (1..=crate::MAX_ADDRESS_BYTES).contains(&text.len()) {
            return Some(Expr {
                kind: ExprKind::Blob(text.as_bytes().to_vec()),
                ty,
                span,
            });
        }
        let message = format!(
            "an address must have 1 to {} bytes",
            crate::MAX_ADDRESS_BYTES
        );
        self.report(Diagnostic::new(&codes::BAD_ADDRESS, span, message));
        None
    }

    fn name(&mut self, name: &str, span: Span) -> Option<Expr> {
        let region = self.scope.region;
        let address = self.names.basic.address;
        if let Some(local) = self.scope.find(name) {
            let known = &mut self.scope.locals[local.0];
            known.used = true;
            if known.alias.is_some() {
                return Some(self.use_alias(local, span)?.value(span));
            }
            return Some(Expr {
                kind: ExprKind::Local(local),
                ty: known.ty?,
                span,
            });
        }
        let (kind, ty, what) = if let Some((index, row)) = self.state_named(name) {
            (ExprKind::State(StateId(index)), row.ty, "a state variable")
        } else if let Some((index, row)) = self.param_named(name) {
            (ExprKind::Param(ParamId(index)), row.ty, "a parameter")
        } else if let Some(index) = self.constant_named(name) {
            return self.constant_value(index, span);
        } else if name == "self" {
            (
                ExprKind::SelfAddress,
                Some(address),
                "the address of the process",
            )
        } else if name == "sender" {
            (ExprKind::Sender, Some(address), "the sender of a message")
        } else if name == "now" {
            let ty = self.names.basic.duration;
            (ExprKind::Now, Some(ty), "the current time")
        } else {
            return self.unknown_name(name, span);
        };
        if region == Region::Constant {
            let message = format!("`{name}` is {what}, but a constant is needed here");
            self.report(Diagnostic::new(&codes::NOT_CONSTANT, span, message));
            return None;
        }
        if matches!(kind, ExprKind::State(_)) && region == Region::Initial {
            let message = format!("the state variable `{name}` cannot be used here");
            self.report(
                Diagnostic::new(&codes::STATE_TOO_EARLY, span, message).hint(
                    "initial values, and `let` in tests, can use only constants and parameters",
                ),
            );
            return None;
        }
        if region == Region::Pure {
            let message = format!("`{name}` is {what}, which a `fn` cannot use");
            self.report(
                Diagnostic::new(&codes::NOT_PURE, span, message)
                    .hint("pass it as an argument, or use `proc` instead of `fn`"),
            );
            return None;
        }
        let effects = &mut self.scope.effects;
        effects.reads |= matches!(kind, ExprKind::State(_));
        effects.sender |= matches!(kind, ExprKind::Sender);
        effects.time |= matches!(kind, ExprKind::Now);
        if matches!(kind, ExprKind::Sender) && !self.has_sender(span) {
            return None;
        }
        if matches!(kind, ExprKind::Now) && matches!(region, Region::Observer | Region::Initial) {
            let message = "`now` is available only while a message or timer is handled";
            self.report(
                Diagnostic::new(&codes::NO_TIME, span, message)
                    .hint("store the time in a state variable"),
            );
            return None;
        }
        Some(Expr {
            kind,
            ty: ty?,
            span,
        })
    }

    /// Whether a message is being handled; reports it at `span` if not.
    pub(super) fn has_sender(&mut self, span: Span) -> bool {
        let has = matches!(
            self.scope.region,
            Region::Handler | Region::Guard | Region::Procedure
        );
        if !has {
            let message = "there is no sender here, because no message is being handled";
            self.report(Diagnostic::new(&codes::NO_SENDER, span, message));
        }
        has
    }

    pub(super) fn unknown_name<T>(&mut self, name: &str, span: Span) -> Option<T> {
        let hint = {
            let locals = self.scope.visible.iter().rev();
            let locals = locals.map(|local| self.scope.locals[local.0].name.as_str());
            let globals = self
                .names
                .state
                .keys()
                .chain(self.names.params.keys())
                .copied();
            let constants = self.names.constants.keys().map(String::as_str);
            let globals = globals.chain(constants);
            self.names
                .near(name, locals.chain(globals).chain(OWN_NAMES))
        };
        let member = format!("{name}.");
        let functions = self.names.functions.keys();
        let mut members = functions.chain(self.names.constants.keys());
        let hint = match pasc_stdlib::module(name) {
            _ if members.any(|key| key.starts_with(&member)) => Some(format!(
                "`{name}` is a module; call its functions as `{name}.function(…)`"
            )),
            Some(_) => Some(format!("add `use std.{name}` at the top of the file")),
            None => hint,
        };
        let module = &self.functions.module;
        let is_function = self.names.function(module, name).is_some();
        let hint = match is_function || self.passed(name).is_some() {
            true => Some(format!("`{name}` is a function; call it: `{name}(…)`")),
            false => hint,
        };
        let hint = hint.or_else(|| self.message_with(name));
        if name == "_" {
            let message = "`_` discards a value and cannot be read";
            self.report(Diagnostic::new(&codes::RESERVED_NAME, span, message));
        } else if name == "fail" && self.scope.attempts.is_empty() && !is_function {
            self.fail_outside(span);
        } else {
            let message = format!("there is no variable `{name}`");
            self.report(Diagnostic::new(&codes::UNKNOWN_NAME, span, message).maybe_hint(hint));
        }
        None
    }

    /// The hint for a field that is read without its message.
    fn message_with(&self, name: &str) -> Option<String> {
        if !matches!(self.scope.region, Region::Handler | Region::Guard) {
            return None;
        }
        let has_field = |record: TypeId| {
            let mut fields = self.types().fields(record).iter();
            fields.any(|field| field.name == name)
        };
        let mut messages = self.names.messages.iter();
        let (message, _) = messages.find(|(_, row)| row.record.is_some_and(has_field))?;
        Some(format!(
            "`{name}` is a field of `{message}`; read it as `m.{name}` in `on {message}(m)`"
        ))
    }

    /// The number of the constant with this name that the code sees.
    pub(super) fn constant_named(&self, name: &str) -> Option<usize> {
        let key = qualified(&self.functions.module, name);
        self.names.constants.get_index_of(&key)
    }

    fn constant_value(&mut self, index: usize, span: Span) -> Option<Expr> {
        self.functions.used_constants.insert(index);
        let row = &self.names.constants[index];
        let ty = row.ty?;
        let (value, bytes) = match &row.value {
            Constant::Known { value, bytes } => (value, *bytes),
            Constant::Wrong => return None,
            Constant::Later => {
                let message = format!(
                    "`{}` must be declared before it is used in a constant",
                    row.declared.name.text
                );
                self.report(Diagnostic::new(&codes::NOT_CONSTANT, span, message));
                return None;
            }
        };
        let (value, name) = (value.clone(), row.declared.name.text.clone());
        if !self.use_bytes(&name, bytes, span) {
            return None;
        }
        literal_of(&value, ty, self.types(), span)
    }

    /// Counts one more use of a constant; false, which is reported, if there are too many.
    pub(super) fn use_bytes(&mut self, name: &str, bytes: usize, span: Span) -> bool {
        self.used_bytes += bytes;
        if self.used_bytes <= MAX_USED_BYTES {
            return true;
        }
        self.used_bytes -= bytes;
        let message = format!(
            "the constants of this program are too large: with this use of `{name}` they take more than {} MiB",
            MAX_USED_BYTES >> 20
        );
        self.report(
            Diagnostic::new(&codes::CONSTANT_FAILS, span, message)
                .hint("each use is a copy; let a handler compute large values"),
        );
        false
    }

    fn field(&mut self, base: &ast::Expr, name: &ast::Name, span: Span) -> Option<Expr> {
        if let ast::ExprKind::Name(module) = &base.kind
            && self.scope.find(module).is_none()
            && let Some(index) = self
                .names
                .constants
                .get_index_of(&qualified(module, &name.text))
        {
            return self.constant_value(index, span);
        }
        let base = self.expr(base, None)?;
        let (index, ty) = self.field_of(base.ty, name)?;
        Some(Expr {
            kind: ExprKind::Field(base.into(), index),
            ty,
            span,
        })
    }

    /// Number and type of a record's field.
    pub(super) fn field_of(&mut self, record: TypeId, name: &ast::Name) -> Option<(usize, TypeId)> {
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
            Some(Type::Map { .. }) => Some(format!("use an index: `map[\"{}\"]`", name.text)),
            Some(Type::Enum { .. }) => Some("use `match` to read its values".to_string()),
            Some(Type::Int) if name.text.starts_with(|first: char| first.is_ascii_digit()) => {
                Some(NO_FRACTIONS.to_string())
            }
            _ => self
                .names
                .near(&name.text, fields.iter().map(|field| field.name.as_str())),
        };
        let message = format!("`{}` has no field `{}`", self.type_name(record), name.text);
        self.report(Diagnostic::new(&codes::UNKNOWN_FIELD, name.span, message).maybe_hint(hint));
        None
    }

    /// Types of index and value of a map or list; reports at `span` what is neither.
    pub(super) fn indexed(&mut self, ty: TypeId, span: Span) -> Option<(TypeId, TypeId)> {
        match self.types().get(ty) {
            Some(&Type::Map { key, value }) => return Some((key, value)),
            Some(&Type::List { element }) => return Some((self.names.basic.int, element)),
            _ => {}
        }
        let message = format!("cannot index into `{}`", self.type_name(ty));
        self.report(
            Diagnostic::new(&codes::NOT_A_COLLECTION, span, message)
                .hint("only maps, lists and bytes can be indexed"),
        );
        None
    }

    /// A message that is to be sent, its type and where it was declared.
    pub(super) fn message_record(&mut self, name: &ast::Name) -> Option<(MessageId, TypeId)> {
        let (id, record) = self.message(name)?;
        Some((id, record?))
    }
}
