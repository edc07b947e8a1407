//! Warns of a `Date` that is built from its fields, and may not exist. The fields are plain numbers, so 31 + 1 is not the next month.
//!
//! A body that compares the field, or calls `date.is_valid`, is taken to handle the end of the month or year itself.

use std::collections::{BTreeMap, BTreeSet};

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::typed::annotated::{AnnotatedBody, Code, Note};
use crate::typed::constant::{constant_int, date_exists};
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

const MONTH: usize = 1;
const DAY: usize = 2;

pub(super) fn check(context: &mut Context<'_>, body: &AnnotatedBody) {
    for note in &body.notes {
        if let Note::Date(fields, span) = note {
            check_literal(context, fields, *span);
        }
    }
    if let Code::Whole(block) = &body.code
        && context.names.date.is_some()
        && !body.is_observer
    {
        check_moved_fields(context, block);
    }
}

/// Reports the literal of a `Date` whose constant fields rule out every day.
fn check_literal(context: &mut Context<'_>, fields: &[Expr], span: Span) {
    let [year, month, day] = fields else {
        return;
    };
    // Any other field gets the value that allows the most days.
    let date = [(year, 2000), (month, 1), (day, 1)];
    if !date_exists(date.map(|(field, other)| constant_int(field).unwrap_or(other))) {
        let hint = "correct it, or compute it with `date.add_days(d, n)` or `date.add_months(d, n)`; for a missing date, use an `option<Date>`";
        let warning = Diagnostic::new(&codes::INVALID_DATE, span, "this date does not exist");
        context.report(warning.hint(hint));
    }
}

fn check_moved_fields(context: &mut Context<'_>, body: &Block) {
    let mut search = Search {
        context,
        locals: BTreeMap::new(),
        moved: Vec::new(),
        checked: BTreeSet::new(),
    };
    walk::block(&mut search, body);
    let Search { moved, checked, .. } = search;
    for (field, span) in moved
        .into_iter()
        .filter(|(field, _)| !checked.contains(field))
    {
        let (example, function) = if field == DAY {
            ("32 January", "add_days")
        } else {
            ("31 February", "add_months")
        };
        let message = format!("this can give a date that does not exist, such as {example}");
        let hint = format!("to move a date, write `date.{function}(d, n)`");
        context.report(Diagnostic::new(&codes::INVALID_DATE, span, message).hint(hint));
    }
}

/// A number that comes from the month or day of a date.
#[derive(Clone, Copy)]
struct Part {
    field: usize,
    /// Whether something was added or subtracted.
    is_moved: bool,
}

struct Search<'c> {
    context: &'c Context<'c>,
    locals: BTreeMap<LocalId, Part>,
    /// The moved fields that are stored in a date.
    moved: Vec<(usize, Span)>,
    checked: BTreeSet<usize>,
}

impl Search<'_> {
    fn part(&self, value: &Expr) -> Option<Part> {
        let moved = match &value.kind {
            ExprKind::Local(local) => return self.locals.get(local).copied(),
            ExprKind::Field(base, field @ (MONTH | DAY)) if self.context.names.is_date(base.ty) => {
                return Some(Part {
                    field: *field,
                    is_moved: false,
                });
            }
            ExprKind::Arithmetic(Arithmetic::Add, left, right) => {
                self.part(left).or_else(|| self.part(right))?
            }
            ExprKind::Arithmetic(Arithmetic::Sub, left, right) if !is_remainder(right) => {
                self.part(left)?
            }
            _ => return None,
        };
        Some(Part {
            is_moved: true,
            ..moved
        })
    }

    fn store(&mut self, field: usize, value: &Expr) {
        if self
            .part(value)
            .is_some_and(|part| part.is_moved && part.field == field)
        {
            self.moved.push((field, value.span));
        }
    }

    fn date_field(&self, place: &Place) -> Option<usize> {
        match place.path.last()? {
            PathStep::Field {
                record,
                index: field @ (MONTH | DAY),
            } if self.context.names.is_date(*record) => Some(*field),
            _ => None,
        }
    }
}

/// Subtracting a remainder rounds down, as in `month - (month - 1) % 3` for the start of a quarter.
fn is_remainder(value: &Expr) -> bool {
    matches!(value.kind, ExprKind::Arithmetic(Arithmetic::Rem, ..))
}

impl Visitor for Search<'_> {
    fn expr(&mut self, expr: &Expr) {
        match &expr.kind {
            ExprKind::Record(fields) if self.context.names.is_date(expr.ty) => {
                for (field, value) in fields.iter().enumerate() {
                    self.store(field, value);
                }
            }
            ExprKind::Compare(_, left, right) => {
                let parts = [self.part(left), self.part(right)];
                self.checked
                    .extend(parts.iter().flatten().map(|part| part.field));
            }
            _ if self.context.date_call(expr) == Some("is_valid") => {
                self.checked.extend([MONTH, DAY])
            }
            _ => {}
        }
    }

    fn statement(&mut self, statement: &Statement) {
        match &statement.kind {
            StatementKind::Let { local, value } if let Some(part) = self.part(value) => {
                self.locals.insert(*local, part);
            }
            StatementKind::Assign { place, value } if let Some(field) = self.date_field(place) => {
                self.store(field, value)
            }
            StatementKind::Update {
                place,
                operator: Arithmetic::Add | Arithmetic::Sub,
                value,
            } if !is_remainder(value)
                && let Some(field) = self.date_field(place) =>
            {
                self.moved.push((field, statement.span));
            }
            _ => {}
        }
    }
}
