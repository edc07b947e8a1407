//! Combines the `on start` handlers of several files into one, and likewise their `on end` and `on upgrade` handlers.
//!
//! The machine runs one handler of each kind. If a program has more, each becomes a function, and a new handler calls
//! them in order. So they succeed or fail together, and `return` ends only one of them.

use pasc_vm::Value;
use pasc_vm::program::FieldDefault;
use pasc_vm::types::{Field, Type, TypeId};

use super::migrations::add_migrations;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::Names;
use crate::source::Span;
use crate::typed::draft::{Checked, Migration, Startup};
use crate::typed::*;

/// The only local of a combined `on upgrade`: the variables of the old version.
pub(super) const OLD: LocalId = LocalId(0);

/// Adds the handlers to a module whose functions are complete.
pub(crate) fn add_handlers(
    names: &mut Names<'_>,
    handlers: Vec<Checked>,
    module: &mut Module,
) -> Option<()> {
    let count = |event| {
        let has_event =
            |it: &&Checked| matches!(it, Checked::Startup(it) if it.handler.event == event);
        handlers.iter().filter(has_event).count()
    };
    let events = [Event::Start, Event::Upgrade, Event::End];
    let mut groups = events.map(|event| (count(event), Vec::new()));
    let (has_migrations, mut steps) = (
        handlers
            .iter()
            .any(|it| matches!(it, Checked::Migration(_))),
        Vec::new(),
    );
    for handler in handlers {
        match handler {
            Checked::Migration(migration) => steps.push(migration),
            Checked::Startup(it) if has_migrations && it.handler.event == Event::Upgrade => {
                let name = match steps.iter().filter(|it| it.number == 0).count() {
                    0 => "on upgrade".to_owned(),
                    earlier => format!("on upgrade ({})", earlier + 1),
                };
                steps.push(Migration {
                    number: 0,
                    name,
                    head: it.handler.body.span,
                    body: Some(it),
                });
            }
            Checked::Ready(handler) => module.handlers.push(handler),
            Checked::Startup(startup) => {
                let index = events
                    .iter()
                    .position(|event| *event == startup.handler.event)?;
                match &mut groups[index] {
                    (1, _) => module.handlers.push(startup.handler),
                    (_, group) => group.push(startup),
                }
            }
        }
    }
    for (_, group) in groups.into_iter().filter(|(_, group)| !group.is_empty()) {
        let handler = combine(names, group, module)?;
        module.handlers.push(handler);
    }
    if has_migrations {
        add_migrations(names, steps, module)
    } else {
        Some(())
    }
}

/// The handler that calls all of a group.
fn combine(names: &mut Names<'_>, group: Vec<Startup>, module: &mut Module) -> Option<Handler> {
    let last = &group.last()?.handler;
    let (name, event, span) = (last.name.clone(), last.event, last.body.span);
    let records = group.iter().map(|startup| &startup.handler);
    let records = records.filter_map(|it| Some((it.binding?.1, it.body.span)));
    let old = match &records.collect::<Vec<_>>()[..] {
        [] => None,
        records => Some(merge(names, records, &mut module.defaults)?),
    };
    let mut statements = Vec::new();
    for startup in group {
        let span = startup.handler.body.span;
        let wanted = startup.handler.binding.zip(old);
        let argument = wanted.map(|((_, record), old)| select(names, record, old, span));
        let arguments = argument.into_iter().map(Argument::Value).collect();
        let kind = StatementKind::Call(FunctionId(module.functions.len()), arguments);
        statements.push(Statement { kind, span });
        module
            .functions
            .push(startup.into_function(&module.functions));
    }
    Some(combined(name, event, old, statements, span))
}

/// A record with the fields of all records that the upgrade handlers ask for.
fn merge(
    names: &mut Names<'_>,
    records: &[(TypeId, Span)],
    defaults: &mut Vec<FieldDefault>,
) -> Option<TypeId> {
    let &(first, first_span) = records.first()?;
    if records.iter().all(|(record, _)| *record == first) {
        return Some(first);
    }
    let mut merged: Vec<(Field, Option<Value>, Span)> = Vec::new();
    for &(record, span) in records {
        for (index, field) in (0..).zip(names.types.fields(record).to_vec()) {
            let default = defaults
                .iter()
                .find(|it| (it.record, it.field) == (record, index));
            let default = default.map(|it| it.value.clone());
            match merged.iter().find(|(known, ..)| known.name == field.name) {
                None => merged.push((field, default, span)),
                Some(known) if known.0.ty == field.ty && known.1 == default => {}
                Some((.., other)) => {
                    return names.reject(disagreement(&field.name, span, *other));
                }
            }
        }
    }
    // The name holds a space, so no declared record has it.
    let name = "old state".to_string();
    let fields = merged.iter().map(|(field, ..)| field.clone()).collect();
    let record = names.intern(Type::Record { name, fields }, first_span)?;
    for (field, (_, default, _)) in (0..).zip(merged) {
        defaults.extend(default.map(|value| FieldDefault {
            record,
            field,
            value,
        }));
    }
    Some(record)
}

/// A value of the type `record`, made from the fields of [`OLD`] that have the same names.
fn select(names: &Names<'_>, record: TypeId, old: TypeId, span: Span) -> Expr {
    if record == old {
        return Expr::local(OLD, old, span);
    }
    let all = names.types.fields(old);
    let fields = names.types.fields(record).iter().filter_map(|field| {
        let index = all.iter().position(|it| it.name == field.name)?;
        let kind = ExprKind::Field(Expr::local(OLD, old, span).into(), index);
        Some(Expr::new(kind, field.ty, span))
    });
    Expr::new(ExprKind::Record(fields.collect()), record, span)
}

/// A handler whose only local is its message.
pub(super) fn combined(
    name: String,
    event: Event,
    old: Option<TypeId>,
    statements: Vec<Statement>,
    span: Span,
) -> Handler {
    let locals = old.map(|_| Local {
        name: "old".to_string(),
        changeable: false,
        parts_only: false,
    });
    Handler {
        name,
        event,
        binding: old.map(|old| (OLD, old)),
        guard: None,
        body: Body {
            locals: locals.into_iter().collect(),
            block: Block::new(statements),
            unstable: Vec::new(),
            span,
        },
    }
}

impl Startup {
    pub(super) fn into_function(mut self, functions: &[Function]) -> Function {
        for callee in self.callees {
            self.effects.add(&functions[callee.0].effects);
        }
        let mut parameters = Vec::new();
        if let Some((local, ty)) = self.handler.binding {
            let changeable = false;
            parameters.push(Parameter {
                local,
                ty,
                changeable,
            });
        }
        Function {
            name: format!("on {}", self.handler.name),
            hidden: false,
            parameters,
            result: None,
            body: self.handler.body,
            effects: self.effects,
        }
    }
}

/// The error for two upgrade handlers that declare a variable of the old version differently.
fn disagreement(name: &str, span: Span, other: Span) -> Diagnostic {
    let message = format!("two upgrade handlers disagree about the old variable `{name}`");
    Diagnostic::new(&codes::MISMATCH, span.keyword("on"), message)
        .label(other.keyword("on"), "the other handler")
        .hint("give the field the same type and default in both records")
}
