//! Migrations, and the settings of tests that start before one.

use pasc_vm::Value;

use super::checker::Checker;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::draft::{Checked, Migration};

/// The first setting of a test that starts before a migration. Its value is the number.
pub const FROM_MIGRATION: &str = "from migration";

const LAST_NUMBER: u64 = 9_999;

impl<'a> Checker<'a> {
    pub(super) fn migration(&mut self, declared: &ast::Migration, span: Span) -> Option<Checked> {
        let (binding, old) = (declared.binding.as_ref(), declared.old.as_ref());
        let body = self.upgrade_body(binding, old, &declared.body, span);
        let (number, head) = (declared.number, declared.head);
        if !(1..=LAST_NUMBER).contains(&number) {
            let message = format!("migrations are numbered 1, 2, 3 and so on, up to {LAST_NUMBER}");
            return self.reject(Diagnostic::new(&codes::BAD_MIGRATION, head, message));
        }
        let Checked::Startup(body) = body? else {
            return None;
        };
        Some(Checked::Migration(Migration {
            number,
            name: declared.title(),
            head,
            body: declared.has_body.then_some(body),
        }))
    }

    /// A handler that begins with `if … { return }` decides for itself whether it is due.
    pub(super) fn warn_of_upgrade_handler(&mut self, handler: &ast::Handler, span: Span) {
        let returns = |block: &ast::Block| matches!(&block.statements[..], [only] if matches!(only.kind, ast::StatementKind::Return(_)));
        let first = handler.body.statements.first().map(|it| &it.kind);
        if !matches!(first, Some(ast::StatementKind::If(it)) if it.arms.iter().all(|arm| returns(&arm.1)))
        {
            let message = "`on upgrade` runs whenever the variables change, so it can run twice or not at all";
            let hint = "a migration runs exactly once: `migration 1 NAME { … }`. If this handler has already run, delete it instead";
            self.report(Diagnostic::new(&codes::UPGRADE_HANDLER, span, message).hint(hint));
        }
    }

    /// The setting that tells the runner of a test before which migration it starts.
    pub(super) fn first_migration(&mut self, number: &ast::Expr) -> Option<(String, Value)> {
        let first = migration_number(number);
        if self
            .migrations_from(first)
            .first()
            .is_some_and(|it| it.0 == first)
        {
            return Some((FROM_MIGRATION.to_owned(), Value::Int(first as i64)));
        }
        let message = format!("there is no migration {first}");
        self.reject(Diagnostic::new(&codes::BAD_MIGRATION, number.span, message))
    }

    /// A setting of a test that starts before a migration, unless it is about a parameter. The old value of a variable gets the
    /// name of that variable after [`FROM_MIGRATION`].
    pub(super) fn old_setting(
        &mut self,
        test: &ast::Test,
        name: &ast::Name,
        value: &ast::Expr,
    ) -> Option<Option<(String, Value)>> {
        let due = self.migrations_from(migration_number(&test.from_migration.as_ref()?.1));
        let records = Vec::from_iter(due.into_iter().filter_map(|it| self.names.ty(it.1?)));
        let taken = records
            .iter()
            .flat_map(|it| self.types().fields(*it))
            .find(|it| it.name == name.text);
        let ty = taken
            .map(|it| Some(it.ty))
            .or_else(|| Some(self.names.state.get(name.text.as_str())?.ty))?;
        Some(
            self.constant(value, ty)
                .map(|value| (format!("{FROM_MIGRATION}{}", name.text), value)),
        )
    }

    /// Their numbers and the records that they take, in order.
    fn migrations_from(&self, first: u64) -> Vec<(u64, Option<&'a ast::Type>)> {
        let all = self
            .names
            .items()
            .into_iter()
            .filter_map(|(_, item)| match &item.kind {
                ast::ItemKind::Migration(it) => Some((it.number, it.old.as_ref())),
                _ => None,
            });
        let mut due = Vec::from_iter(all.filter(|it| it.0 >= first));
        due.sort_by_key(|it| it.0);
        due
    }
}

/// 0, which no migration has, if it is no whole number.
fn migration_number(written: &ast::Expr) -> u64 {
    match written.kind {
        ast::ExprKind::Int(number) => number,
        _ => 0,
    }
}
