//! Warns of a loop that removes or inserts elements of a list by its own index. That moves the later elements, but not the loop's index.

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::typed::annotated::{AnnotatedBody, Content, LocalName, Note};
use crate::typed::constant::constant_int;
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

pub(super) fn check(context: &mut Context<'_>, body: &AnnotatedBody) {
    for note in &body.notes {
        match note {
            Note::For(clause, block) => check_removals(context, &body.locals, clause, block),
            Note::While(block) => check_skipped_elements(context, block),
            _ => {}
        }
    }
}

/// Reports a change after which `for i, x in xs`, `for i in a..xs.len()` or a loop over ascending indices goes on.
fn check_removals(context: &mut Context<'_>, locals: &[LocalName], clause: &Clause, body: &Block) {
    let list = match &clause.source {
        Source::Values(list) => list,
        Source::Range(_, end) if let ExprKind::ListLen(list) = &end.kind => list,
        Source::Range(..) => return,
    };
    let text = context.source.slice(list.span);
    let found = match (clause.key, clause.value, &list.kind) {
        (Some(index), ..) => moves(&body.statements, index, &|place| {
            context.source.slice(place.span) == text
        }),
        (None, Some(index), ExprKind::Local(local))
            if locals[local.0].content == Content::Indices =>
        {
            moves(&body.statements, index, &|_| true)
        }
        _ => return,
    };
    // Inserting at ascending indices is how removed elements are put back.
    if let Some(first) = found
        .iter()
        .find(|found| clause.key.is_some() || !found.is_insert)
    {
        let warning = moved_elements(context, first);
        context.report(warning.label(list.span, "the loop goes over this list"));
    }
}

/// Reports a `while` whose body ends in `i += 1`, although an `if` before that may have removed the element at `i`.
fn check_skipped_elements(context: &mut Context<'_>, body: &Block) {
    let Some((last, before)) = body.statements.split_last() else {
        return;
    };
    let StatementKind::Update {
        place,
        operator: Arithmetic::Add,
        value,
    } = &last.kind
    else {
        return;
    };
    let (Root::Local(index), Some(1)) = (place.root, constant_int(value)) else {
        return;
    };
    let mut search = Corrections {
        index,
        is_found: false,
    };
    before
        .iter()
        .for_each(|statement| walk::statement(&mut search, statement));
    let mut branches = before
        .iter()
        .filter(|statement| matches!(statement.kind, StatementKind::If { .. }));
    let removal = branches.find_map(|branch| {
        let mut found = moves(std::slice::from_ref(branch), index, &|_| true).into_iter();
        found.find(|found| !found.is_insert)
    });
    if let (Some(removal), false) = (removal, search.is_found) {
        let warning = moved_elements(context, &removal);
        context.report(warning.label(last.span, "this then skips an element"));
    }
}

fn moved_elements(context: &Context<'_>, found: &Move) -> Diagnostic {
    let message = "this moves the later elements, so the loop's next indices name the wrong ones";
    let hint = if found.is_insert {
        "push the elements to a new list, or `break` after the insertion".to_owned()
    } else {
        let list = context.source.slice(found.list);
        format!(
            "use `{list}.retain(x => …)` to keep only some elements, or `break` after the removal"
        )
    };
    Diagnostic::new(&codes::REMOVAL_IN_LOOP, found.span, message).hint(hint)
}

/// A removal or insertion at the loop's index.
struct Move {
    span: Span,
    list: Span,
    is_insert: bool,
}

fn moves(statements: &[Statement], index: LocalId, is_list: &dyn Fn(&Place) -> bool) -> Vec<Move> {
    let found = Vec::new();
    let mut search = Removals {
        is_list,
        index,
        found,
    };
    search.block(statements);
    search.found
}

/// Looks for code that changes the index, or skips its increment.
struct Corrections {
    index: LocalId,
    is_found: bool,
}

impl Visitor for Corrections {
    fn statement(&mut self, statement: &Statement) {
        self.is_found |= matches!(statement.kind, StatementKind::Continue);
    }

    fn place(&mut self, place: &Place) {
        self.is_found |= place.root == Root::Local(self.index);
    }
}

struct Removals<'r> {
    is_list: &'r dyn Fn(&Place) -> bool,
    index: LocalId,
    found: Vec<Move>,
}

impl Removals<'_> {
    fn add(&mut self, list: &Place, at: &Expr, span: Span, is_insert: bool) {
        if (self.is_list)(list) && matches!(at.kind, ExprKind::Local(local) if local == self.index)
        {
            let list = list.span;
            self.found.push(Move {
                span,
                list,
                is_insert,
            });
        }
    }

    /// Adds the changes of a block, unless it then leaves the loop.
    fn block(&mut self, statements: &[Statement]) {
        let before = self.found.len();
        for statement in statements {
            match &statement.kind {
                StatementKind::If { arms, otherwise } => {
                    walk::head(self, statement);
                    arms.iter()
                        .map(|arm| &arm.block)
                        .chain(otherwise)
                        .for_each(|inner| self.block(&inner.statements));
                }
                StatementKind::Block(inner) => self.block(&inner.statements),
                StatementKind::Attempt(attempt) => [&attempt.body, &attempt.otherwise]
                    .into_iter()
                    .for_each(|inner| self.block(&inner.statements)),
                StatementKind::Change {
                    place,
                    change: ListChange::Insert(at, _),
                } => self.add(place, at, statement.span, true),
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
        if let ExprKind::Take(place, at) = &expr.kind {
            self.add(place, at, expr.span, false);
        }
    }
}
