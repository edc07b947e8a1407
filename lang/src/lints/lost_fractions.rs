//! Warns of a quotient of whole numbers or durations that becomes a `Decimal` or a `float`, as in `percent / 100 * net`. It has lost its fraction by then.
//!
//! The search follows the `int` back through arithmetic, variables and constants. A declared type says that a whole number is meant.

use std::collections::{BTreeMap, BTreeSet};

use super::{Context, DAY_US};
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::typed::annotated::{AnnotatedBody, LocalName, Note, Target};
use crate::typed::constant::constant_int;
use crate::typed::term::Term;
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// Counting seconds, or smaller units, is how a duration becomes a number.
const SECOND_US: i64 = 1_000_000;

/// A division that drops a fraction.
#[derive(Clone, Copy, Debug)]
struct Quotient {
    span: Span,
    is_of_durations: bool,
}

/// What an `int` is computed from.
#[derive(Default, Debug)]
struct Sources {
    quotients: Vec<Quotient>,
    locals: Vec<LocalId>,
}

/// Visits the bodies in the order in which they were typed, so that a constant comes before its uses.
pub(super) fn check(context: &mut Context<'_>) {
    let mut search = Search {
        context,
        whole_days: BTreeSet::new(),
        constants: BTreeMap::new(),
        reported: BTreeSet::new(),
    };
    for body in &search.context.program.bodies {
        search.context.enter(body);
        search.body(body);
    }
}

struct Search<'s, 'c> {
    context: &'s mut Context<'c>,
    /// The variables of the current body that hold a duration of whole days.
    whole_days: BTreeSet<LocalId>,
    /// The constants that come from a quotient, by their index.
    constants: BTreeMap<usize, Vec<Quotient>>,
    reported: BTreeSet<Span>,
}

/// An `int` that is converted, with the variables that it is computed from.
struct Conversion {
    span: Span,
    target: Target,
    locals: Vec<LocalId>,
}

impl Search<'_, '_> {
    fn body(&mut self, body: &AnnotatedBody) {
        self.whole_days.clear();
        let mut conversions = Vec::new();
        for note in &body.notes {
            match note {
                Note::Conversion(value, target) => conversions.push(self.convert(value, *target)),
                // In `decimal.of(cents / 3, 2)`, the quotient has all the places that are asked for.
                Note::DecimalOf { units, places }
                    if constant_int(places) == Some(0)
                        || matches!(units.kind, ExprKind::Arithmetic(Arithmetic::Mul, ..)) =>
                {
                    conversions.push(self.convert(units, Target::Decimal));
                }
                Note::Duration(local, value) if self.is_multiple(value, DAY_US) => {
                    self.whole_days.insert(*local);
                }
                Note::Constant(index, value) => {
                    let quotients = self.sources(value).quotients;
                    self.constants.insert(*index, quotients);
                }
                Note::Quotient {
                    dividend,
                    divisor,
                    span,
                } => self.warn_of_zero(dividend, divisor, *span),
                _ => {}
            }
        }
        conversions.retain(|conversion| !conversion.locals.is_empty());
        if let Some(block) = body.finished_block()
            && !conversions.is_empty()
        {
            self.follow_variables(block, &body.locals, conversions);
        }
    }

    /// Reports the quotients in a converted value itself.
    fn convert(&mut self, value: &Expr, target: Target) -> Conversion {
        let Sources { quotients, locals } = self.sources(value);
        let span = value.span;
        self.warn_of_quotients(&quotients, span, target);
        Conversion {
            span,
            target,
            locals,
        }
    }

    /// Reports a quotient of literals such as `19 / 100`. Nobody writes 0 that way.
    fn warn_of_zero(&mut self, dividend: &Expr, divisor: &Expr, span: Span) {
        if let (Some(dividend), Some(divisor)) = (constant_int(dividend), constant_int(divisor))
            && dividend != 0
            && dividend.checked_div(divisor) == Some(0)
        {
            let message = "this quotient loses its fraction, so it is 0";
            let hint =
                "declare the type as `Decimal` or `float`, as in `const rate: Decimal = 19 / 100`";
            self.reported.insert(span);
            self.context
                .report(Diagnostic::new(&codes::LOST_FRACTION, span, message).hint(hint));
        }
    }

