//! Warns of a loop over a list that removes elements by its own index. Each removal moves the later elements, but not the loop's index.

use super::checker::Checker;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

impl Checker<'_> {
    /// Reports a removal after which `for i, x in xs` or `for i in a..xs.len()` goes on.
    pub(super) fn check_removals(&mut self, clause: &Clause, body: &Block) {
        let list = match &clause.source {
            Source::Values(list) => list,
            Source::Range(_, end) if let ExprKind::ListLen(list) = &end.kind => list,
            Source::Range(..) => return,
        };
        let Some(index) = clause.key else { return };
        let text = self.source.slice(list.span);
        let mut search = Removals {
            is_list: &|place| self.source.slice(place.span) == text,
            index,
            found: Vec::new(),
        };
        search.block(body);
        if let Some(&span) = search.found.first() {
            let message =
                "this moves the later elements, so the loop's next indices name the wrong ones";
            let hint = format!(
                "use `{text}.retain(x => …)` to keep only some elements, or `break` after the removal"
            );
            self.report(
                Diagnostic::new(&codes::REMOVAL_IN_LOOP, span, message)
                    .label(list.span, "the loop goes over this list")
                    .hint(hint),
            );
        }
    }
}

struct Removals<'r> {
    is_list: &'r dyn Fn(&Place) -> bool,
    index: LocalId,
    found: Vec<Span>,
}

impl Removals<'_> {
    /// Adds the removals of a block, unless it then leaves the loop.
    fn block(&mut self, block: &Block) {
        let before = self.found.len();
        for statement in &block.statements {
            match &statement.kind {
                StatementKind::If { arms, otherwise } => {
                    walk::head(self, statement);
                    arms.iter()
                        .map(|arm| &arm.block)
                        .chain(otherwise)
                        .for_each(|inner| self.block(inner));
                }
                StatementKind::Block(inner) => self.block(inner),
                StatementKind::Attempt(attempt) => [&attempt.body, &attempt.otherwise]
                    .into_iter()
                    .for_each(|inner| self.block(inner)),
                StatementKind::Break | StatementKind::Return(_) | StatementKind::Undo => {
                    self.found.truncate(before)
                }
                _ => walk::statement(self, statement),
            }
        }
    }
}

impl Visitor for Removals<'_> {
    fn expr(&mut self, expr: &Expr) {
        if let ExprKind::Take(place, at) = &expr.kind
            && (self.is_list)(place)
            && matches!(at.kind, ExprKind::Local(local) if local == self.index)
        {
            self.found.push(expr.span);
        }
    }
}
