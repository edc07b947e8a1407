//! Finds out where the values of one body come from.

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::types::{Type, TypeId};

use super::{Origin, Quotient, Use};
use crate::diagnostics::{Diagnostic, codes};
use crate::lints::{Context, DAY_US};
use crate::source::Span;
use crate::typed::annotated::{AnnotatedBody, Note};
use crate::typed::constant::constant_int;
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// The functions of the prelude that return one of their arguments, or a part of one.
const PASSING: [&str; 14] = [
    "lesser",
    "larger",
    "clamped",
    "int_abs",
    "least",
    "greatest",
    "value_copy",
    "option_get_or",
    "list_first",
    "list_last",
    "list_min",
    "list_max",
    "map_values",
    "ordered_map_values",
];

/// Collects what the values in one body are computed from.
pub(super) struct Tracer<'t, 'c> {
    pub(super) context: &'t Context<'c>,
    pub(super) body: usize,
    /// The declared function whose body it is.
    pub(super) function: Option<usize>,
    /// The divisor of each written `/`.
    pub(super) divisors: BTreeSet<Span>,
    /// The variables that hold a duration of whole days.
    pub(super) whole_days: BTreeSet<LocalId>,
    pub(super) inputs: &'t mut BTreeMap<Origin, Vec<Origin>>,
}

impl Tracer<'_, '_> {
    /// Returns the errors for quotients of literals such as `19 / 100`. Nobody writes 0 that way.
    pub(super) fn trace(&mut self, body: &AnnotatedBody, uses: &mut Vec<Use>) -> Vec<Diagnostic> {
        let mut zeros = Vec::new();
        for note in &body.notes {
            match note {
                Note::Divisor(span) => _ = self.divisors.insert(*span),
                Note::Duration(local, value) if self.is_multiple(value, DAY_US) => {
                    _ = self.whole_days.insert(*local)
                }
                Note::Constant(index, value) => self.feed(Origin::Constant(*index), value),
                Note::LiteralQuotient(value) => zeros.extend(Self::zero(value)),
                Note::Conversion(value, target) if !body.is_observer => {
                    let mut origins = Vec::new();
                    self.add_origins(value, &mut origins);
                    uses.push(Use {
                        span: value.span,
                        target: *target,
                        origins,
                    });
                }
                _ => {}
            }
        }
        if let Some(instance) = body
            .function
            .and_then(|it| self.context.instances.get(it.0))
        {
            self.function = Some(instance.declared);
            for index in 0..instance
                .signature
                .as_ref()
                .map_or(0, |it| it.parameters.len())
            {
                let local = Origin::Local(self.body, LocalId(index));
                self.inputs
                    .entry(local)
                    .or_default()
                    .push(Origin::Parameter(instance.declared, index));
            }
        }
        if let Some(block) = body.finished_block() {
            walk::block(self, block);
            block.value.iter().for_each(|value| self.feed_result(value));
        }
        zeros
    }

    fn zero(value: &Expr) -> Option<Diagnostic> {
        let ExprKind::Arithmetic(_, dividend, _) = &value.kind else {
            return None;
        };
        if constant_int(value)? != 0 || constant_int(dividend)? == 0 {
            return None;
        }
        let message = "this quotient loses its fraction, so it is 0";
        let hint =
            "declare the type as `Decimal` or `float`, as in `const rate: Decimal = 19 / 100`";
        Some(
            Diagnostic::new(&codes::LOST_FRACTION, value.span, message)
                .hint(hint)
                .with_own_form(),
        )
    }

    fn feed(&mut self, holder: Origin, value: &Expr) {
        let mut origins = Vec::new();
        self.add_origins(value, &mut origins);
        if !origins.is_empty() {
            self.inputs.entry(holder).or_default().extend(origins);
        }
    }

    fn feed_result(&mut self, value: &Expr) {
        if let Some(function) = self.function {
            self.feed(Origin::Result(function), value);
        }
    }