    /// Follows the variables that a body has converted to the values that it gives them.
    fn follow_variables(
        &mut self,
        block: &Block,
        names: &[LocalName],
        conversions: Vec<Conversion>,
    ) {
        let mut assignments = Assignments {
            search: self,
            values: BTreeMap::new(),
        };
        walk::block(&mut assignments, block);
        let values = assignments.values;
        for Conversion {
            span,
            target,
            mut locals,
        } in conversions
        {
            let mut seen = BTreeSet::new();
            while let Some(local) = locals.pop() {
                if seen.insert(local)
                    && !self.has_declared_type(names[local.0].span)
                    && let Some(sources) = values.get(&local)
                {
                    self.warn_of_quotients(&sources.quotients, span, target);
                    locals.extend(&sources.locals);
                }
            }
        }
    }

    fn has_declared_type(&self, name: Span) -> bool {
        let rest = self.context.source.text.get(name.end as usize..);
        rest.is_some_and(|rest| rest.trim_start().starts_with(':'))
    }

    fn warn_of_quotients(&mut self, quotients: &[Quotient], converted: Span, target: Target) {
        let (change, of_ints, of_durations) = match target {
            Target::Decimal => (
                "becomes a `Decimal`",
                "percent.to_decimal() / 100",
                "(time / 1s).to_decimal() / 3600",
            ),
            Target::Float => (
                "becomes a `float`",
                "done.to_float() / total.to_float()",
                "(time / 1s).to_float() / 3600",
            ),
            Target::Places => (
                "is printed with places",
                "done.to_decimal() / total",
                "(time / 1s).to_decimal() / 3600",
            ),
        };
        for quotient in quotients {
            let span = quotient.span;
            if !self.reported.insert(span) {
                continue;
            }
            let exact = if quotient.is_of_durations {
                format!("count seconds and convert them, as in `{of_durations}` for hours")
            } else {
                format!("convert before you divide, as in `{of_ints}`")
            };
            let message = format!("this quotient loses its fraction before it {change}");
            let mut warning = Diagnostic::new(&codes::LOST_FRACTION, span, message).hint(format!(
                "{exact}; if you mean the whole number, declare its type: `let whole: int = …`"
            ));
            if span.start < converted.start || converted.end < span.end {
                warning = warning.label(converted, format!("it {change} here"));
            }
            self.context.report(warning);
        }
    }

    fn sources(&self, value: &Expr) -> Sources {
        let mut sources = Sources::default();
        self.add_sources(value, &mut sources);
        sources
    }

    fn add_sources(&self, value: &Expr, out: &mut Sources) {
        if value.ty != self.context.names.basic.int {
            return;
        }
        match &value.kind {
            ExprKind::Local(local) => out.locals.push(*local),
            ExprKind::Int(_) => {
                let module = &self.context.files.part_at(value.span).module;
                let constant = self
                    .context
                    .names
                    .constant_named(module, self.context.source.slice(value.span));
                let known = constant.and_then(|it| self.constants.get(&it));
                out.quotients.extend(known.into_iter().flatten());
            }
            ExprKind::Arithmetic(Arithmetic::Div, left, right) => {
                out.quotients.extend(self.quotient(left, right, value.span));
            }
            ExprKind::Arithmetic(Arithmetic::Add, left, right)
                if rounds_up(left, right) || rounds_up(right, left) => {}
            // `n / 5 * 5` rounds on purpose.
            ExprKind::Arithmetic(Arithmetic::Mul, left, right)
                if let ExprKind::Arithmetic(Arithmetic::Div, _, divisor) = &left.kind
                    && is_same(divisor, right) => {}
            ExprKind::Arithmetic(
                Arithmetic::Add | Arithmetic::Sub | Arithmetic::Mul,
                left,
                right,
            ) => {
                self.add_sources(left, out);
                self.add_sources(right, out);
            }
            ExprKind::Negate(operand) | ExprKind::Sum { body: operand, .. } => {
                self.add_sources(operand, out)
            }
            _ => {
                for choice in self.choices(value) {
                    self.add_sources(choice, out);
                }
            }
        }
    }

