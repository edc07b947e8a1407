//! Reports code that builds a `Date` that does not exist, or that counts on being able to.
//!
//! Building such a date is a runtime error. This finds what can be told earlier: impossible constants, adding to a month or day
//! without looking at it first, testing a date after building it, and changing its fields one at a time.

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
        check_code(context, body, block);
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
        report_literal(context, span, "this date does not exist", hint);
    }
}

fn report_literal(context: &mut Context<'_>, span: Span, message: &str, hint: &str) {
    context.report(
        Diagnostic::new(&codes::INVALID_DATE, span, message)
            .hint(hint)
            .with_own_form(),
    );
}

fn check_code(context: &mut Context<'_>, body: &AnnotatedBody, block: &Block) {
    let literals = body.notes.iter().filter_map(|note| match note {
        Note::Date(fields, span) if fields.iter().any(|it| constant_int(it).is_none()) => {
            Some(*span)
        }
        _ => None,
    });
    let mut search = Search {
        context,
        literals: literals.collect(),
        locals: BTreeMap::new(),
        compared: BTreeSet::new(),
        moved: Vec::new(),
        changed: BTreeSet::new(),
        harmless: BTreeSet::new(),
        validates: false,
    };
    walk::block(&mut search, block);
    let Search {
        literals,
        moved,
        changed,
        harmless,
        validates,
        ..
    } = search;
    for (field, span) in moved {
        let (example, function) = if field == DAY {
            ("32 January", "add_days")
        } else {
            ("31 February", "add_months")
        };
        let message = format!("this can give a date that does not exist, such as {example}");
        report_literal(
            context,
            span,
            &message,
            &format!("to move a date, write `date.{function}(d, n)`"),
        );
    }
    for span in literals.into_iter().filter(|_| validates) {
        let message = "this fails if the date does not exist, so `is_valid` would come too late";
        report_literal(
            context,
            span,
            message,
            "to test the date yourself, add `.unchecked()` to it",
        );
    }
    for span in changed.difference(&harmless) {
        let message = "changing one field can give a date that does not exist";
        let hint = "use `date.add_days(d, n)` or `date.add_months(d, n)`, or assign a whole date: `d = Date { ..d, month: 2, day: 1 }`";
        context.report(Diagnostic::new(&codes::INVALID_DATE, *span, message).hint(hint));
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
    /// The literals that are checked at run time.
    literals: BTreeSet<Span>,
    locals: BTreeMap<LocalId, Part>,
    /// The fields that the code has looked at so far.
    compared: BTreeSet<usize>,
    /// The literals that get a moved field.
    moved: Vec<(usize, Span)>,
    /// The fields that are changed in place.
    changed: BTreeSet<Span>,
    /// Those of them that get a value which fits every date.
    harmless: BTreeSet<Span>,
    /// Whether the code calls `is_valid` on a date that it may have built.
    validates: bool,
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

    fn date_field(&self, place: &Place) -> Option<usize> {
        match place.path.last()? {
            PathStep::Field { record, index } if self.context.names.is_date(*record) => {
                Some(*index)
            }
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
            ExprKind::Record(fields) if self.literals.contains(&expr.span) => {
                for (field, value) in fields.iter().enumerate() {
                    let is_moved = self
                        .part(value)
                        .is_some_and(|part| part.is_moved && part.field == field);
                    if is_moved && !self.compared.contains(&field) {
                        self.moved.push((field, expr.span));
                    }
                }
            }
            ExprKind::Compare(_, left, right) => {
                let parts = [self.part(left), self.part(right)];
                self.compared
                    .extend(parts.iter().flatten().map(|part| part.field));
            }
            ExprKind::Call(_, arguments) if self.context.date_call(expr) == Some("is_valid") => {
                self.validates |= !matches!(
                    &arguments[..],
                    [Argument::Value(Expr {
                        kind: ExprKind::Field(..) | ExprKind::Record(_),
                        ..
                    })]
                );
            }
            _ => {}
        }
    }

    fn statement(&mut self, statement: &Statement) {
        match &statement.kind {
            StatementKind::Let { local, value } if let Some(part) = self.part(value) => {
                self.locals.insert(*local, part);
            }
            StatementKind::Assign { place, value } => {
                if let (Some(DAY), Some(1..=28))
                | (Some(MONTH), Some(1 | 3 | 5 | 7 | 8 | 10 | 12)) =
                    (self.date_field(place), constant_int(value))
                {
                    self.harmless.insert(place.span);
                }
            }
            _ => {}
        }
    }

    fn place(&mut self, place: &Place) {
        if self.date_field(place).is_some() {
            self.changed.insert(place.span);
        }
    }
}
