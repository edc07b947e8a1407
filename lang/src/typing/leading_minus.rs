//! Reports a `-` at the start of a line, which begins a new statement and subtracts nothing. Only the layout of the source shows this.

use super::checker::Checker;
use crate::diagnostics::{Diagnostic, codes};
use crate::resolve::PRELUDE;
use crate::source::Span;
use crate::syntax::ast;
use crate::typed::annotated::Note;

pub(super) const MOVE_THE_MINUS: &str = "to subtract, move the `-` to the end of the previous line";

impl Checker<'_> {
    /// Reports it if the value of a block starts with a minus, and looks like the rest of the line before it.
    pub(super) fn check_leading_minus(&mut self, before: &ast::Statement, last: Span) {
        use ast::StatementKind::{Assign, Expr, Let};
        let (Expr(value)
        | Assign { value, .. }
        | Let {
            value,
            otherwise: None,
            ..
        }) = &before.kind
        else {
            return;
        };
        let Some(rest) = self
            .source
            .slice(last)
            .strip_prefix('-')
            .filter(|_| self.functions.module != PRELUDE)
        else {
            return;
        };
        let [above, below] = [before.span, last].map(|it| self.source.position(it.start));
        let last_dropped = self.scope.notes.iter().rev().find_map(|note| match note {
            Note::Dropped(dropped) => Some(dropped),
            _ => None,
        });
        // `-1` after a call is an ordinary result.
        let drops_operand = last_dropped
            .is_some_and(|it| it.span == value.span && Some(Some(it.ty)) == self.scope.result)
            && !rest.starts_with(|it: char| it.is_ascii_digit());
        if below.line > above.line
            && (below.column > above.column || rest.starts_with(' ') || drops_operand)
        {
            let message = "the next line is not subtracted from this value";
            self.report(
                Diagnostic::new(&codes::DROPPED_VALUE, value.span, message)
                    .label(last, "this is a new statement")
                    .hint(MOVE_THE_MINUS),
            );
        }
    }
}
