//! Why a campaign on the processor cannot run.

use crate::framework::workers::WorkerError;
use std::fmt;
use std::io::ErrorKind;

/// Why a campaign cannot run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NativeError {
    /// Not on this system.
    Unsupported,
    /// There are no inputs.
    NoInputs,
    /// There are more inputs than a campaign takes.
    TooManyInputs(usize),
    /// What was asked for is no fault of this workload; a sentence.
    NoFault(String),
    /// The executable cannot be started.
    Executable(String, ErrorKind),
    /// The system does not let this process trace another one; why.
    Forbidden(String),
    /// The system does not keep the memory of a process at the same addresses.
    Unsettled,
    /// The executable does not say where its functions are.
    Stripped(String),
    /// The process does not start; a sentence.
    Start(String),
    /// The run without a fault is not right; what happened.
    NotRight(String),
    /// Two runs without a fault differ; where.
    NotTheSame(String),
    /// A call of the system failed: what it was for, and why.
    System(&'static str, String),
    /// The file of a campaign that was interrupted is of another one, or cannot be used.
    Resume(String),
    /// The process did not do what it must; a part of a sentence.
    Lost(String),
}

impl fmt::Display for NativeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NativeError::Unsupported => f.write_str(
                "`--level native` works only on Linux on x86-64; `--level machine` works everywhere",
            ),
            NativeError::NoInputs => f.write_str("the trace has no inputs to inject faults into"),
            NativeError::TooManyInputs(inputs) => write!(
                f,
                "the trace has {inputs} inputs; `--level native` takes at most 4096"
            ),
            NativeError::NoFault(why) | NativeError::Resume(why) => f.write_str(why),
            NativeError::Executable(name, why) => write!(f, "{name}: cannot be started: {why}"),
            NativeError::Forbidden(why) => write!(
                f,
                "this system does not allow ptrace ({why}); in a container, add `--cap-add=SYS_PTRACE`"
            ),
            NativeError::Unsettled => f.write_str(
                "this system does not let a process switch off address space randomization; in a \
                 container, add `--security-opt seccomp=unconfined`",
            ),
            NativeError::Stripped(name) => write!(
                f,
                "{name}: has no symbol table; use a binary that is not stripped"
            ),
            NativeError::Start(why) => write!(f, "the process does not start: {why}"),
            NativeError::NotRight(what) => write!(f, "the reference run, without a fault, fails: {what}"),
            NativeError::NotTheSame(what) => {
                write!(f, "two runs without a fault differ: {what}")
            }
            NativeError::System(what, why) => write!(f, "the system could not {what}: {why}"),
            NativeError::Lost(what) => write!(f, "the process under test failed unexpectedly: {what}"),
        }
    }
}

impl std::error::Error for NativeError {}

impl From<WorkerError> for NativeError {
    fn from(error: WorkerError) -> NativeError {
        NativeError::System("run a thread", error.0)
    }
}
