//! The steps of a checked test. Whatever they compute, the machine computes, in handlers called probes.
//!
//! A probe that needs variables of the test handles a hidden message with them. One that gives values sends them in a hidden
//! message. The runner commits nothing of either.

use std::sync::Arc;

use pasc_vm::error::ErrorCode;
use pasc_vm::program::MessageId;

use crate::source::Span;

/// The number of a probe among those of all tests.
#[derive(Clone, Copy, Debug)]
pub struct ProbeId(pub u32);

#[derive(Clone, Debug)]
pub enum Operand<T> {
    Constant(T),
    Computed(ProbeId),
}

#[derive(Clone, Debug)]
pub struct Step {
    pub span: Span,
    pub action: Action,
}

/// A message that a test expects.
#[derive(Clone, Debug)]
pub struct Expected {
    pub message: MessageId,
    /// Sends the process a message with the expected fields, and all others empty. `None` if no field matters.
    pub probe: Option<ProbeId>,
    /// The numbers of the fields that matter.
    pub fields: Vec<usize>,
    pub to: Option<Operand<String>>,
}

#[derive(Clone, Debug)]
pub struct Assertion {
    pub probe: ProbeId,
    pub text: String,
    pub message: Option<ProbeId>,
    /// Gives the text of the first condition that does not hold, and its two sides if it is a comparison.
    pub sides: Option<ProbeId>,
}

#[derive(Clone, Debug)]
pub struct Assignment {
    /// Gives the value of `declared`, if there is one, and then those of `changed`.
    pub probe: ProbeId,
    pub declared: Option<String>,
    pub changed: Vec<String>,
}

#[derive(Clone, Debug)]
pub struct Branch {
    pub span: Span,
    /// Gives the values of `bound` if the conditions hold, and sends nothing otherwise.
    pub probe: ProbeId,
    /// The variables in the patterns of `if let`.
    pub bound: Vec<String>,
    pub steps: Vec<Step>,
}

#[derive(Debug)]
pub struct Setup {
    pub name: String,
    pub parameters: Vec<String>,
    pub steps: Vec<Step>,
    pub result: Option<ProbeId>,
}

#[derive(Clone, Debug)]
pub enum Action {
    Start,
    End,
    /// The message, and its sender.
    Send(ProbeId, Operand<String>),
    /// The variable, if any, gets the message.
    Expect(Expected, Option<String>),
    ExpectUnordered(Vec<Expected>),
    ExpectNothing,
    SkipAll,
    /// Discards the waiting outputs that match.
    Skip(Expected),
    /// Discards the waiting outputs before the first one that matches.
    SkipUntil(Expected),
    /// The step before has failed with this code, and the error contains this text.
    ExpectError(Option<ErrorCode>, String),
    /// In microseconds.
    Advance(Operand<u64>),
    Assert(Assertion),
    Debug(ProbeId),
    /// A `let` that does not depend on the state. The probe drops the value, and the probes that need it compute it again.
    Evaluate(String, ProbeId),
    /// Any other `let` or `var`, an assignment, or the call of a function.
    Assign(Assignment),
    /// A `let` that calls a function which a test cannot call, with the reason.
    Refuse(String),
    /// The branches, and the steps after the last `else`.
    If(Vec<Branch>, Vec<Step>),
    /// The probe gives a list with a record of variables for each turn.
    For(ProbeId, Vec<Step>),
    /// The probe gives the arguments. The variable, if any, gets the result.
    Call(Arc<Setup>, ProbeId, Option<String>),
}
