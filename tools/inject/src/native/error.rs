//! Why a campaign on the processor cannot run.

use crate::framework::workers::WorkerError;
use std::io::ErrorKind;

/// Why a campaign cannot run.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum NativeError {
    /// Not on this system.
    #[error("`--level native` works only on Linux on x86-64; `--level machine` works everywhere")]
    Unsupported,
    /// There are no inputs.
    #[error("the trace has no inputs to inject faults into")]
    NoInputs,
    /// There are more inputs than a campaign takes.
    #[error("the trace has {0} inputs; `--level native` takes at most 4096")]
    TooManyInputs(usize),
    /// What was asked for is no fault of this workload; a sentence.
    #[error("{0}")]
    NoFault(String),
    /// The executable cannot be started.
    #[error("{0}: cannot be started: {1}")]
    Executable(String, ErrorKind),
    /// The system does not let this process trace another one; why.
    #[error("this system does not allow ptrace ({0}); in a container, add `--cap-add=SYS_PTRACE`")]
    Forbidden(String),
    /// The system does not keep the memory of a process at the same addresses.
    #[error(
        "this system does not let a process switch off address space randomization; in a \
         container, add `--security-opt seccomp=unconfined`"
    )]
    Unsettled,
    /// The executable does not say where its functions are.
    #[error("{0}: has no symbol table; use a binary that is not stripped")]
    Stripped(String),
    /// The process does not start; a sentence.
    #[error("the process does not start: {0}")]
    Start(String),
    /// The run without a fault is not right; what happened.
    #[error("the reference run, without a fault, fails: {0}")]
    NotRight(String),
    /// Two runs without a fault differ; where.
    #[error("two runs without a fault differ: {0}")]
    NotTheSame(String),
    /// A call of the system failed: what it was for, and why.
    #[error("the system could not {0}: {1}")]
    System(&'static str, String),
    /// The file of a campaign that was interrupted is of another one, or cannot be used.
    #[error("{0}")]
    Resume(String),
    /// The process did not do what it must; a part of a sentence.
    #[error("the process under test failed unexpectedly: {0}")]
    Lost(String),
}

impl NativeError {
    /// Converts the error of a system call. `what` completes "the system could not".
    pub fn system<E: ToString>(what: &'static str) -> impl Fn(E) -> NativeError {
        move |error| NativeError::System(what, error.to_string())
    }
}

impl From<WorkerError> for NativeError {
    fn from(error: WorkerError) -> NativeError {
        NativeError::System("run a thread", error.0)
    }
}
