//! Handlers of messages, timers, the start, the end and upgrades, and the timers themselves.

use std::collections::BTreeMap;

use pasc_vm::program::{MessageId, TimerId};
use pasc_vm::types::{Field, Type, TypeId};

use super::checker::{Checker, all};
use super::scope::Region;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::declared_twice;
use crate::resolve::unqualified;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::annotated::Note;
use crate::typed::draft::{Checked, Startup};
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

    /// All handlers in the order of the text, where the handlers of a module come before those of the file that uses it.
    pub(super) fn handlers(&mut self) -> Option<Vec<Checked>> {
        let mut handlers = Vec::new();
        // Messages that are taken whatever they hold, and by which handler.
        let mut taken: BTreeMap<MessageId, (&str, Span)> = BTreeMap::new();
        let (mut start, mut upgrade) = (BTreeMap::new(), BTreeMap::new());
        let mut end = BTreeMap::new();
        let mut fired: BTreeMap<(&str, &str), Span> = BTreeMap::new();
        for (module, item) in self.names.items() {
            module.clone_into(&mut self.functions.module);
            let handler = match &item.kind {
                ast::ItemKind::Handler(handler) => handler,
                ast::ItemKind::Migration(migration) => {
                    handlers.push(self.migration(migration, item.span));
                    continue;
                }
                _ => continue,
            };
            let typed = match &handler.event {
                ast::Event::Message(names) => {
                    for name in names {
                        let typed = self.message_handler(handler, name, item.span);
                        if let Some(typed) = &typed {
                            self.check_reachable(typed, (module, item.span), &mut taken);
                        }
                        handlers.push(typed.map(Checked::Ready));
                    }
                    continue;
                }
                ast::Event::Timer(name) => {
                    if let Some(&first) = fired.get(&(module, name.text.as_str())) {
                        self.report(declared_twice(name, first));
                    }
                    fired.entry((module, &name.text)).or_insert(name.span);
                    self.timer_handler(handler, name, item.span)
                        .map(Checked::Ready)
                }
                ast::Event::Start(span) => {
                    self.is_first("start", start.insert(module, *span), *span);
                    self.start_or_end(Event::Start, handler, item.span)
                }
                ast::Event::End(span) => {
                    self.is_first("end", end.insert(module, *span), *span);
                    self.start_or_end(Event::End, handler, item.span)
                }
                ast::Event::Upgrade(span, old) => {
                    self.warn_of_upgrade_handler(handler, *span);
                    self.is_first("upgrade", upgrade.insert(module, *span), *span);
                    self.upgrade_body(
                        handler.binding.as_ref(),
                        old.as_ref(),
                        &handler.body,
                        item.span,
                    )
                }
            };
            handlers.push(typed);
        }
        self.functions.module.clear();
        self.check_fired(&fired);
        all(handlers)
    }

    /// Reports the second handler of a kind that each file can have one of.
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
    fn check_fired(&mut self, fired: &BTreeMap<(&str, &str), Span>) {
        let timers = self.names.timers.iter();
        let missing: Vec<(&str, Span)> = timers
            .filter(|(name, timer)| !fired.contains_key(&(timer.module, name)))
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
            self.begin_scope(Region::Guard);
            self.bind(handler.binding.as_ref(), record);
            let bool = self.names.basic.bool;
            let value = self.expr_of(guard, bool);
            if let Some(value) = &value {
                self.note(Note::Guard(value.clone(), guard.span));
            }
            self.finish_value(value)
        });
        self.begin_scope(Region::Handler);
        let binding = self.bind(handler.binding.as_ref(), record);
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
        let declared = self.names.timers.get(name.text.as_str());
        if let Some(timer) = declared.filter(|timer| timer.module != self.functions.module) {
            let message = format!("the timer `{}` belongs to another file", name.text);
            return self.reject(
                Diagnostic::new(&codes::UNKNOWN_TIMER, name.span, message)
                    .label(timer.declared.name.span, "declared here")
                    .hint("put a timer and its handler in the same file"),
            );
        }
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
        self.begin_scope(Region::Alone);
        let binding = self.bind(handler.binding.as_ref(), key);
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

    fn start_or_end(
        &mut self,
        event: Event,
        handler: &ast::Handler,
        span: Span,
    ) -> Option<Checked> {
        let title = format!("`on {}`", keyword(event));
        if let Some(binding) = &handler.binding {
            let message = format!("{title} takes no parameter");
            self.report(Diagnostic::new(&codes::WRONG_COUNT, binding.span, message));
        }
        self.no_guard(handler, &title);
        self.begin_scope(Region::Alone);
        self.bind(handler.binding.as_ref(), None);
        let block = self.block(&handler.body);
        let checked = self.finish_startup(event, None, block, span);
        checked.filter(|_| handler.binding.is_none())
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
    pub(super) fn bind(&mut self, name: Option<&ast::Name>, ty: Option<TypeId>) -> Option<LocalId> {
        let local = self.declare(name?, ty, false);
        if let Some(local) = local {
            self.scope.locals[local.0].used = true;
        }
        local
    }

    /// Warns of a handler after one for the same message that takes everything.
    fn check_reachable(
        &mut self,
        handler: &Handler,
        (module, span): (&'a str, Span),
        taken: &mut BTreeMap<MessageId, (&'a str, Span)>,
    ) {
        let Event::Message(message) = handler.event else {
            return;
        };
        let head = span.keyword("on");
        if let Some(&(owner, first)) = taken.get(&message)
            && (owner == module || !self.files.is_part)
        {
            let message = format!(
                "this handler never runs, because an earlier one without a guard handles every `{}`",
                handler.name
            );
            let hint = "put the handlers with a guard first, or merge the two handlers";
            let mut warning =
                Diagnostic::new(&codes::HANDLER_UNREACHABLE, head, message).hint(hint);
            if owner != module {
                warning = warning.label(first, "this handler comes first").hint(
                    "handlers are tried in the order of the main file's `use` lines, and its own come last",
                );
            }
            self.report(warning);
        }
        if handler.guard.is_none() {
            taken.entry(message).or_insert((module, head));
        }
    }

    /// The timer with this name, the type of its keys, and whether it has keys.
    fn timer_name(&mut self, name: &ast::Name) -> Option<(TimerId, Option<TypeId>, bool)> {
        if let Some((index, timer)) = self.timer_named(&name.text) {
            let (declared, key) = (timer.declared, timer.key);
            self.note_use(&name.text, name.span, declared.name.span);
            return Some((TimerId(index as u32), key, declared.key.is_some()));
        }
        let plain = unqualified(&name.text);
        let hint = match self.names.timers.get(plain) {
            Some(timer) => self.how_to_write(timer.module, plain, name.span),
            None => self
                .names
                .near(
                    &ast::Name {
                        text: plain.to_owned(),
                        span: name.span,
                    },
                    self.names.timers.keys().copied(),
                )
                .unwrap_or_else(|| format!("declare it: `timer {plain}`").into()),
        };
        let message = format!("there is no timer `{}`", name.text);
        self.reject(Diagnostic::new(&codes::UNKNOWN_TIMER, name.span, message).advise(hint))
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

    /// The body of `on upgrade(binding: old)`, or of a migration.
    pub(super) fn upgrade_body(
        &mut self,
        binding: Option<&ast::Name>,
        old: Option<&ast::Type>,
        body: &ast::Block,
        span: Span,
    ) -> Option<Checked> {
        let ty = old.map(|old| (self.names.ty(old), old.span));
        if let Some((Some(ty), span)) = ty
            && !matches!(self.types().get(ty), Some(Type::Record { .. }))
        {
            let message = format!("expected a record, found `{}`", self.type_name(ty));
            let hint = "declare a record whose fields are variables of the earlier version";
            return self.reject(Diagnostic::new(&codes::MISMATCH, span, message).hint(hint));
        }
        self.begin_scope(Region::Upgrade);
        let record = ty.and_then(|(ty, _)| ty);
        let binding = self.bind(binding, record);
        let block = self.block(body);
        let checked = self.finish_startup(Event::Upgrade, binding.zip(record), block, span);
        checked.filter(|_| ty.is_none() || record.is_some())
    }

    /// Ends the current scope with the body of `on start`, `on end` or `on upgrade`.
    fn finish_startup(
        &mut self,
        event: Event,
        binding: Option<(LocalId, TypeId)>,
        block: Option<Block>,
        span: Span,
    ) -> Option<Checked> {
        let effects = self.scope.effects.clone();
        let callees = self.scope.calls.iter().map(|call| call.callee).collect();
        let handler = Handler {
            name: keyword(event).to_string(),
            event,
            binding,
            guard: None,
            body: self.finish(block, span)?,
        };
        Some(Checked::Startup(Startup {
            handler,
            effects,
            callees,
        }))
    }
}

/// The word after `on`.
fn keyword(event: Event) -> &'static str {
    match event {
        Event::Start => "start",
        Event::End => "end",
        _ => "upgrade",
    }
}
