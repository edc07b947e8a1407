//! Warns of an operation that its constants make fail every time it runs.

use std::collections::BTreeMap;

use pasc_vm::Value;
use pasc_vm::natives::Native;
use pasc_vm::types::Type;

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::typed::annotated::{AnnotatedBody, Code, Note};
use crate::typed::constant::{constant_bool, constant_int, evaluate};
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// Reports the operations of a body that always fail. Tests and attempts may do that on purpose.
pub(super) fn check(context: &mut Context<'_>, body: &AnnotatedBody) {
    let (Code::Whole(block), false) = (&body.code, body.is_observer) else {
        return;
    };
    let noted = body.notes.iter().filter_map(|note| match note {
        Note::Failure(span, problem) => Some((*span, problem.to_string())),
        _ => None,
    });
    let mut search = Search {
        found: noted.collect(),
        exempt: Vec::new(),
        context,
    };
    walk::block(&mut search, block);
    let Search { found, exempt, .. } = search;
    for (span, problem) in found {
        if !exempt
            .iter()
            .any(|outer| outer.start <= span.start && span.end <= outer.end)
        {
            let message = format!("this always fails at run time, because it {problem}");
            context.report(Diagnostic::new(&codes::ALWAYS_FAILS, span, message));
        }
    }
}

struct Search<'c> {
    context: &'c Context<'c>,
    found: BTreeMap<Span, String>,
    /// Attempts, and code that a constant condition may switch off, as in `if shards > 0 { key % shards }`.
    exempt: Vec<Span>,
}

impl Search<'_> {
    fn has_constant_condition(&self, arms: &[Arm]) -> bool {
        let mut conditions = arms.iter().flat_map(|arm| &arm.conditions);
        conditions.any(|condition| self.is_constant(&condition.holds))
    }

    /// Whether a condition, or a part of it, depends only on constants.
    fn is_constant(&self, condition: &Expr) -> bool {
        match &condition.kind {
            ExprKind::And(left, right) | ExprKind::Or(left, right) => {
                self.is_constant(left) || self.is_constant(right)
            }
            ExprKind::Not(operand) => self.is_constant(operand),
            _ => {
                constant_bool(condition).is_some()
                    || evaluate(condition, self.context.types()).is_ok()
            }
        }
    }

    fn problem(&self, expr: &Expr) -> Option<String> {
        match &expr.kind {
            ExprKind::Arithmetic(operator, left, right) => {
                let is_checked = matches!(
                    operator,
                    Arithmetic::Add | Arithmetic::Sub | Arithmetic::Mul | Arithmetic::Div
                );
                let overflows = || {
                    constant_int(right).and(constant_int(left)).is_some()
                        && constant_int(expr).is_none()
                };
                division_by_zero(*operator, right)
                    .or_else(|| (is_checked && overflows()).then(|| "overflows".to_owned()))
            }
            ExprKind::Index(collection, key) => self.missing_element(collection, key),
            ExprKind::ListSlice(_, from, to) => bad_range(from, to),
            ExprKind::Random(bound) => (constant_int(bound)? < 1)
                .then(|| "asks for a random number below a bound that is not positive".to_owned()),
            ExprKind::Native(native, arguments) => {
                let (range, what) = match (native, &arguments[..]) {
                    (Native::SliceText | Native::SliceBytes, [_, from, to]) => {
                        return bad_range(from, to);
                    }
                    (Native::ByteAt, [_, index]) => return negative_index(index),
                    (Native::ShiftLeft | Native::ShiftRight, _) => (0..=63, "bits"),
                    (Native::PackBig | Native::PackLittle, _) => (1..=8, "bytes"),
                    (Native::FloatToScientific, _) => (1..=40, "digits"),
                    _ => return None,
                };
                let count =
                    constant_int(arguments.last()?).filter(|count| !range.contains(count))?;
                Some(format!(
                    "asks for {count} {what}, and not for {} to {}",
                    range.start(),
                    range.end()
                ))
            }
            _ => None,
        }
    }

    fn missing_element(&self, collection: &Expr, key: &Expr) -> Option<String> {
        let types = self.context.types();
        let is_list = matches!(types.get(collection.ty), Some(Type::List { .. }));
        if is_list && let Some(problem) = negative_index(key) {
            return Some(problem);
        }
        let key = evaluate(key, types).ok()?;
        let literal = || evaluate(collection, types).ok();
        let evaluated;
        let value = match &collection.kind {
            ExprKind::Prebuilt(id, _) => self.context.prebuilt_value(*id)?,
            _ => {
                evaluated = literal()?;
                &evaluated
            }
        };
        match (value, key) {
            (Value::List(items), Value::Int(index)) if index >= items.len() as i64 => Some(
                format!("reads index {index} of a list of length {}", items.len()),
            ),
            (Value::Map(entries), key) if entries.iter().all(|entry| entry.0 != key) => {
                Some("reads a key that the map lacks".to_owned())
            }
            _ => None,
        }
    }
}

fn division_by_zero(operator: Arithmetic, right: &Expr) -> Option<String> {
    (matches!(operator, Arithmetic::Div | Arithmetic::Rem) && constant_int(right)? == 0)
        .then(|| "divides by zero".to_owned())
}

fn negative_index(index: &Expr) -> Option<String> {
    (constant_int(index)? < 0)
        .then(|| "has a negative index; indices do not count from the end".to_owned())
}

fn bad_range(from: &Expr, to: &Expr) -> Option<String> {
    let is_reversed = || Some(constant_int(from)? > constant_int(to)?);
    let reversed = || is_reversed()?.then(|| "has a range that ends before it begins".to_owned());
    negative_index(from)
        .or_else(|| negative_index(to))
        .or_else(reversed)
}

impl Visitor for Search<'_> {
    fn expr(&mut self, expr: &Expr) {
        match &expr.kind {
            ExprKind::If { arms, .. } if self.has_constant_condition(arms) => {
                self.exempt.push(expr.span)
            }
            ExprKind::And(left, right) | ExprKind::Or(left, right) if self.is_constant(left) => {
                self.exempt.push(right.span)
            }
            _ => self
                .found
                .extend(self.problem(expr).map(|problem| (expr.span, problem))),
        }
    }

    fn statement(&mut self, statement: &Statement) {
        let span = statement.span;
        match &statement.kind {
            StatementKind::Attempt(_) => self.exempt.push(span),
            // It may also leave, and so guard all that follows.
            StatementKind::If { arms, .. } if self.has_constant_condition(arms) => {
                self.exempt.push(Span {
                    end: u32::MAX,
                    ..span
                })
            }
            StatementKind::Update {
                operator, value, ..
            } => self
                .found
                .extend(division_by_zero(*operator, value).map(|problem| (span, problem))),
            StatementKind::SetTimer { delay, .. }
                if constant_int(delay).is_some_and(|delay| delay < 0) =>
            {
                self.found
                    .insert(delay.span, "sets a timer with a negative delay".to_owned());
            }
            _ => {}
        }
    }

    fn place(&mut self, place: &Place) {
        for step in &place.path {
            if let PathStep::Index { container, key } = step
                && matches!(
                    self.context.types().get(*container),
                    Some(Type::List { .. })
                )
            {
                self.found
                    .extend(negative_index(key).map(|problem| (place.span, problem)));
            }
        }
    }
}