    fn feed_parameters(&mut self, function: FunctionId, arguments: &[Argument]) {
        let declared = self.context.instances[function.0].declared;
        for (index, argument) in arguments.iter().enumerate() {
            match argument {
                Argument::Value(value) => self.feed(Origin::Parameter(declared, index), value),
                Argument::Place(place) => {
                    self.feed(Origin::Parameter(declared, index), &place.value())
                }
            }
        }
    }

    fn feed_variables(&mut self, arms: &[Arm]) {
        for (local, value) in arms
            .iter()
            .flat_map(|arm| &arm.conditions)
            .flat_map(|it| &it.bound)
        {
            self.feed(Origin::Local(self.body, *local), value);
        }
    }

    fn feed_element(&mut self, clause: &Clause) {
        if let (Some(local), Source::Values(values)) = (clause.value, &clause.source) {
            self.feed(Origin::Local(self.body, local), values);
        }
    }

    fn is_record(&self, ty: TypeId) -> bool {
        matches!(self.context.types().get(ty), Some(Type::Record { .. }))
    }

    /// The innermost field or the variable that holds a place.
    fn holder(&self, place: &Place) -> Origin {
        let field = place.path.iter().rev().find_map(|step| match *step {
            PathStep::Field { record, index } if self.is_record(record) => {
                Some(Origin::Field(record, index))
            }
            _ => None,
        });
        field.unwrap_or(match place.root {
            Root::Local(local) => Origin::Local(self.body, local),
            Root::State(state) => Origin::State(state),
        })
    }

    fn add_origins(&self, value: &Expr, out: &mut Vec<Origin>) {
        use ExprKind as E;
        let names = self.context.names;
        if value.ty == names.basic.duration || self.is_record(value.ty) {
            return;
        }
        let parts: Vec<&Expr> = match &value.kind {
            E::Local(local) => return out.push(Origin::Local(self.body, *local)),
            E::State(state) => return out.push(Origin::State(*state)),
            // The fields of all dates, or of all decimals, have nothing to do with each other.
            E::Field(base, _) if names.is_date(base.ty) || names.decimal == Some(base.ty) => return,
            E::Field(base, index) if self.is_record(base.ty) => {
                return out.push(Origin::Field(base.ty, *index));
            }
            E::Int(_) => {
                let module = &self.context.files.part_at(value.span).module;
                let constant = names.constant_named(module, self.context.source.slice(value.span));
                return out.extend(constant.map(Origin::Constant));
            }
            E::Arithmetic(Arithmetic::Div, left, right) if self.divisors.contains(&right.span) => {
                return out.extend(self.quotient(left, right, value.span).map(Origin::Quotient));
            }
            E::Call(function, _) if !self.context.function_name_of(*function).1 => {
                return out.push(Origin::Result(self.context.instances[function.0].declared));
            }
            E::Arithmetic(
                Arithmetic::Add | Arithmetic::Sub | Arithmetic::JoinLists(_),
                left,
                right,
            )
            | E::GetOr(left, _, right) => vec![left, right],
            E::Field(part, _)
            | E::Index(part, _)
            | E::Get(part, _)
            | E::Negate(part)
            | E::Sorted(part) => vec![part],
            E::Sum { body: part, .. }
            | E::ListComprehension { item: part, .. }
            | E::MapComprehension { value: part, .. } => vec![part],
            E::Record(items) | E::List(items) => items.iter().collect(),
            _ => self.choices(value),
        };
        parts
            .into_iter()
            .for_each(|part| self.add_origins(part, out));
    }

    /// A division, unless it is exact.
    fn quotient(&self, dividend: &Expr, divisor: &Expr, span: Span) -> Option<Quotient> {
        if constant_int(divisor).is_some_and(|unit| unit == 1 || self.is_multiple(dividend, unit)) {
            return None;
        }
        let is_of_durations = divisor.ty == self.context.names.basic.duration;
        Some(Quotient {
            span,
            is_update: false,
            is_of_durations,
            is_scaled: matches!(dividend.kind, ExprKind::Arithmetic(Arithmetic::Mul, ..)),
        })
    }

