//! Handlers of messages, timers, the start and upgrades, and the timers themselves.

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::Value;
use pasc_vm::program::{MessageId, TimerId};
use pasc_vm::types::{Field, Type, TypeId};

use super::checker::{Checker, all};
use super::scope::{Region, Scope};
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::{self, declared_twice};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::constant::evaluate;
use crate::typed::*;

impl<'a> Checker<'a> {
    /// The timers; the variable of the state that holds what is set of each follows
    /// those that the program declares.
    pub(super) fn timers(&mut self, state: &mut Vec<Option<StateVariable>>) -> Vec<Option<Timer>> {
        let declared: Vec<(&ast::Timer, Option<TypeId>)> = self
            .names
            .timers
            .values()
            .map(|timer| (timer.declared, timer.key))
            .collect();
        let mut timers = Vec::new();
        for (declared, key) in declared {
            let name = declared.name.text.clone();
            let variable = StateId(state.len());
            state.push(self.timer_variable(declared, key));
            timers.push(key.map(|key| Timer {
                name,
                key,
                variable,
            }));
        }
        timers
    }

    /// The hidden variable of a timer. Its name holds a space, so no other has it.
    fn timer_variable(&mut self, timer: &ast::Timer, key: Option<TypeId>) -> Option<StateVariable> {
        let span = timer.name.span;
        let basic = self.names.basic;
        let fields = [("deadline", basic.duration), ("generation", basic.int)];
        let fields = fields.map(|(name, ty)| Field {
            name: name.to_string(),
            ty,
        });
        let value = Type::Record {
            name: "timer".to_string(),
            fields: fields.to_vec(),
        };
        let value = self.names.intern(value, span)?;
        let ty = Type::Map { key: key?, value };
        let ty = self.names.intern(ty, span)?;
        Some(StateVariable {
            volatile: timer.volatile,
            name: format!("timer {}", timer.name.text),
            ty,
            initial: None,
            span,
        })
    }

