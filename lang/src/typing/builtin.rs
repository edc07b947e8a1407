//! Calls of built-in functions, and of the native functions of the machine.

use std::collections::BTreeSet;

use pasc_vm::natives::{Native, NativeType};
use pasc_vm::types::{Type, TypeId};

use super::call::Given;
use super::checker::Checker;
use super::instrumentation::DEBUG;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::{DECIMAL, OWN_FUNCTIONS, PRELUDE};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::*;

/// Functions of the machine that programs call by name. A program's own function of the same name comes first.
const FUNCTIONS: &[(&str, Native)] = &[
    ("crc32", Native::Crc32),
    ("sha1", Native::Sha1),
    ("sha256", Native::Sha256),
    ("hmac_sha256", Native::HmacSha256),
];

/// The functions that measure the state, in the order of the argument of `Native::StateBytes`.
const STATE_SIZES: [&str; 3] = ["state_bytes", "state_peak_bytes", "state_limit_bytes"];
/// The same for `Native::Remaining`.
const REMAINDERS: [&str; 2] = ["instructions_left", "temporary_bytes_left"];
const MERGE_FREE_MEMORY: &str = "merge_free_memory";
const EXTENSION: &str = "extension";

/// The names of all functions that programs can call without declaring them.
pub(crate) fn built_in_functions() -> BTreeSet<&'static str> {
    FUNCTIONS
        .iter()
        .map(|row| row.0)
        .chain(STATE_SIZES)
        .chain(REMAINDERS)
        .chain([MERGE_FREE_MEMORY, EXTENSION, DEBUG])
        .chain(OWN_FUNCTIONS)
        .collect()
}

