//! Turns each migration into a function, and adds one handler that calls those that its message says are due; see
//! [`pasc_vm::program::migrations`].

use pasc_vm::program::migrations::MIGRATIONS;
use pasc_vm::types::{Field, Type, TypeId};

use super::combined_handlers::{OLD, combined};
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::Names;
use crate::source::Span;
use crate::typed::draft::Migration;
use crate::typed::*;

pub(super) fn add_migrations(
    names: &mut Names<'_>,
    mut steps: Vec<Migration>,
    module: &mut Module,
) -> Option<()> {
    steps.sort_by_key(|it| it.number);
    if let Some([first, second]) = steps
        .array_windows()
        .find(|[a, b]| a.number == b.number && a.number > 0)
    {
        let message = format!("two migrations have the number {}", first.number);
        return names.reject(
            Diagnostic::new(&codes::DECLARED_TWICE, second.head, message)
                .label(first.head, "the other one"),
        );
    }
    let (span, bool, mut fields, mut calls) =
        (steps.last()?.head, names.basic.bool, Vec::new(), Vec::new());
    for Migration {
        number,
        name,
        head,
        body,
    } in steps
    {
        let mut ty = bool;
        if let Some(body) = body {
            let function = Function {
                name: name.clone(),
                ..body.into_function(&module.functions)
            };
            let takes = function.parameters.first().map(|it| it.ty);
            if let Some(record) = takes.filter(|_| number > 0) {
                check_taken(names, record, &function, head, module);
            }
            let parts = ["runs", "old"]
                .into_iter()
                .zip([bool].into_iter().chain(takes));
            let parts = parts
                .map(|(name, ty)| Field {
                    name: name.to_owned(),
                    ty,
                })
                .collect();
            ty = names.intern(
                Type::Record {
                    name: "step".to_owned(),
                    fields: parts,
                },
                head,
            )?;
            calls.push((
                fields.len(),
                ty,
                takes,
                FunctionId(module.functions.len()),
                head,
            ));
            module.functions.push(function);
        }
        fields.push(Field { name, ty });
    }
    let record = names.intern(
        Type::Record {
            name: MIGRATIONS.to_owned(),
            fields,
        },
        span,
    )?;
    let statements = calls
        .into_iter()
        .map(|(index, step, takes, function, span)| {
            let field =
                |base: Expr, index, ty| Expr::new(ExprKind::Field(base.into(), index), ty, span);
            let part =
                |part, ty| field(field(Expr::local(OLD, record, span), index, step), part, ty);
            let kind = StatementKind::Call(
                function,
                Vec::from_iter(takes.map(|ty| Argument::Value(part(1, ty)))),
            );
            let arms = vec![Arm::new(
                part(0, bool),
                Block::new(vec![Statement { kind, span }]),
            )];
            Statement {
                kind: StatementKind::If {
                    arms,
                    otherwise: None,
                },
                span,
            }
        });
    module.handlers.push(combined(
        MIGRATIONS.to_owned(),
        Event::Upgrade,
        Some(record),
        statements.collect(),
        span,
    ));
    Some(())
}

/// What a migration takes is gone afterwards, so the program must say what becomes of it.
fn check_taken(
    names: &mut Names<'_>,
    record: TypeId,
    function: &Function,
    head: Span,
    module: &Module,
) {
    for Field { name, .. } in names.types.fields(record).to_vec() {
        let spellings = [name.clone(), format!("timer {name}")];
        let (message, hint) = match spellings
            .iter()
            .find_map(|name| module.state.iter().position(|it| it.name == *name))
        {
            Some(index) if function.effects.writes.contains(&StateId(index)) => continue,
            _ if spellings.iter().any(|it| module.dropped.contains(it)) => continue,
            Some(_) => (
                "never assigns it, so its data would be lost",
                format!(
                    "assign `{name}`; to only read it, use it directly and remove it from the record"
                ),
            ),
            None => (
                "the program neither has nor drops it",
                format!("write `drop {name}`"),
            ),
        };
        names.report(
            Diagnostic::new(
                &codes::BAD_MIGRATION,
                head,
                format!("this migration takes `{name}`, but {message}"),
            )
            .hint(hint),
        );
    }
}
