//! Why a campaign cannot run.

use crate::framework::numbers::grouped;
use crate::framework::workers::WorkerError;
use std::fmt;

/// Why a campaign cannot run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CampaignError {
    /// There are no inputs.
    NoInputs,
    /// No fault is what was asked for: a sentence.
    NoFaults(String),
    /// The process does not start; a sentence.
    Start(String),
    /// The run without a fault is not right: the number of the input and what happened.
    NotRight(usize, String),
    /// The run without a fault takes more steps than are kept: the number of the input with which it does,
    /// and the bound.
    TooLong(usize, u64),
    /// The file of a campaign that was interrupted is of another one, or cannot be used.
    Resume(String),
}

impl fmt::Display for CampaignError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CampaignError::NoInputs => f.write_str("the trace has no inputs to inject faults into"),
            CampaignError::Start(why) => write!(f, "the process does not start: {why}"),
            CampaignError::NotRight(input, what) => write!(
                f,
                "the reference run, without a fault, fails at input {}: {what}",
                input + 1
            ),
            CampaignError::TooLong(input, most) => write!(
                f,
                "the reference run takes more than {} steps, which is the maximum, at input {}; use a shorter trace \
                 or smaller inputs, or inject random faults with `--samples`",
                grouped(*most),
                input + 1
            ),
            CampaignError::Resume(why) | CampaignError::NoFaults(why) => f.write_str(why),
        }
    }
}

impl std::error::Error for CampaignError {}

impl From<WorkerError> for CampaignError {
    fn from(error: WorkerError) -> CampaignError {
        CampaignError::Start(error.0)
    }
}
