//! Method calls. `method_table.rs` lists the methods; this file checks their arguments and lowers them.

use pasc_vm::natives::Native;
use pasc_vm::types::{Type, TypeId};

use super::call::{Given, count_error};
use super::checker::Checker;
use super::entry::after;
use super::method_table::{Method, Receiver, is_mutating};
use super::nearest::{RANKED, is_window};
use super::place::Change;
use crate::diagnostics::{Diagnostic, Hint, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::annotated::Target;
use crate::typed::*;

impl Checker<'_> {
    pub(super) fn receiver(&self, ty: TypeId) -> Receiver {
        if self.is_decimal(ty) {
            Receiver::Decimal
        } else if self.names.is_date(ty) {
            Receiver::Date
        } else {
            Receiver::of(ty, self.types())
        }
    }

    fn unknown_in_module(&mut self, prefix: &str, module: &str, name: &ast::Name) {
        let functions = self.names.functions.values();
        let known = functions.filter(|row| row.module == module);
        let known = known.map(|row| row.declared.name.text.as_str());
        let hint = self.names.near(name, known);
        let hint = hint.or_else(|| Some(self.value_elsewhere(prefix, name.span)?.text.into()));
        let message = format!("the module `{prefix}` has no function `{}`", name.text);
        self.report(Diagnostic::new(&codes::UNKNOWN_FUNCTION, name.span, message).advise(hint));
    }

    /// The type of a place that a method may change, found without looking whether it
    /// may: a message about a value should not speak of places.
    fn changed_place(&mut self, base: &ast::Expr, name: &ast::Name) -> Option<Option<Place>> {
        if !is_mutating(&name.text) {
            return None;
        }
        let Some(place) = self.place(base, Change::Method(&name.text)) else {
            return Some(None);
        };
        if self.receiver(place.ty).method(&name.text) != Some(Method::Mutating) {
            return Some(self.unknown_method(place.ty, name));
        }
        Some(Some(place))
    }

    pub(super) fn method(
        &mut self,
        base: &ast::Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        if let Some((prefix, module)) = self.module_before(base)
            && !self.is_value(prefix)
            && self.names.record(prefix).is_none()
        {
            self.unknown_in_module(prefix, module, name);
            return None;
        }
        if self.is_entry(base, name) {
            let place = self.entry(base, name, arguments, span)?;
            return self.entry_value(place);
        }
        if let Some(place) = self.changed_place(base, name) {
            return self.changing_value(place?, name, arguments, span);
        }
        // Without an option in between, the value can move on.
        if let ast::ExprKind::Method(collection, pop, keys) = &base.kind
            && name.text == "unwrap"
            && arguments.is_empty()
            && ["pop", "pop_front"].contains(&pop.text.as_str())
            && self.module_before(collection).is_none()
            && let Some(place) = self.changed_place(collection, pop)
        {
            return self.popped(place?, pop, "_unwrapped", keys, span);
        }
        if let ast::ExprKind::Name(of) = &base.kind
            && of.starts_with(|first: char| first.is_ascii_uppercase())
        {
            return self.type_call(of, base.span, name, arguments, span);
        }
        let is_call = matches!(base.kind, ast::ExprKind::Method(..));
        if name.text == "unchecked" {
            self.scope.unchecked.insert(base.span);
        }
        let base_hint = self.receiver_type(base, &name.text, arguments, hint);
        if let Some(picked) = self.picked_from_listing(base, name, arguments, span) {
            return picked;
        }
        let base = self.expr(base, base_hint)?;
        if is_call
            && is_window(&base)
            && RANKED.contains(&name.text.as_str())
            && self.receiver(base.ty).method(&name.text).is_some()
        {
            return self.ranked(base, name, arguments, span);
        }
        if let Some(Method::Range(bounds)) = self.receiver(base.ty).method(&name.text) {
            return self.range(base, is_call, bounds, name, arguments, span);
        }
        self.method_of(base, name, arguments, hint, span)
    }

    /// A method that does not change the value that it is called on.
    pub(super) fn method_of(
        &mut self,
        base: Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        let basic = self.names.basic;
        if name.text == "pack" && matches!(self.types().get(base.ty), Some(Type::Record { .. })) {
            return self.pack(base, name, arguments, span);
        }
        let receiver = self.receiver(base.ty);
        self.refuse_foreign_signature(receiver, name, arguments)?;
        let method = match receiver.method(&name.text) {
            None if receiver == Receiver::Bytes
                && ["to_lower", "to_upper"].contains(&name.text.as_str()) =>
            {
                return self.case_of_bytes(base, name, arguments, span);
            }
            None => return self.unknown_method(base.ty, name),
            Some(Method::OfDate) => return self.date_method(base, name, arguments, span),
            Some(Method::Regex) => return self.regex_method(base, name, arguments, span),
            Some(Method::Call(native)) => {
                if native == Native::IntToFloat {
                    self.note_conversion(&base, Target::Float);
                }
                return self.native_method(native, base, name, arguments, span);
            }
            Some(Method::Generic(function)) => {
                let written = arguments.iter().map(Given::Written);
                let given = [Given::Value(base)].into_iter().chain(written).collect();
                return self.prelude_value(function, given, name, None, span);
            }
            Some(Method::OfDecimal) => return self.decimal_method(base, name, arguments, span),
            Some(Method::Unpack(native)) => {
                let [] = self.arguments(name, arguments)?;
                return self.on_range(base, span, |checker, range| {
                    Some(checker.native_expr(native, range.into(), span))
                });
            }
            Some(method) => method,
        };
        let (kind, ty) = match (name.text.as_str(), receiver.unordered()) {
            ("copy", _) => {
                let [] = self.arguments(name, arguments)?;
                let given = vec![Given::Value(base)];
                return self.prelude_value("value_copy", given, name, None, span);
            }
            ("sorted", Receiver::List(element)) => {
                return self.sorted(base, element, arguments, name, span);
            }
            ("sorted", Receiver::Set(element)) => {
                let given = vec![Given::Value(base)];
                let function = receiver.prelude_function("to_list");
                let list = self.prelude_value(&function, given, name, None, span)?;
                return self.sorted(list, element, arguments, name, span);
            }
            ("sum", _) => {
                let [] = self.arguments(name, arguments)?;
                return self.quantified_values(name, base, span);
            }
            ("rank", Receiver::Set(key) | Receiver::Map(key, _)) => {
                let [argument] = self.arguments(name, arguments)?;
                let argument = self.expr_of(argument, key)?;
                (
                    ExprKind::Query(Query::Rank, base.into(), argument.into()),
                    basic.int,
                )
            }
            ("random_element" | "random_key", _) => {
                return self.random_key(base, name, arguments, span);
            }
            ("reversed", Receiver::Set(_) | Receiver::Map(..)) => {
                return self.misplaced_reversed(name);
            }
            ("find", Receiver::List(element)) => {
                return self.find_item(base, element, arguments, name, span);
            }
            ("filter", Receiver::List(_)) => return self.filtered(base, name, arguments, span),
            ("map" | "any" | "all", Receiver::List(_)) => {
                return self.list_lambda(base, name, arguments, hint, span);
            }
            ("min" | "max", Receiver::List(_)) if !arguments.is_empty() => {
                return self.extreme_by(base, name, arguments, span);
            }
            ("map", Receiver::Option) => return self.map_option(base, name, arguments, hint, span),
            ("unwrap", _) => {
                let [] = self.arguments(name, arguments)?;
                return self.unwrap(base, span);
            }
            ("contains", Receiver::List(element)) => {
                let [item] = self.arguments(name, arguments)?;
                let item = self.expr_of(item, element)?;
                return self.contains_item(base, item, span, ExprKind::ListContains);
            }
            ("contains", Receiver::Set(key)) | ("contains_key", Receiver::Map(key, _)) => {
                let [item] = self.arguments(name, arguments)?;
                let item = self.expr_of(item, key)?;
                return self.contains_item(base, item, span, ExprKind::Contains);
            }
            ("get", Receiver::Map(key_ty, value_ty)) => {
                let [key] = self.arguments(name, arguments)?;
                let key = self.expr_of(key, key_ty)?;
                let ty = self.option_of(value_ty, span)?;
                (ExprKind::Get(base.into(), key.into()), ty)
            }
            ("get_or", Receiver::Map(key_ty, value_ty)) => {
                let [key, default] = self.arguments(name, arguments)?;
                let key = self.expr_of(key, key_ty);
                let default = self.expr_of(default, value_ty);
                let kind = ExprKind::GetOr(base.into(), key?.into(), default?.into());
                (kind, value_ty)
            }
            ("to_text", _) => {
                let [] = self.arguments(name, arguments)?;
                return self.as_text(base);
            }
            ("join", Receiver::List(element)) => {
                let [separator] = self.arguments(name, arguments)?;
                if ![basic.text, basic.bytes].contains(&element) {
                    let message = format!("cannot join a `{}`", self.type_name(base.ty));
                    return self.reject(
                        Diagnostic::new(&codes::MISMATCH, base.span, message)
                            .hint("only lists of text or bytes can be joined"),
                    );
                }
                let separator = self.expr_of(separator, element)?;
                let join = Arithmetic::JoinItems(base.ty);
                let kind = ExprKind::Arithmetic(join, base.into(), separator.into());
                (kind, element)
            }
            ("parse_int", Receiver::Text | Receiver::Bytes) => {
                let [] = self.arguments(name, arguments)?;
                let function = receiver.prelude_function(&name.text);
                return self.on_range(base, span, |checker, range| {
                    let given = range.map(Given::Value).into();
                    checker.prelude_value(&function, given, name, None, span)
                });
            }
            ("find" | "starts_with", Receiver::Text | Receiver::Bytes) if arguments.len() < 2 => {
                let [part] = self.arguments(name, arguments)?;
                let function = receiver.prelude_function(&name.text);
                let start = Given::Value(self.number(0, span));
                let given = vec![Given::Value(base), Given::Written(part), start];
                return self.prelude_value(&function, given, name, hint, span);
            }
            _ if method == Method::Prelude => {
                let function = receiver.prelude_function(&name.text);
                let written = arguments.iter().map(Given::Written);
                let given = [Given::Value(base)].into_iter().chain(written).collect();
                return self.prelude_value(&function, given, name, hint, span);
            }
            ("len" | "is_empty", _) => {
                let [] = self.arguments(name, arguments)?;
                let len = Expr {
                    span,
                    ..self.length(base)
                };
                if name.text == "len" {
                    return Some(len);
                }
                let zero = self.number(0, span);
                let kind = ExprKind::Compare(Comparison::Equal, len.into(), zero.into());
                (kind, basic.bool)
            }
            (other, _) => unreachable!("the built-in method `{other}` has no case"),
        };
        Some(Expr::new(kind, ty, span))
    }

    /// A method that changes its place and gives a value.
    fn changing_value(
        &mut self,
        place: Place,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        let basic = self.names.basic;
        let root = place.root;
        let (kind, ty) = match (name.text.as_str(), self.receiver(place.ty).unordered()) {
            ("remove", Receiver::Map(key, _) | Receiver::Set(key)) => {
                let [argument] = self.arguments(name, arguments)?;
                let argument = self.expr_of(argument, key)?;
                (ExprKind::Remove(place.into(), argument.into()), basic.bool)
            }
            ("remove", Receiver::List(element)) => {
                let [index] = self.arguments(name, arguments)?;
                let index = self.expr_of(index, basic.int)?;
                (ExprKind::Take(place.into(), index.into()), element)
            }
            ("insert" | "add", Receiver::Set(element)) => {
                let [item] = self.arguments(name, arguments)?;
                let item = self.expr_of(item, element)?;
                (ExprKind::Insert(place.into(), item.into()), basic.bool)
            }
            ("pop" | "pop_front", _) => return self.popped(place, name, "", arguments, span),
            (other, _) => {
                let message =
                    format!("`{other}` changes its collection and does not return a value");
                let hint = if other == "sort" {
                    "for a sorted copy, use `.sorted()`"
                } else {
                    "call it in a separate statement"
                };
                return self.reject(Diagnostic::new(&codes::NO_VALUE, span, message).hint(hint));
            }
        };
        self.scope.unstable.push(root);
        if let Root::Local(local) = root {
            // What the method gives tells something of it.
            self.scope.locals[local.0].used = true;
        }
        self.value_with_entries(Expr::new(kind, ty, span))
    }

    /// `pop` or `pop_front`, by the function of the prelude that has this suffix.
    fn popped(
        &mut self,
        place: Place,
        name: &ast::Name,
        suffix: &str,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        self.refuse_foreign_signature(self.receiver(place.ty), name, arguments)?;
        let function = self.receiver(place.ty).prelude_function(&name.text) + suffix;
        let given = [Given::Place(place)].into_iter();
        let given = given.chain(arguments.iter().map(Given::Written)).collect();
        self.prelude_value(&function, given, name, None, span)
    }

    /// `base.contains(item)`, which is `item in base` but for the order.
    fn contains_item(
        &mut self,
        base: Expr,
        item: Expr,
        span: Span,
        make: fn(Box<Expr>, Box<Expr>) -> ExprKind,
    ) -> Option<Expr> {
        let ty = self.names.basic.bool;
        if !self.keeps_order(&base, &item) {
            let kind = make(item.into(), base.into());
            return Some(Expr::new(kind, ty, span));
        }
        self.bound(base, |_, local, base_ty, at| {
            let base = Expr::local(local, base_ty, at);
            let kind = make(item.into(), base.into());
            Some(Expr::new(kind, ty, span))
        })
    }

    /// A method that stands as a statement and gives no value; `None` if it is another.
    pub(super) fn changing_statement(
        &mut self,
        base: &ast::Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Option<StatementKind>> {
        if self.is_entry(base, name) {
            return Some(self.entry_statement(base, name, arguments, span));
        }
        let known = [
            "push",
            "append",
            "push_front",
            "truncate",
            "clear",
            "insert",
            "extend",
            "pop",
            "pop_front",
        ];
        let rearranges = ["retain", "sort"].contains(&name.text.as_str());
        if !known.contains(&name.text.as_str())
            && (!rearranges || self.module_function(base, name).is_some())
        {
            return None;
        }
        // A module without state cannot hide these methods of a variable that has its name.
        if let Some((prefix, module)) = self.module_before(base)
            && self.module_function(base, name).is_some()
            && (!self.is_value(prefix) || self.names.module(module).is_stateful())
        {
            return None;
        }
        let Some(place) = self.changed_place(base, name)? else {
            self.find_errors(arguments);
            return Some(None);
        };
        if self.scope.values > 0 {
            self.scope.unstable.push(place.root);
        }
        if rearranges {
            return Some(self.scoped(|checker| checker.rearrange(place, name, arguments, span)));
        }
        Some(self.change(place, name, arguments, span))
    }

    fn change(
        &mut self,
        mut place: Place,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<StatementKind> {
        let int = self.names.basic.int;
        let change = match (name.text.as_str(), self.receiver(place.ty).unordered()) {
            ("extend" | "pop" | "pop_front", receiver) => {
                self.refuse_foreign_signature(receiver, name, arguments)?;
                let function = self.receiver(place.ty).prelude_function(&name.text);
                let given = [Given::Place(place)].into_iter();
                let given = given.chain(arguments.iter().map(Given::Written)).collect();
                let called = self.prelude(&function, given, name, None, span)?;
                self.forget_places(&called);
                return Some(called.statement());
            }
            ("push" | "append", Receiver::List(element)) => {
                let [item] = self.arguments(name, arguments)?;
                ListChange::Push(self.expr_of(item, element)?)
            }
            ("push_front", Receiver::List(element)) => {
                let [item] = self.arguments(name, arguments)?;
                ListChange::Insert(self.number(0, span), self.expr_of(item, element)?)
            }
            ("insert", Receiver::List(element)) => {
                let [index, item] = self.arguments(name, arguments)?;
                let (index, item) = (self.expr_of(index, int), self.expr_of(item, element));
                ListChange::Insert(index?, item?)
            }
            ("truncate", _) => {
                let [length] = self.arguments(name, arguments)?;
                ListChange::Truncate(self.expr_of(length, int)?)
            }
            ("insert", Receiver::Map(key_ty, value_ty)) => {
                let [key, value] = self.arguments(name, arguments)?;
                let (key, value) = (self.expr_of(key, key_ty), self.expr_of(value, value_ty));
                let (mut key, mut value) = (key?, value?);
                let statements =
                    self.add_missing_keys(vec![&mut key, &mut value], vec![&mut place])?;
                let container = place.ty;
                place.path.push(PathStep::Index { container, key });
                let place = Place {
                    ty: value_ty,
                    ..place
                };
                return Some(after(statements, StatementKind::Put { place, value }, span));
            }
            ("insert", _) => {
                // Of a set, whose value is dropped.
                let [item] = self.arguments(name, arguments)?;
                let Receiver::Set(element) = self.receiver(place.ty).unordered() else {
                    return None;
                };
                let item = self.expr_of(item, element)?;
                return Some(StatementKind::Expr(Expr::new(
                    ExprKind::Insert(place.into(), item.into()),
                    self.names.basic.bool,
                    span,
                )));
            }
            (_, receiver) => {
                let [] = self.arguments(name, arguments)?;
                let kind = match receiver {
                    Receiver::List(_) => ExprKind::List(Vec::new()),
                    Receiver::Set(_) => ExprKind::Set(Vec::new()),
                    _ => ExprKind::Map(Vec::new()),
                };
                let value = Expr::new(kind, place.ty, span);
                if !matches!(place.path.last(), Some(PathStep::Index { .. })) {
                    return Some(StatementKind::Assign { place, value });
                }
                // An assignment would add a key that is missing.
                let given = vec![Given::Place(place), Given::Value(value)];
                let called = self.prelude("value_replace", given, name, None, span)?;
                self.forget_places(&called);
                return Some(called.statement());
            }
        };
        Some(StatementKind::Change { place, change })
    }

    fn refuse_foreign_signature(
        &mut self,
        receiver: Receiver,
        name: &ast::Name,
        arguments: &[ast::Expr],
    ) -> Option<()> {
        match foreign_signature(receiver, name, arguments.len()) {
            Some((expected, hint)) => {
                self.reject(count_error(name, expected, arguments.len()).advise(hint))
            }
            None => Some(()),
        }
    }

    pub(super) fn unknown_method<T>(&mut self, ty: TypeId, name: &ast::Name) -> Option<T> {
        let known = Vec::from_iter(self.receiver(ty).method_names());
        let function = self.names.function(&self.functions.module, &name.text);
        let call = function.map(|_| {
            format!(
                "you cannot add methods; call the function: `{}(value)`",
                name.text
            )
            .into()
        });
        let hint = match call {
            None if self.names.is_date(ty) => self.how_to_call_on_date(&name.text),
            call => call,
        };
        let hint = hint.or_else(|| self.names.near(name, known.iter().copied()));
        let hint =
            hint.or_else(|| Some(format!("its methods are `{}`", known.join("`, `")).into()));
        let error = self.unknown_member(&codes::UNKNOWN_METHOD, ty, "method", name);
        self.reject(error.advise(hint))
    }

    /// What is made of a text or bytes and a range of it. A slice of bytes is not made first.
    fn on_range(
        &mut self,
        mut base: Expr,
        span: Span,
        make: impl FnOnce(&mut Self, [Expr; 3]) -> Option<Expr>,
    ) -> Option<Expr> {
        if let ExprKind::Block(block) = &mut base.kind
            && let Some(value) = block.value.take()
        {
            // The slice may be all that the block is for, as in `b[1..]`.
            let made = self.on_range(*value, span, make)?;
            let ty = made.ty;
            block.value = Some(made.into());
            return Some(Expr { ty, ..base });
        }
        match base.kind {
            ExprKind::Native(Native::SliceBytes, arguments) => {
                make(self, <[Expr; 3]>::try_from(arguments).ok()?)
            }
            _ => self.with_length(base, |checker, base, length| {
                let zero = checker.number(0, span);
                make(checker, [base, zero, length])
            }),
        }
    }
}

/// For a method that takes `count` arguments only in other languages: the number that it takes here, and a hint.
fn foreign_signature(receiver: Receiver, name: &ast::Name, count: usize) -> Option<(usize, Hint)> {
    let get_or = |hint| Hint::replacing(hint, name.span, "get_or");
    Some(match (receiver.unordered(), name.text.as_str(), count) {
        (Receiver::Map(..), "get", 2) => (1, get_or("use `.get_or(key, default)`")),
        (Receiver::List(_), "get", 2) => (1, get_or("use `.get_or(i, default)`")),
        (Receiver::List(_), "pop", 1) => (0, "use `.pop_front()` for the first element, or `.remove(i)` for any other".into()),
        (Receiver::Decimal, "round", 0) => (1, "for a whole number, use `.round(0)`".into()),
        (Receiver::Float, "round", 1) => (
            0,
            "for money, use a `Decimal`, which has `round(2)`; for two places of a `float`, write `(x * 100).round() / 100`, or `\"{x:.2}\"` in a text".into(),
        ),
        _ => return None,
    })
}
