//! Why a campaign cannot run.

use crate::framework::numbers::grouped;
use crate::framework::workers::WorkerError;

/// Why a campaign cannot run.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CampaignError {
    /// There are no inputs.
    #[error("the trace has no inputs to inject faults into")]
    NoInputs,
    /// No fault is what was asked for: a sentence.
    #[error("{0}")]
    NoFaults(String),
    /// The process does not start; a sentence.
    #[error("the process does not start: {0}")]
    Start(String),
    /// The run without a fault is not right: the number of the input and what happened.
    #[error("the reference run, without a fault, fails at input {input}: {1}", input = .0 + 1)]
    NotRight(usize, String),
    /// The run without a fault takes more steps than are kept: the number of the input with which it does,
    /// and the bound.
    #[error(
        "the reference run takes more than {most} steps, which is the maximum, at input {input}; use a shorter trace \
         or smaller inputs, or inject random faults with `--samples`",
        most = grouped(*.1),
        input = .0 + 1
    )]
    TooLong(usize, u64),
    /// The file of a campaign that was interrupted is of another one, or cannot be used.
    #[error("{0}")]
    Resume(String),
}

impl From<WorkerError> for CampaignError {
    fn from(error: WorkerError) -> CampaignError {
        CampaignError::Start(error.0)
    }
}
