//! Declarations that the syntax tree holds in the form of others, because its released types cannot get further variants.
//!
//! A migration is an `on upgrade` with its number and name in place of a guard. A reliable mailbox is a constant with its size. The
//! names of both contain a space, so no program can write them.

use super::ast::*;
use super::builder::Builder;

/// The first setting of a test that starts before a migration. Its value is the number.
pub const FROM_MIGRATION: &str = "from migration";
/// The name of a mailbox's constant begins with this, and ends with the owner.
pub(crate) const MAILBOX: &str = "mailbox ";
/// How many letters a reliable mailbox holds, unless it says otherwise.
const MAILBOX_LETTERS: u64 = 100_000;

impl Builder<'_> {
    pub(crate) fn migration(
        &mut self,
        number: Expr,
        name: &Name,
        old: Option<(Name, Type)>,
        body: Option<Block>,
        (start, end): (usize, usize),
    ) -> ItemKind {
        let (number, (binding, ty)) = (
            if let ExprKind::Int(number) = number.kind {
                number
            } else {
                0
            },
            old.unzip(),
        );
        ItemKind::Handler(Handler {
            event: Event::Upgrade(self.span(start, end), ty),
            binding,
            guard: Some(self.expr(
                ExprKind::Text(format!("migration {number} {}", name.text)),
                start,
                end,
            )),
            body: body.unwrap_or_else(|| self.block(Vec::new(), end, end)),
        })
    }

    pub(crate) fn mailbox(
        &mut self,
        owner: &str,
        size: Option<Expr>,
        start: usize,
        end: usize,
    ) -> ItemKind {
        let int = self.name("int", end, end);
        ItemKind::Const(Variable {
            volatile: false,
            name: self.name(&format!("{MAILBOX}{owner}"), start, end),
            ty: self.ty(TypeForm::Named, int, Vec::new(), end, end),
            value: size.or_else(|| Some(self.expr(ExprKind::Int(MAILBOX_LETTERS), end, end))),
        })
    }
}

impl Handler {
    /// If it is a migration: its number, and its whole name, such as `migration 2 cents`.
    pub(crate) fn migration(&self) -> Option<(u64, &str)> {
        match (&self.event, &self.guard.as_ref()?.kind) {
            (Event::Upgrade(..), ExprKind::Text(name)) => {
                Some((name.split(' ').nth(1)?.parse().ok()?, name))
            }
            _ => None,
        }
    }
}