impl Checker<'_> {
    /// The type that a native function takes or gives; strings have the type of the first argument.
    fn native_type(&self, ty: NativeType, first: Option<TypeId>) -> TypeId {
        let basic = self.names.basic;
        match ty {
            NativeType::Int => basic.int,
            NativeType::Float => basic.float,
            NativeType::Bool => basic.bool,
            NativeType::Text => basic.text,
            NativeType::Bytes => basic.bytes,
            NativeType::Address => basic.address,
            NativeType::Str => first.unwrap_or(basic.text),
        }
    }

    pub(super) fn native_expr(&self, native: Native, arguments: Vec<Expr>, span: Span) -> Expr {
        let first = arguments.first().map(|argument| argument.ty);
        let first = first.filter(|ty| *ty != self.names.basic.address);
        let ty = self.native_type(native.result(), first);
        let kind = ExprKind::Native(native, arguments);
        Expr::new(kind, ty, span)
    }

    /// A method that is a native function of its base.
    pub(super) fn native_method(
        &mut self,
        native: Native,
        base: Expr,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        let expected = native.arguments().len() - 1;
        if arguments.len() != expected {
            self.wrong_count(name, expected, arguments.len(), None);
            return None;
        }
        let first = base.ty;
        let mut given = vec![base];
        for (argument, ty) in arguments.iter().zip(&native.arguments()[1..]) {
            let ty = self.native_type(*ty, Some(first));
            given.push(self.expr_of(argument, ty)?);
        }
        Some(self.native_expr(native, given, span))
    }

    /// A call of a native function by its name; `None` if it is none.
    fn native_call(
        &mut self,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Option<Expr>> {
        let inside = self.names.module(&self.functions.module).is_library;
        let hidden = name.text.strip_prefix("native_").filter(|_| inside);
        let known = |name: &str| Native::ALL.iter().copied().find(|it| it.name() == name);
        let native = hidden
            .and_then(known)
            .or_else(|| Some(FUNCTIONS.iter().find(|row| row.0 == name.text)?.1))?;
        let Some((first, rest)) = arguments.split_first() else {
            let message = format!("`{}` needs arguments", name.text);
            self.report(Diagnostic::new(&codes::WRONG_COUNT, name.span, message));
            return Some(None);
        };
        let ty = match native.arguments().first() {
            Some(NativeType::Str) | None => None,
            Some(ty) => Some(self.native_type(*ty, None)),
        };
        let base = self.expr_expecting(first, ty);
        Some(base.and_then(|base| self.native_method(native, base, name, rest, span)))
    }

    /// `extension("name", input)`. An instance remembers the calls of a message, so a call is an effect.
    fn extension_call(
        &mut self,
        name: &ast::Name,
        arguments: &[ast::Expr],
        span: Span,
    ) -> Option<Expr> {
        let may = self.may_act(span, "call an extension");
        self.scope.effects.acts = true;
        let [which, input] = self.arguments(name, arguments)?;
        if !matches!(&which.kind, ast::ExprKind::Text(text) if !text.is_empty()) {
            let message = "the name of an extension must be a text literal that is not empty";
            self.report(Diagnostic::new(&codes::NOT_CONSTANT, which.span, message));
            return None;
        }
        let which = self.expr_of(which, self.names.basic.text)?;
        let input = self.expr_of(input, self.names.basic.bytes)?;
        may.then(|| self.native_expr(Native::Extension, vec![which, input], span))
    }

    /// A call of a function that the program does not declare.
    pub(super) fn builtin_call(
        &mut self,
        name: &ast::Name,
        arguments: &[ast::Expr],
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        if let Some(value) = self.native_call(name, arguments, span) {
            return value;
        }
        if let Some(operation) = self.decimal_instruction(name) {
            return self.decimal_instruction_call(operation, name, arguments, span);
        }
        for (names, native, action) in [
            (&STATE_SIZES[..], Native::StateBytes, "measure the state"),
            (&REMAINDERS[..], Native::Remaining, "measure the handler"),
        ] {
            let Some(which) = names.iter().position(|it| *it == name.text) else {
                continue;
            };
            let may = self.may_act(span, action);
            self.scope.effects.acts = true;
            let [] = self.arguments(name, arguments)?;
            let which = Expr::new(ExprKind::Int(which as i64), self.names.basic.int, span);
            return may.then(|| self.native_expr(native, vec![which], span));
        }
        match name.text.as_str() {
            MERGE_FREE_MEMORY => {
                let may = self.may_act(span, "merge free memory");
                self.scope.effects.acts = true;
                let [] = self.arguments(name, arguments)?;
                let unused = Expr::new(ExprKind::Int(0), self.names.basic.int, span);
                return may.then(|| self.native_expr(Native::MergeFreeMemory, vec![unused], span));
            }
            EXTENSION => return self.extension_call(name, arguments, span),
            "native_unpack" if self.functions.module == PRELUDE => {
                return self.unpacking(name, arguments, hint?, span);
            }
            "native_nth" if self.functions.module == PRELUDE => {
                return self.picked_key(Query::Nth, name, arguments, span);
            }
            "native_after" if self.functions.module == PRELUDE => {
                return self.picked_key(Query::After, name, arguments, span);
            }
            "native_sample" if self.functions.module == PRELUDE => {
                return self.picked_key(Query::Sample, name, arguments, span);
            }
            "native_shown" | "native_parts_shown" if self.functions.module == PRELUDE => {
                let [value] = self.arguments(name, arguments)?;
                let value = self.expr(value, None)?;
                return if name.text == "native_shown" {
                    self.shown(value)
                } else {
                    self.parts_shown(&value)
                };
            }
            "min" | "max" => return self.extreme(name, arguments, hint, span),
            "encode" | "digest" => {
                let [value] = self.arguments(name, arguments)?;
                let value = self.expr(value, None)?;
                let encoded =
                    Expr::new(ExprKind::Encode(value.into()), self.names.basic.bytes, span);
                if name.text == "encode" {
                    return Some(encoded);
                }
                return Some(self.native_expr(Native::Sha256, vec![encoded], span));
            }
            DEBUG => self.no_value(span),
            "some" => return self.some(name, arguments, hint, span),
            "address" => {
                let [argument] = self.arguments(name, arguments)?;
                if let ast::ExprKind::Text(text) = &argument.kind {
                    return self.address(text, span);
                }
                let message = "`address` takes a text literal";
                let code = &codes::NOT_CONSTANT;
                self.report(
                    Diagnostic::new(code, argument.span, message)
                        .hint("convert other text with `.to_address()`"),
                );
            }
            "random" => {
                let may = self.may_act(span, "draw random numbers");
                self.scope.effects.acts = true;
                let [bound] = self.arguments(name, arguments)?;
                let ty = self.names.basic.int;
                let kind = ExprKind::Random(self.expr_of(bound, ty)?.into());
                return may.then_some(Expr::new(kind, ty, span));
            }
            "all" | "any" | "sum" => {
                if let [values] = arguments {
                    let values = self.expr(values, None)?;
                    return self.quantified_values(name, values, span);
                }
                let message = format!("`{}` takes one collection", name.text);
                self.report(
                    Diagnostic::new(&codes::WRONG_COUNT, span, message)
                        .hint(format!("write `{}(… for x in xs)`", name.text)),
                );
            }
            _ => self.unknown_function(name),
        }
        None
    }

    pub(super) fn unknown_function(&mut self, name: &ast::Name) {
        let own = OWN_FUNCTIONS.into_iter();
        let functions = || self.names.functions.values();
        let elsewhere = functions().find(|row| row.declared.name.text == name.text);
        let known = functions().filter(|row| row.module == self.functions.module);
        let known = known.map(|row| row.declared.name.text.as_str());
        let hint = match elsewhere {
            // These are methods, and `std.decimal` has them only for its own type or with more arguments.
            Some(row)
                if row.module == DECIMAL && ["abs", "round"].contains(&name.text.as_str()) =>
            {
                None
            }
            Some(row) if row.module != PRELUDE => {
                Some(self.how_to_write(row.module, &name.text, name.span))
            }
            _ => self
                .names
                .near(name, own.chain(known))
                .or_else(|| self.how_to_call_on_date(&name.text)),
        };
        let message = format!("there is no function `{}`", name.text);
        self.report(Diagnostic::new(&codes::UNKNOWN_FUNCTION, name.span, message).advise(hint));
    }

    /// `min(a, b, …)`, `min(xs)` and likewise `max`.
    fn extreme(
        &mut self,
        name: &ast::Name,
        arguments: &[ast::Expr],
        hint: Option<TypeId>,
        span: Span,
    ) -> Option<Expr> {
        match arguments {
            [] => {
                let message = format!("`{}` needs values to compare", name.text);
                self.reject(Diagnostic::new(&codes::WRONG_COUNT, name.span, message))
            }
            [values] => {
                let values_hint = self.collection_type(values, hint);
                let values = self.expr(values, values_hint)?;
                self.extreme_of(name, values, span)
            }
            [first, rest @ ..] => {
                let mut best = self.expr(first, hint)?;
                let ty = best.ty;
                if !self.has_order(ty, first.span) {
                    return None;
                }
                let function = if name.text == "min" {
                    "lesser"
                } else {
                    "larger"
                };
                for value in rest {
                    let value = self.expr_of(value, ty)?;
                    let given = vec![Given::Value(best), Given::Value(value)];
                    best = self.prelude_value(function, given, name, None, span)?;
                }
                Some(best)
            }
        }
    }

    /// The least or greatest element of a list or set, of which there is one at least.
    pub(super) fn extreme_of(
        &mut self,
        name: &ast::Name,
        values: Expr,
        span: Span,
    ) -> Option<Expr> {
        let (list, element) = match self.types().get(values.ty) {
            Some(&Type::List { element }) => (values, element),
            Some(&(Type::Set { element } | Type::OrderedSet { element })) => {
                let function = self.receiver(values.ty).prelude_function("to_list");
                let given = vec![Given::Value(values)];
                let list = self.prelude_value(&function, given, name, None, span)?;
                (list, element)
            }
            _ => {
                let message = format!("`{}` takes a list or set", name.text);
                return self.reject(Diagnostic::new(
                    &codes::NOT_A_COLLECTION,
                    values.span,
                    message,
                ));
            }
        };
        if !self.has_order(element, list.span) {
            return None;
        }
        let function = if name.text == "min" {
            "least"
        } else {
            "greatest"
        };
        let int = self.names.basic.int;
        self.bound(list, |checker, local, ty, _| {
            let whole = |kind, ty| Expr::new(kind, ty, span);
            let list = || whole(ExprKind::Local(local), ty);
            // Where there is none, this is the place of the error.
            let zero = whole(ExprKind::Int(0), int);
            let first = ExprKind::Index(list().into(), zero.into());
            let given = vec![Given::Value(list()), Given::Value(whole(first, element))];
            checker.prelude_value(function, given, name, None, span)
        })
    }
}
