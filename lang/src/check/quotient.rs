//! Warns of a quotient of whole numbers or durations that becomes a `Decimal`, as in `percent / 100 * net`. It has lost its fraction by then.
//!
//! The search follows the `int` back through arithmetic, variables and constants. A declared type says that a whole number is meant.

use std::collections::{BTreeMap, BTreeSet};

use super::checker::Checker;
use super::scope::Scope;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::typed::constant::constant_int;
use crate::typed::term::Term;
use crate::typed::walk::{self, Visitor};
use crate::typed::*;

/// Counting seconds, or smaller units, is how a duration becomes a number.
const SECOND_US: i64 = 1_000_000;

/// A division that drops a fraction.
#[derive(Clone, Copy, Debug)]
pub(super) struct Quotient {
    span: Span,
    is_of_durations: bool,
}

/// What an `int` is computed from.
#[derive(Default, Debug)]
pub(super) struct Sources {
    quotients: Vec<Quotient>,
    locals: Vec<LocalId>,
}

#[derive(Default, Debug)]
pub(super) struct Quotients {
    /// The `int` values of the current body that become a `Decimal`.
    converted: Vec<(Span, Sources)>,
    /// The constants that come from a quotient, by their index.
    constants: BTreeMap<usize, Vec<Quotient>>,
}

impl Checker<'_> {
    /// Notes an `int` that becomes a `Decimal`.
    pub(super) fn note_conversion(&mut self, value: &Expr) {
        if value.ty == self.names.basic.int && !self.names.module(&self.functions.module).is_library
        {
            let sources = self.sources(value);
            self.warn_of_quotients(&sources.quotients, value.span);
            if !sources.locals.is_empty() {
                self.functions
                    .quotients
                    .converted
                    .push((value.span, sources));
            }
        }
    }

    /// Notes the value of a constant without a declared type.
    pub(super) fn note_constant(&mut self, index: usize, value: &Expr) {
        let quotients = self.sources(value).quotients;
        self.functions.quotients.constants.insert(index, quotients);
    }

    /// Follows the variables that a body has converted to the values that it gives them.
    pub(super) fn warn_of_converted_variables(&mut self, body: &Block, scope: &Scope) {
        let converted = std::mem::take(&mut self.functions.quotients.converted);
        if converted.is_empty() {
            return;
        }
        let mut search = Assignments {
            checker: self,
            values: BTreeMap::new(),
        };
        walk::block(&mut search, body);
        let values = search.values;
        for (span, Sources { mut locals, .. }) in converted {
            let mut seen = BTreeSet::new();
            while let Some(local) = locals.pop() {
                let is_followed = |name: Span| !self.has_declared_type(name);
                if seen.insert(local)
                    && scope
                        .locals
                        .get(local.0)
                        .is_some_and(|it| is_followed(it.span))
                    && let Some(sources) = values.get(&local)
                {
                    self.warn_of_quotients(&sources.quotients, span);
                    locals.extend(&sources.locals);
                }
            }
        }
    }

    fn has_declared_type(&self, name: Span) -> bool {
        let rest = self.source.text.get(name.end as usize..);
        rest.is_some_and(|rest| rest.trim_start().starts_with(':'))
    }

    fn warn_of_quotients(&mut self, quotients: &[Quotient], converted: Span) {
        for quotient in quotients {
            let span = quotient.span;
            let is_reported = |it: &Diagnostic| it.span == span && it.code == &codes::LOST_FRACTION;
            if self.names.diagnostics.iter().any(is_reported) {
                continue;
            }
            let exact = if quotient.is_of_durations {
                "count seconds and divide the `Decimal`, as in `(time / 1s).to_decimal() / 3600` for hours"
            } else {
                "convert before you divide, as in `percent.to_decimal() / 100`"
            };
            let message = "this quotient loses its fraction before it becomes a `Decimal`";
            let mut warning = Diagnostic::new(&codes::LOST_FRACTION, span, message).hint(format!(
                "{exact}; if you mean the whole number, declare its type: `let whole: int = …`"
            ));
            if span.start < converted.start || converted.end < span.end {
                warning = warning.label(converted, "it becomes a `Decimal` here");
            }
            self.report(warning);
        }
    }

    fn sources(&self, value: &Expr) -> Sources {
        let mut sources = Sources::default();
        self.add_sources(value, &mut sources);
        sources
    }

    fn add_sources(&self, value: &Expr, out: &mut Sources) {
        if value.ty != self.names.basic.int {
            return;
        }
        match &value.kind {
            ExprKind::Local(local) => out.locals.push(*local),
            ExprKind::Int(_) => {
                let constant = self.constant_named(self.source.slice(value.span));
                let known = constant.and_then(|it| self.functions.quotients.constants.get(&it));
                out.quotients.extend(known.into_iter().flatten());
            }
            ExprKind::Arithmetic(Arithmetic::Div, left, right) => {
                out.quotients.extend(self.quotient(left, right, value.span));
            }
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
            ExprKind::Block(block) => block.value.iter().for_each(|it| self.add_sources(it, out)),
            ExprKind::If { arms, otherwise } => {
                let blocks = arms.iter().map(|arm| &arm.block).chain([otherwise]);
                for value in blocks.filter_map(|block| block.value.as_deref()) {
                    self.add_sources(value, out);
                }
            }
            ExprKind::Call(function, arguments)
                if let ("lesser" | "larger" | "clamped" | "int_abs", true) =
                    self.function_name_of(*function) =>
            {
                for argument in arguments {
                    if let Argument::Value(value) = argument {
                        self.add_sources(value, out);
                    }
                }
            }
            _ => {}
        }
    }

    /// The division of an `int` or a duration, unless it is exact or rounds on purpose.
    fn quotient(&self, dividend: &Expr, divisor: &Expr, span: Span) -> Option<Quotient> {
        let is_of_durations = divisor.ty == self.names.basic.duration;
        let is_harmless = match (constant_int(dividend), constant_int(divisor)) {
            (Some(dividend), Some(divisor)) => {
                dividend.checked_rem(divisor).is_none_or(|rest| rest == 0)
            }
            (None, Some(divisor)) if is_of_durations => (1..=SECOND_US).contains(&divisor),
            (_, divisor) => divisor == Some(1),
        };
        if is_harmless || rounds(dividend, divisor) {
            return None;
        }
        Some(Quotient {
            span,
            is_of_durations,
        })
    }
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
struct Assignments<'c, 'a> {
    checker: &'c Checker<'a>,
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
        self.checker.add_sources(value, sources);
        if let StatementKind::Update {
            operator: Arithmetic::Div,
            place,
            ..
        } = &statement.kind
        {
            let old = Expr::local(local, place.ty, place.span);
            let quotient = self.checker.quotient(&old, value, statement.span);
            sources.quotients.extend(quotient);
        }
    }
}
