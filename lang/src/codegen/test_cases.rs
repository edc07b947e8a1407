//! The tests of a source file, compiled: what a runner of tests goes by.
//!
//! Whatever a test computes is computed by the machine itself, in handlers of kind
//! `Probe` that stand after the program's own.

use pasc_vm::program::{HandlerId, MessageId};
use pasc_vm::{Program, Value};

use crate::diagnostics::Diagnostic;
use crate::source::Span;

/// A program together with its tests.
#[derive(Debug)]
pub struct CompiledTests {
    /// The program, with a probe handler for each thing that a test computes.
    pub program: Program,
    /// The tests in the order of the source.
    pub tests: Vec<TestCase>,
    /// What is of no use in the program.
    pub warnings: Vec<Diagnostic>,
}

/// One test.
#[derive(Debug)]
pub struct TestCase {
    /// What it shows.
    pub name: String,
    /// Its place in the source.
    pub span: Span,
    /// The line on which it begins.
    pub line: u32,
    /// Values of parameters that differ from their defaults.
    pub params: Vec<(String, Value)>,
    /// The process's own address, if the test gives it one.
    pub own: Option<String>,
    /// What happens, in order. A step that [`StepKind`] cannot express, such as a loop, is an assertion that fails.
    /// A `let` that does not read the state is an assertion that holds if the value can be computed.
    pub steps: Vec<Step>,
}

/// One step of a test.
#[derive(Debug)]
pub struct Step {
    /// Its place in the source.
    pub span: Span,
    /// The line on which it begins.
    pub line: u32,
    /// What it does.
    pub kind: StepKind,
}

/// A message that a test expects.
#[derive(Debug)]
pub struct Expected {
    /// Its type.
    pub message: MessageId,
    /// The handler that sends, to the process itself, a message with the expected
    /// fields and all others empty; there is none if no field matters.
    pub probe: Option<HandlerId>,
    /// The numbers of the fields that matter.
    pub fields: Vec<usize>,
    /// The receiver, if that matters.
    pub to: Option<String>,
}

/// What a step of a test does.
#[derive(Debug)]
pub enum StepKind {
    /// The process starts.
    Start,
    /// A message arrives.
    Send {
        /// The handler that sends this message to the process itself.
        probe: HandlerId,
        /// Whom it seems to come from.
        from: String,
    },
    /// The next output is this message.
    Expect(Expected),
    /// The next outputs are these messages, in any order.
    ExpectUnordered(Vec<Expected>),
    /// There are no outputs left.
    ExpectNothing,
    /// Time passes, and timers that become due fire.
    Advance {
        /// How long, in microseconds.
        micros: u64,
    },
    /// A condition holds.
    Assert {
        /// The handler that results in the condition.
        probe: HandlerId,
        /// The condition as it is written.
        text: String,
    },
}