    /// The division of an `int` or a duration, unless it is exact or rounds on purpose.
    fn quotient(&self, dividend: &Expr, divisor: &Expr, span: Span) -> Option<Quotient> {
        let is_of_durations = divisor.ty == self.context.names.basic.duration;
        let is_harmless = constant_int(divisor).is_some_and(|divisor| {
            let counts_seconds = is_of_durations
                && constant_int(dividend).is_none()
                && (1..=SECOND_US).contains(&divisor);
            divisor == 1 || counts_seconds || self.is_multiple(dividend, divisor)
        });
        if is_harmless || rounds(dividend, divisor) {
            return None;
        }
        Some(Quotient {
            span,
            is_of_durations,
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
                if let ("lesser" | "larger" | "clamped" | "int_abs", true) =
                    self.context.function_name_of(*function) =>
            {
                let values = arguments.iter().filter_map(|argument| match argument {
                    Argument::Value(value) => Some(value),
                    Argument::Place(_) => None,
                });
                values.collect()
            }
            _ => Vec::new(),
        }
    }
}

/// Whether a sum rounds up, as in `(n - 1) / 12 + 1`.
fn rounds_up(quotient: &Expr, added: &Expr) -> bool {
    let ExprKind::Arithmetic(Arithmetic::Div, dividend, _) = &quotient.kind else {
        return false;
    };
    constant_int(added) == Some(1)
        && matches!(&dividend.kind, ExprKind::Arithmetic(Arithmetic::Sub, _, less) if constant_int(less) == Some(1))
}

/// Whether a division rounds up or to the nearest number, as in `(n + 59) / 60`, `(n + 30) / 60` and `(n + size - 1) / size`.
fn rounds(dividend: &Expr, divisor: &Expr) -> bool {
    match &dividend.kind {
        ExprKind::Arithmetic(Arithmetic::Sub, sum, less) if constant_int(less).is_some() => {
            matches!(&sum.kind, ExprKind::Arithmetic(Arithmetic::Add, _, added) if is_same(added, divisor))
        }
        ExprKind::Arithmetic(Arithmetic::Add, _, added) => {
            let constants = constant_int(added).zip(constant_int(divisor));
            constants.is_some_and(|(added, divisor)| added < divisor && added >= divisor / 2)
        }
        _ => false,
    }
}

fn is_same(one: &Expr, other: &Expr) -> bool {
    Term::of(one).is_some_and(|term| Some(term) == Term::of(other))
}

/// Collects what each `int` variable is computed from.
struct Assignments<'s, 'c> {
    search: &'s Search<'s, 'c>,
    values: BTreeMap<LocalId, Sources>,
}

impl Visitor for Assignments<'_, '_> {
    fn statement(&mut self, statement: &Statement) {
        let (local, value) = match &statement.kind {
            StatementKind::Let { local, value } => (*local, value),
            StatementKind::Assign { place, value } | StatementKind::Update { place, value, .. }
                if let (Root::Local(local), []) = (place.root, &place.path[..]) =>
            {
                (local, value)
            }
            _ => return,
        };
        let sources = self.values.entry(local).or_default();
        self.search.add_sources(value, sources);
        if let StatementKind::Update {
            operator: Arithmetic::Div,
            place,
            ..
        } = &statement.kind
        {
            let old = Expr::local(local, place.ty, place.span);
            let quotient = self.search.quotient(&old, value, statement.span);
            sources.quotients.extend(quotient);
        }
    }
}