    /// Whether an `int` or a duration is certain to be a multiple of a constant.
    fn is_multiple(&self, value: &Expr, unit: i64) -> bool {
        let divides = |number: i64| number.checked_rem(unit).is_none_or(|rest| rest == 0);
        let is_multiple = |value: &Expr| self.is_multiple(value, unit);
        match &value.kind {
            _ if let Some(number) = constant_int(value) => divides(number),
            ExprKind::Local(local) => self.whole_days.contains(local) && divides(DAY_US),
            ExprKind::Negate(operand) | ExprKind::Sum { body: operand, .. } => is_multiple(operand),
            ExprKind::Arithmetic(Arithmetic::Mul, left, right) => {
                is_multiple(right) || is_multiple(left)
            }
            ExprKind::Arithmetic(Arithmetic::Add | Arithmetic::Sub, left, right) => {
                is_multiple(right) && is_multiple(left)
            }
            _ if let Some("_difference" | "midnight") = self.context.date_call(value) => {
                divides(DAY_US)
            }
            _ => {
                let choices = self.choices(value);
                !choices.is_empty() && choices.into_iter().all(is_multiple)
            }
        }
    }

    /// The values of which a block, an `if` or a call such as `max(a, b)` gives one.
    fn choices<'e>(&self, value: &'e Expr) -> Vec<&'e Expr> {
        match &value.kind {
            ExprKind::Block(block) => block.value.as_deref().into_iter().collect(),
            ExprKind::If { arms, otherwise } => {
                let blocks = arms.iter().map(|arm| &arm.block).chain([otherwise]);
                blocks.filter_map(|block| block.value.as_deref()).collect()
            }
            ExprKind::Call(function, arguments)
                if let (name, true) = self.context.function_name_of(*function)
                    && PASSING.contains(&name) =>
            {
                arguments.iter().filter_map(Argument::value).collect()
            }
            _ => Vec::new(),
        }
    }
}

impl Visitor for Tracer<'_, '_> {
    fn statement(&mut self, statement: &Statement) {
        use StatementKind::*;
        match &statement.kind {
            Let { local, value } => self.feed(Origin::Local(self.body, *local), value),
            Update {
                place,
                operator: Arithmetic::Div,
                value,
            } if place.ty == self.context.names.basic.int => {
                let quotient = self.quotient(&place.value(), value, statement.span);
                let origin = quotient.map(|quotient| {
                    Origin::Quotient(Quotient {
                        is_update: true,
                        ..quotient
                    })
                });
                let holder = self.holder(place);
                self.inputs.entry(holder).or_default().extend(origin);
            }
            Assign { place, value }
            | Put { place, value }
            | Update {
                place,
                value,
                operator: Arithmetic::Add | Arithmetic::Sub | Arithmetic::JoinLists(_),
            }
            | Change {
                place,
                change: ListChange::Push(value) | ListChange::Insert(_, value),
            } => self.feed(self.holder(place), value),
            Return(Some(value)) => self.feed_result(value),
            Call(function, arguments) => self.feed_parameters(*function, arguments),
            If { arms, .. } => self.feed_variables(arms),
            For { clause, .. } => self.feed_element(clause),
            _ => {}
        }
    }

    fn expr(&mut self, expr: &Expr) {
        use ExprKind::*;
        match &expr.kind {
            Record(fields) if self.is_record(expr.ty) => {
                for (index, field) in fields.iter().enumerate() {
                    self.feed(Origin::Field(expr.ty, index), field);
                }
            }
            Call(function, arguments) => self.feed_parameters(*function, arguments),
            If { arms, .. } => self.feed_variables(arms),
            Sum { clause, .. }
            | ListComprehension { clause, .. }
            | MapComprehension { clause, .. } => self.feed_element(clause),
            _ => {}
        }
    }
}
