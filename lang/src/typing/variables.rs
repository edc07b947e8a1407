//! Variables: declares locals, and looks names up.

use pasc_vm::types::{Field, TypeId};

use super::checker::Checker;
use super::modules::how_to_use;
use super::prebuilt::Declaration;
use super::scope::Region;
use crate::diagnostics::{Diagnostic, Hint, codes};
use crate::resolve::{OWN_NAMES, declared_twice, reserved};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::constant::{Constant, MAX_USED_BYTES};
use crate::typed::*;

impl Checker<'_> {
    /// Declares a local; nothing is declared for `_`, nor after an error in the name.
    pub(super) fn declare(
        &mut self,
        name: &ast::Name,
        ty: Option<TypeId>,
        changeable: bool,
    ) -> Option<LocalId> {
        if name.text == "_" {
            return None;
        }
        self.watch_declaration(name, ty, changeable);
        let is_reserved = OWN_NAMES.contains(&name.text.as_str());
        if is_reserved {
            self.report(reserved(name));
        }
        let text = name.text.as_str();
        self.not_passed_too(name);
        let local = self
            .scope
            .find(text)
            .map(|local| self.scope.locals[local.0].span);
        let global = self.variable_named(text);
        let global = global.filter(|row| row.module == self.functions.module);
        // A `fn` does not see these.
        let global = global.filter(|_| self.scope.region != Region::Pure);
        let constant = self.constant_named(text);
        let constant = constant.map(|index| self.names.constants[index].declared.name.span);
        let global = global.map(|row| row.declared.name.span);
        if let Some(first) = local.or(global).or(constant) {
            self.report(declared_twice(name, first).hint("choose another name"));
        }
        let local = self.scope.push(name.text.clone(), ty, name.span)?;
        let known = &mut self.scope.locals[local.0];
        known.changeable = changeable;
        // One diagnostic about the name is enough.
        known.used = is_reserved;
        Some(local)
    }

    /// Declares a local that no name stands for.
    pub(super) fn declare_hidden(&mut self, what: &str, ty: TypeId, span: Span) -> Option<LocalId> {
        let local = self.scope.push(format!("each {what}"), Some(ty), span)?;
        self.scope.locals[local.0].used = true;
        Some(local)
    }

    /// What `check` declares is to be seen inside it alone.
    pub(super) fn scoped<T>(&mut self, check: impl FnOnce(&mut Self) -> T) -> T {
        let before = self.scope.visible.len();
        let constants = self.scope.matched_constants.len();
        let result = check(self);
        self.scope.matched_constants.truncate(constants);
        self.scope.visible.truncate(before);
        result
    }

    pub(super) fn name(&mut self, name: &str, span: Span) -> Option<Expr> {
        self.note_value(name, span);
        let region = self.scope.region;
        let address = self.names.basic.address;
        if let Some(local) = self.scope.find(name) {
            let known = &mut self.scope.locals[local.0];
            known.used = true;
            if known.alias.is_some() {
                return Some(self.use_alias(local, span)?.value(span));
            }
            return Some(Expr::local(local, known.ty?, span));
        }
        let (kind, ty, what) = if let Some((index, row)) = self.state_named(name) {
            (ExprKind::State(StateId(index)), row.ty, "a state variable")
        } else if let Some((index, row)) = self.param_named(name) {
            (ExprKind::Param(ParamId(index)), row.ty, "a parameter")
        } else if let Some(index) = self.constant_named(name) {
            self.check_captured(name, span);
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
            return self.reject(Diagnostic::new(&codes::NOT_CONSTANT, span, message));
        }
        if matches!(kind, ExprKind::State(_)) && region == Region::Initial {
            let message = format!("the state variable `{name}` cannot be used here");
            return self.reject(
                Diagnostic::new(&codes::STATE_TOO_EARLY, span, message)
                    .hint("initial values can use only constants and parameters"),
            );
        }
        if region == Region::Pure {
            let message = format!("`{name}` is {what}, which a `fn` cannot use");
            return self.reject(
                Diagnostic::new(&codes::NOT_PURE, span, message)
                    .hint("pass it as an argument, or use `proc` instead of `fn`"),
            );
        }
        let effects = &mut self.scope.effects;
        effects.reads |= matches!(kind, ExprKind::State(_));
        effects.sender |= matches!(kind, ExprKind::Sender);
        effects.time |= matches!(kind, ExprKind::Now);
        if matches!(kind, ExprKind::Sender) && !self.has_sender(span) {
            return None;
        }
        if matches!(kind, ExprKind::Now) && !region.has_time() {
            let message = "`now` is available only while a message or timer is handled";
            return self.reject(
                Diagnostic::new(&codes::NO_TIME, span, message)
                    .hint("store the time in a state variable"),
            );
        }
        Some(Expr::new(kind, ty?, span))
    }

    pub(super) fn unknown_name<T>(&mut self, name: &str, span: Span) -> Option<T> {
        let hint = {
            let locals = self.scope.visible.iter().rev();
            let locals = locals.map(|local| self.scope.locals[local.0].name.as_str());
            let globals = self.values().map(|(_, name)| name);
            let globals = globals.filter(|name| self.is_value(name));
            let text = name.to_owned();
            self.names.near(
                &ast::Name { text, span },
                locals.chain(globals).chain(OWN_NAMES),
            )
        };
        let hint = match pasc_stdlib::module(name) {
            _ if let Some(hint) = self.value_elsewhere(name, span) => Some(hint),
            _ if self.names.module_named(name).is_some() => Some(how_to_use(name).into()),
            Some(_) => Some(Hint::import(name)),
            None => hint,
        };
        let module = &self.functions.module;
        let is_function = self.names.function(module, name).is_some();
        let hint = match is_function || self.passed(name).is_some() {
            true => Some(format!("`{name}` is a function; call it: `{name}(…)`").into()),
            false => hint,
        };
        let hint = hint.or_else(|| self.field_of_message(name, span));
        if name == "_" {
            let message = "`_` discards a value and cannot be read";
            self.report(Diagnostic::new(&codes::RESERVED_NAME, span, message));
        } else if name == "fail" && self.scope.attempts.is_empty() && !is_function {
            self.fail_outside(span);
        } else {
            let message = format!("there is no variable `{name}`");
            self.report(Diagnostic::new(&codes::UNKNOWN_NAME, span, message).advise(hint));
        }
        None
    }

    /// The hint for a field of the message that is being handled, or one that an input file can fill.
    fn field_of_message(&self, name: &str, span: Span) -> Option<Hint> {
        let handler = self
            .names
            .items()
            .into_iter()
            .find_map(|(_, item)| match &item.kind {
                ast::ItemKind::Handler(handler) if item.span.to(span) == item.span => Some(handler),
                _ => None,
            })?;
        let ast::Event::Message(messages) = &handler.event else {
            return None;
        };
        let message = messages.first()?.text.as_str();
        let fields = self
            .types()
            .fields(self.names.messages.get(message)?.record?);
        let binding = handler.binding.as_ref().map_or("m", |it| &it.text);
        let read = format!("{binding}.{name}");
        if fields.iter().any(|field| field.name == name) {
            let hint = format!(
                "`{name}` is a field of `{message}`; read it as `{read}` in `on {message}({binding})`"
            );
            return Some(Hint::replacing(hint, span, read));
        }
        if name != "line" {
            return None;
        }
        let hint = format!(
            "for the line of an input file, add `line: int` to `{message}`, and read it as `{read}`, as in `line: {read}`; \
            in the job file, give the input `column = {{ line = \"@line\" }}`"
        );
        Some(hint.into())
    }

    pub(super) fn constant_value(&mut self, index: usize, span: Span) -> Option<Expr> {
        self.functions.used_constants.insert(index);
        let row = &self.names.constants[index];
        let declaration = Declaration::Constant(index);
        // This saves cloning a large value at each use.
        if let Some(known) = row
            .ty
            .and_then(|ty| self.prebuilt_use(declaration, ty, span))
        {
            return Some(known);
        }
        let value = match &row.value {
            Constant::Known(value) => value,
            Constant::Wrong => return None,
            Constant::Later => {
                self.is_waiting |= row.module != self.computing;
                let message = format!(
                    "`{}` must be declared before it is used in a constant",
                    row.declared.name.text
                );
                return self.reject(Diagnostic::new(&codes::NOT_CONSTANT, span, message));
            }
        };
        let (value, name) = (value.clone(), row.declared.name.text.clone());
        self.use_constant(declaration, Field { name, ty: row.ty? }, value, span)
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
                .hint("let a handler compute large values"),
        );
        false
    }
}
