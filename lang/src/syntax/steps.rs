//! Setups, the newer steps of tests, and the message of an `assert`.
//!
//! The released types of the tree cannot grow, so it holds these as tests, `let` steps and calls with names that no program can
//! write. Only this file knows how: the parser calls the functions that build them, and later stages those that read them.

use super::ast::*;
use crate::source::Span;

const SETUP: &str = "setup of tests";
const PARAMETER: &str = "parameter of setup";
const EXPECTED: &str = "expected message";
const ERROR: &str = "expected error";
const LOOP: &str = "loop of steps";
const CALL: &str = "call as step";
const RESULT: &str = "result of setup";
const MESSAGE: &str = "with message";

/// `setup name(parameters) -> result { steps }`
pub struct Setup<'t> {
    pub name: Name,
    pub parameters: Vec<(&'t Name, &'t Type)>,
    pub result: Option<&'t Type>,
    pub steps: &'t [Step],
}

/// A step as it is written.
pub enum Written<'t> {
    Plain(&'t StepKind),
    /// `let name = expect Message { … } to address`
    Bind(&'t Name, &'t Literal, Option<&'t Expr>),
    /// `expect error CODE "text"`; what is left out is empty.
    ExpectError(&'t Name, &'t str),
    For(&'t ForClause, &'t [Step]),
    Call(&'t Expr),
    Return(&'t Expr),
}

fn name(text: &str, span: Span) -> Name {
    let text = text.to_string();
    Name { text, span }
}

fn leaf(kind: ExprKind, span: Span) -> Expr {
    let depth = 1;
    Expr { kind, span, depth }
}

fn wrap(name: Name, parts: Vec<Expr>) -> Expr {
    Expr {
        span: name.span,
        depth: parts.iter().map(|it| it.depth).max().unwrap_or(1),
        kind: ExprKind::Call(name, parts),
    }
}

fn unwrap<'t>(expr: &'t Expr, tag: &str) -> Option<&'t [Expr]> {
    match &expr.kind {
        ExprKind::Call(name, parts) if name.text == tag => Some(parts),
        _ => None,
    }
}

fn tagged(tag: &str, value: Expr) -> StepKind {
    let (name, ty) = (name(tag, value.span), None);
    StepKind::Let(TestLet { name, ty, value })
}

pub(super) fn with_message(condition: Expr, message: Expr) -> Expr {
    wrap(
        name(MESSAGE, condition.span.to(message.span)),
        vec![condition, message],
    )
}

/// The condition and the message of an `assert`. Both may stand in one pair of parentheses.
pub fn assertion(expr: &Expr) -> (&Expr, Option<&Expr>) {
    let parts = match &expr.kind {
        ExprKind::Tuple(parts) => Some(&parts[..]),
        _ => unwrap(expr, MESSAGE),
    };
    match parts {
        Some([condition, message]) => (condition, Some(message)),
        _ => (expr, None),
    }
}

pub(super) fn bind(bound: Name, (message, to): (Literal, Option<Expr>)) -> StepKind {
    let span = message.span;
    let parts = [leaf(ExprKind::Literal(message), span)]
        .into_iter()
        .chain(to);
    StepKind::Let(TestLet {
        name: bound,
        ty: None,
        value: wrap(name(EXPECTED, span), parts.collect()),
    })
}

pub(super) fn expect_error(code: Option<Name>, text: Option<String>, span: Span) -> StepKind {
    let text = leaf(ExprKind::Text(text.unwrap_or_default()), span);
    tagged(ERROR, wrap(code.unwrap_or(name("", span)), vec![text]))
}

pub(super) fn call(call: Expr) -> StepKind {
    tagged(CALL, call)
}

pub(super) fn result(value: Expr) -> StepKind {
    tagged(RESULT, value)
}

/// The head of a loop counts the steps that follow it.
pub(super) fn repeat(clause: ForClause, mut body: Vec<Step>, span: Span) -> Vec<Step> {
    let count = leaf(ExprKind::Int(body.len() as u64), span);
    let kind = tagged(
        LOOP,
        leaf(
            ExprKind::ListComprehension(count.into(), clause.into()),
            span,
        ),
    );
    body.insert(0, Step { kind, span });
    body
}

/// The steps of a test, setup or loop.
pub fn written(mut steps: &[Step]) -> impl Iterator<Item = (Written<'_>, Span)> {
    std::iter::from_fn(move || {
        let Step { kind, span } = steps.split_off_first()?;
        let StepKind::Let(TestLet { name, value, .. }) = kind else {
            return Some((Written::Plain(kind), *span));
        };
        let step = match (name.text.as_str(), &value.kind) {
            (CALL, _) => Written::Call(value),
            (RESULT, _) => Written::Return(value),
            (ERROR, ExprKind::Call(code, parts)) if let ExprKind::Text(text) = &parts[0].kind => {
                Written::ExpectError(code, text)
            }
            (LOOP, ExprKind::ListComprehension(count, clause))
                if let ExprKind::Int(count) = count.kind =>
            {
                Written::For(clause, steps.split_off(..count as usize)?)
            }
            _ if let Some([message, to @ ..]) = unwrap(value, EXPECTED)
                && let ExprKind::Literal(message) = &message.kind =>
            {
                Written::Bind(name, message, to.first())
            }
            _ => Written::Plain(kind),
        };
        Some((step, *span))
    })
}

/// A setup is a test whose first steps declare its name and its parameters.
pub(super) fn setup(
    own: Name,
    parameters: Vec<(Name, Type)>,
    result: Option<Type>,
    steps: Vec<Step>,
) -> ItemKind {
    let declare = |tag, declared: Name, ty| Step {
        span: declared.span,
        kind: StepKind::Let(TestLet {
            value: wrap(name(tag, declared.span), Vec::new()),
            name: declared,
            ty,
        }),
    };
    let parameters = parameters
        .into_iter()
        .map(|(name, ty)| declare(PARAMETER, name, Some(ty)));
    ItemKind::Test(Test {
        title: own.text.clone(),
        with: Vec::new(),
        steps: [declare(SETUP, own, result)]
            .into_iter()
            .chain(parameters)
            .chain(steps)
            .collect(),
    })
}

impl<'t> Setup<'t> {
    /// `None` for a real test.
    pub fn of(test: &'t Test) -> Option<Setup<'t>> {
        let declared = |step: &'t Step, tag| match &step.kind {
            StepKind::Let(it) => unwrap(&it.value, tag).map(|_| (&it.name, it.ty.as_ref())),
            _ => None,
        };
        let (head, rest) = test.steps.split_first()?;
        let (name, result) = declared(head, SETUP)?;
        let parameters = Vec::from_iter(
            rest.iter()
                .map_while(|it| declared(it, PARAMETER).and_then(|(name, ty)| Some((name, ty?)))),
        );
        Some(Setup {
            name: name.clone(),
            steps: &rest[parameters.len()..],
            parameters,
            result,
        })
    }
}
