//! Tests, setups and their steps.

use super::*;

/// A test.
#[derive(Clone, Debug)]
pub struct Test {
    /// What it shows.
    pub title: String,
    /// `from migration number`: the place of the two keywords, and the number.
    pub from_migration: Option<(Span, Expr)>,
    /// Values of parameters, and of variables before that migration.
    pub with: Vec<(Name, Expr)>,
    /// What happens, in order.
    pub steps: Vec<Step>,
}

/// Steps that tests share.
#[derive(Clone, Debug)]
pub struct Setup {
    /// Its name.
    pub name: Name,
    /// Parameters in order.
    pub parameters: Vec<(Name, Type)>,
    /// The type of its value, if it has one.
    pub result: Option<Type>,
    /// What happens, in order.
    pub steps: Vec<Step>,
}

/// A step of a test or setup.
#[derive(Clone, Debug)]
pub struct Step {
    /// What it does.
    pub kind: StepKind,
    /// All of it.
    pub span: Span,
}

/// `if conditions { steps }`, also after `else`.
#[derive(Clone, Debug)]
pub struct Branch {
    /// The place of `if` and the conditions.
    pub head: Span,
    /// The conditions, joined by `and`.
    pub conditions: Vec<Condition>,
    /// What happens if they all hold.
    pub steps: Vec<Step>,
}

/// `let name: type = value` in a test.
#[derive(Clone, Debug)]
pub struct TestLet {
    /// It is written with `var`.
    pub changeable: bool,
    /// The name.
    pub name: Name,
    /// The type of the value, if written.
    pub ty: Option<Type>,
    /// The value.
    pub value: Expr,
}

/// What a step of a test does.
#[derive(Clone, Debug)]
pub enum StepKind {
    /// `start`
    Start,
    /// `end`
    End,
    /// `send Message { … } from address`
    Send {
        /// The message.
        message: Literal,
        /// Who sends it.
        from: Expr,
    },
    /// `expect Message { some fields } to address`
    Expect {
        /// The message with the fields that matter.
        message: Literal,
        /// Whom it goes to.
        to: Option<Expr>,
    },
    /// `expect unordered { Message { … } to address … }`
    ExpectUnordered(Vec<(Literal, Option<Expr>)>),
    /// `expect nothing`
    ExpectNothing,
    /// `skip all`
    SkipAll,
    /// `skip Message { some fields } to address`
    Skip(Literal, Option<Expr>),
    /// `skip until Message { some fields } to address`
    SkipUntil(Literal, Option<Expr>),
    /// `let name: type = value`, or the same with `var`
    Let(TestLet),
    /// `place = value`, or the same with an operator such as `+=`
    Assign(Statement),
    /// `advance duration`
    Advance(Expr),
    /// `assert condition, message`
    Assert(Assertion),
    /// `let name = expect Message { some fields } to address`
    Bind {
        /// It is written with `var`.
        changeable: bool,
        /// The variable that gets the message.
        name: Name,
        /// The message with the fields that matter.
        message: Literal,
        /// Whom it goes to.
        to: Option<Expr>,
    },
    /// `expect error CODE "text"`
    ExpectError {
        /// The place of the two keywords.
        head: Span,
        /// The code of the error.
        code: Option<Name>,
        /// A part of its text; empty if none is written.
        text: String,
    },
    /// `for first, second in source { steps }`. The span of the step ends before the brace.
    For(Box<ForClause>, Vec<Step>),
    /// The branches of an `if`, and the steps after its last `else`. The span of the step ends before the first brace.
    If(Vec<Branch>, Vec<Step>),
    /// `debug(…)`, or the call of a setup, function or method
    Call(Expr),
    /// `return value`
    Return(Expr),
    /// Something that could not be parsed.
    Error,
}
