//! Reports a `/` on whole numbers or durations whose result is then multiplied, or becomes a `Decimal` or a `float`, as in
//! `worked / 1h * rate`. It has lost its fraction by then. `div` says that this is meant.
//!
//! The search follows the `int` back through sums, variables, fields, collections and calls. It ignores the order of statements.

mod tracer;

use std::collections::{BTreeMap, BTreeSet};

use pasc_vm::types::TypeId;

use super::Context;
use crate::diagnostics::{Diagnostic, codes};
use crate::source::Span;
use crate::typed::annotated::Target;
use crate::typed::*;
use tracer::Tracer;

/// Where a value can come from. A collection, tuple or option counts as one with its parts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    Quotient(Quotient),
    /// A variable of the body with this index.
    Local(usize, LocalId),
    State(StateId),
    Constant(usize),
    Field(TypeId, usize),
    /// These two have the index of a declared function.
    Parameter(usize, usize),
    Result(usize),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Quotient {
    span: Span,
    /// Whether it is written `/=`, which has no form with `div`.
    is_update: bool,
    is_of_durations: bool,
    /// Whether it divides a product, as in `cents * 3 / 100`. That is the last step of a calculation, so the search ends where it is stored or returned.
    is_scaled: bool,
}

/// An `int` whose fraction would matter.
struct Use {
    span: Span,
    target: Target,
    origins: Vec<Origin>,
}

pub(super) fn check(context: &mut Context<'_>) {
    let mut inputs = BTreeMap::new();
    let mut uses = Vec::new();
    for (index, body) in context
        .program
        .bodies
        .iter()
        .enumerate()
        .filter(|(_, body)| !body.is_library)
    {
        context.enter(body);
        let mut tracer = Tracer {
            context,
            body: index,
            function: None,
            divisors: BTreeSet::new(),
            whole_days: BTreeSet::new(),
            inputs: &mut inputs,
        };
        for error in tracer.trace(body, &mut uses) {
            context.report(error);
        }
    }
    let mut seen = BTreeSet::new();
    for Use {
        span,
        target,
        origins,
    } in uses
    {
        let mut open = Vec::from_iter(origins.into_iter().map(|origin| (origin, false)));
        while let Some((origin, is_far)) = open.pop() {
            match origin {
                _ if !seen.insert((origin, is_far)) => {}
                Origin::Quotient(quotient) if is_far && quotient.is_scaled => {}
                Origin::Quotient(quotient) => context.report(error(quotient, span, target)),
                _ => {
                    let is_far =
                        is_far || !matches!(origin, Origin::Local(..) | Origin::Constant(_));
                    open.extend(
                        inputs
                            .get(&origin)
                            .into_iter()
                            .flatten()
                            .map(|it| (*it, is_far)),
                    );
                }
            }
        }
    }
}

fn error(quotient: Quotient, used: Span, target: Target) -> Diagnostic {
    let (change, of_ints) = match target {
        Target::Product => (
            "is multiplied",
            "multiply first, as in `net * percent / 100`",
        ),
        Target::Float => (
            "becomes a `float`",
            "convert first, as in `done.to_float() / total.to_float()`",
        ),
        Target::Decimal => (
            "becomes a `Decimal`",
            "convert first, as in `percent.to_decimal() / 100`",
        ),
        Target::Places => (
            "is printed with places",
            "convert first, as in `done.to_decimal() / total`",
        ),
    };
    let exact = match target {
        Target::Product if quotient.is_scaled => {
            "divide only once, after all multiplications, or use a `Decimal`"
        }
        _ if !quotient.is_of_durations => of_ints,
        Target::Float => {
            "count seconds and divide last, as in `(worked div 1s).to_float() / 3600` for hours"
        }
        _ => "count seconds and divide last, as in `rate * (worked div 1s) / 3600` for hours",
    };
    let message = format!("this quotient loses its fraction before it {change}");
    let mut error = Diagnostic::new(&codes::LOST_FRACTION, quotient.span, message).hint(format!(
        "{exact}; to drop the fraction, write `div` instead of `/`"
    ));
    if !used.contains(quotient.span) {
        error = error.label(used, format!("it {change} here"));
    }
    if quotient.is_update {
        error
    } else {
        error.with_own_form()
    }
}
