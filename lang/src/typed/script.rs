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

/// See [`crate::Expected`].
#[derive(Clone, Debug)]
pub struct Expected {
    pub message: MessageId,
    pub probe: Option<ProbeId>,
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
    /// The message, and its sender.
    Send(ProbeId, Operand<String>),
    /// The variable, if any, gets the message.
    Expect(Expected, Option<String>),
    ExpectUnordered(Vec<Expected>),
    ExpectNothing,
    /// The step before has failed with this code, and the error contains this text.
    ExpectError(Option<ErrorCode>, String),
    /// In microseconds.
    Advance(Operand<u64>),
    Assert(Assertion),
    Debug(ProbeId),
    Let(String, ProbeId),
    /// The probe gives a list with a record of variables for each turn.
    For(ProbeId, Vec<Step>),
    /// The probe gives the arguments. The variable, if any, gets the result.
    Call(Arc<Setup>, ProbeId, Option<String>),
}