    /// All handlers, in the order of the text. Those of modules come first, so that the program cannot hide them.
    pub(super) fn handlers(&mut self, modules: &[resolve::Module<'a>]) -> Option<Vec<Handler>> {
        let mut handlers = Vec::new();
        // Messages that are taken whatever they hold.
        let mut taken: BTreeSet<MessageId> = BTreeSet::new();
        let (mut start, mut upgrade) = (None, None);
        let mut fired: BTreeMap<&str, Span> = BTreeMap::new();
        let extensions = modules.iter().filter(|module| module.extends);
        let files = extensions.chain(modules.first());
        let items = files.flat_map(|file| file.program.items.iter().map(|item| (file.name, item)));
        for (module, item) in items {
            let ast::ItemKind::Handler(handler) = &item.kind else {
                continue;
            };
            module.clone_into(&mut self.functions.module);
            let typed = match &handler.event {
                ast::Event::Message(names) => {
                    for name in names {
                        let typed = self.message_handler(handler, name, item.span);
                        if let Some(typed) = &typed {
                            self.check_reachable(typed, item.span, &mut taken);
                        }
                        handlers.push(typed);
                    }
                    continue;
                }
                ast::Event::Timer(name) => {
                    if let Some(&first) = fired.get(name.text.as_str()) {
                        self.report(declared_twice(name, first));
                    }
                    fired.entry(&name.text).or_insert(name.span);
                    self.timer_handler(handler, name, item.span)
                }
                ast::Event::Start(span) => {
                    self.is_first("start", start.replace(*span), *span);
                    self.start_handler(handler, item.span)
                }
                ast::Event::Upgrade(span, old) => {
                    self.is_first("upgrade", upgrade.replace(*span), *span);
                    self.upgrade_handler(handler, old.as_ref(), item.span)
                }
            };
            handlers.push(typed);
        }
        self.functions.module.clear();
        self.check_fired(&fired);
        all(handlers)
    }

    /// Reports the second handler of a kind that there is one of.
    fn is_first(&mut self, name: &str, first: Option<Span>, span: Span) {
        if let Some(first) = first {
            let message = format!("`on {name}` is declared twice");
            self.report(
                Diagnostic::new(&codes::DECLARED_TWICE, span, message)
                    .label(first, "first declared here"),
            );
        }
    }

    /// Reports timers without handler.
    fn check_fired(&mut self, fired: &BTreeMap<&str, Span>) {
        let timers = self.names.timers.iter();
        let missing: Vec<(&str, Span)> = timers
            .filter(|(name, _)| !fired.contains_key(*name))
            .map(|(name, timer)| (*name, timer.declared.name.span))
            .collect();
        for (name, span) in missing {
            let message = format!("the timer `{name}` has no handler");
            self.report(
                Diagnostic::new(&codes::TIMER_WITHOUT_HANDLER, span, message)
                    .hint(format!("add `on timer {name} {{ … }}`")),
            );
        }
    }

    fn message_handler(
        &mut self,
        handler: &ast::Handler,
        name: &ast::Name,
        span: Span,
    ) -> Option<Handler> {
        let message = self.message(name);
        let record = message.and_then(|message| message.1);
        let guard = handler.guard.as_ref().map(|guard| {
            self.scope = Scope::new(Region::Guard);
            self.bind(handler, record);
            let bool = self.names.basic.bool;
            let value = self.expr_of(guard, bool);
            if let Some(value) = &value
                && matches!(evaluate(value, self.types()), Ok(Value::Bool(false)))
            {
                let message = "this guard is always false, so the handler never runs";
                let code = &codes::GUARD_NEVER_HOLDS;
                self.report(Diagnostic::new(code, guard.span, message));
            }
            self.finish_value(value)
        });
        self.scope = Scope::new(Region::Handler);
        let binding = self.bind(handler, record);
        let block = self.block(&handler.body);
        let body = self.finish(block, span);
        let guard = match guard {
            Some(guard) => Some(guard?),
            None => None,
        };
        let record = record?;
        let (message, _) = message?;
        Some(Handler {
            name: name.text.clone(),
            event: Event::Message(message),
            binding: binding.map(|local| (local, record)),
            guard,
            body: body?,
        })
    }

    fn timer_handler(
        &mut self,
        handler: &ast::Handler,
        name: &ast::Name,
        span: Span,
    ) -> Option<Handler> {
        let timer = self.timer_name(name);
        let key = timer.and_then(|(_, key, _)| key);
        if let (Some((_, _, false)), Some(binding)) = (timer, &handler.binding) {
            let message = format!("the timer `{}` has no key", name.text);
            let hint = format!(
                "to set it per key, declare it as `timer {}(int)`",
                name.text
            );
            self.report(Diagnostic::new(&codes::WRONG_COUNT, binding.span, message).hint(hint));
        }
        self.no_guard(handler, "a timer handler");
        self.scope = Scope::new(Region::Alone);
        let binding = self.bind(handler, key);
        let block = self.block(&handler.body);
        let body = self.finish(block, span);
        let (id, key, _) = timer?;
        let key = key?;
        Some(Handler {
            name: name.text.clone(),
            event: Event::Timer(id),
            binding: binding.map(|local| (local, key)),
            guard: None,
            body: body?,
        })
    }

    fn start_handler(&mut self, handler: &ast::Handler, span: Span) -> Option<Handler> {
        if let Some(binding) = &handler.binding {
            let message = "`on start` takes no parameter";
            self.report(Diagnostic::new(&codes::WRONG_COUNT, binding.span, message));
        }
        self.no_guard(handler, "`on start`");
        self.scope = Scope::new(Region::Alone);
        self.bind(handler, None);
        let block = self.block(&handler.body);
        let body = self.finish(block, span);
        if handler.binding.is_some() {
            return None;
        }
        Some(Handler {
            name: "start".to_string(),
            event: Event::Start,
            binding: None,
            guard: None,
            body: body?,
        })
    }

    fn no_guard(&mut self, handler: &ast::Handler, place: &str) {
        if let Some(guard) = &handler.guard {
            let message = format!("{place} cannot have a guard");
            self.report(
                Diagnostic::new(&codes::GUARD_WITHOUT_MESSAGE, guard.span, message)
                    .hint("use `if` inside the handler"),
            );
        }
    }

    /// Declares the name that a handler gives to its message or key.
    pub(super) fn bind(&mut self, handler: &ast::Handler, ty: Option<TypeId>) -> Option<LocalId> {
        let name = handler.binding.as_ref()?;
        let local = self.declare(name, ty, false);
        if let Some(local) = local {
            self.scope.locals[local.0].used = true;
        }
        local
    }

    /// Warns of a handler after one for the same message that takes everything.
    fn check_reachable(&mut self, handler: &Handler, span: Span, taken: &mut BTreeSet<MessageId>) {
        let Event::Message(message) = handler.event else {
            return;
        };
        if taken.contains(&message) {
            let message = format!(
                "this handler never runs, because an earlier one without a guard handles every `{}`",
                handler.name
            );
            let head = span.keyword("on");
            self.report(Diagnostic::new(&codes::HANDLER_UNREACHABLE, head, message));
        }
        if handler.guard.is_none() {
            taken.insert(message);
        }
    }

    /// The timer with this name, the type of its keys, and whether it has keys.
    fn timer_name(&mut self, name: &ast::Name) -> Option<(TimerId, Option<TypeId>, bool)> {
        if let Some((index, _, timer)) = self.names.timers.get_full(name.text.as_str()) {
            let keyed = timer.declared.key.is_some();
            return Some((TimerId(index as u32), timer.key, keyed));
        }
        let hint = self
            .names
            .near(&name.text, self.names.timers.keys().copied())
            .unwrap_or_else(|| format!("declare it: `timer {}`", name.text));
        let message = format!("there is no timer `{}`", name.text);
        self.reject(Diagnostic::new(&codes::UNKNOWN_TIMER, name.span, message).hint(hint))
    }

    /// A timer that is set or cancelled, with the value of its key.
    pub(super) fn timer_and_key(
        &mut self,
        timer: &ast::TimerName,
    ) -> Option<(TimerId, Option<Expr>)> {
        let found = self.timer_name(&timer.name);
        let name = &timer.name;
        match (found, &timer.key) {
            (Some((id, Some(ty), true)), Some(key)) => Some((id, Some(self.expr_of(key, ty)?))),
            (Some((id, Some(_), false)), None) => Some((id, None)),
            (Some((_, _, true)), None) => {
                let message = format!("the timer `{}` needs a key", name.text);
                let hint = format!("write `{}(key)`", name.text);
                self.reject(Diagnostic::new(&codes::WRONG_COUNT, name.span, message).hint(hint))
            }
            (Some((_, _, false)), Some(key)) => {
                let message = format!("the timer `{}` has no key", name.text);
                self.reject(Diagnostic::new(&codes::WRONG_COUNT, key.span, message))
            }
            (_, key) => {
                self.find_errors(key);
                None
            }
        }
    }

    /// `on upgrade(old: Old)`
    fn upgrade_handler(
        &mut self,
        handler: &ast::Handler,
        old: Option<&ast::Type>,
        span: Span,
    ) -> Option<Handler> {
        let ty = old.map(|old| (self.names.ty(old), old.span));
        if let Some((Some(ty), span)) = ty
            && !matches!(self.types().get(ty), Some(Type::Record { .. }))
        {
            let message = format!("expected a record, found `{}`", self.type_name(ty));
            let hint = "declare a record whose fields are variables of the earlier version";
            return self.reject(Diagnostic::new(&codes::MISMATCH, span, message).hint(hint));
        }
        self.scope = Scope::new(Region::Upgrade);
        let record = ty.and_then(|(ty, _)| ty);
        let binding = self.bind(handler, record);
        let block = self.block(&handler.body);
        let body = self.finish(block, span);
        if ty.is_some() {
            record?;
        }
        Some(Handler {
            name: "upgrade".to_string(),
            event: Event::Upgrade,
            binding: binding.zip(record),
            guard: None,
            body: body?,
        })
    }
}
