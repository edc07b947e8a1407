//! What can go wrong, and what each case means for the state.

use std::fmt;

/// Why a start or a call failed. Each variant says whether the call took effect.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The program, a setting or the directory cannot be used.
    #[error("{0}")]
    Start(String),
    /// A Rust type or a request does not fit the program. The state is unchanged.
    #[error("{0}")]
    Mismatch(String),
    /// No handler accepted the request, or its handler failed. The state is unchanged. To tell the [causes](crate::Cause) apart, use
    /// `try_call` or `try_send`.
    #[error("{0}")]
    Rejected(String),
    /// The call took effect, but the handler sent nothing to the caller.
    #[error("the handler ran, but did not reply")]
    NoReply,
    /// The handler took effect, but its message does not fit the type of the replies.
    #[error("unexpected reply: {0}")]
    UnexpectedReply(String),
    /// Corruption was detected, or the handle stopped during the call. The call may or may not have taken effect.
    #[error("the outcome of the call is unknown: {0}")]
    Interrupted(String),
    /// The handle has stopped for good. The call was not made.
    #[error("the program has stopped: {0}")]
    Stopped(String),
    /// The handler of a timer or of a message to `self` has failed, and changed nothing. Further failures before you take this one are
    /// only logged.
    #[error("a handler failed in the background: {0}")]
    Background(String),
    /// This many events were dropped, because nobody took them in time.
    #[error("{0} events were dropped")]
    Lagged(u64),
}

impl Error {
    pub(crate) fn start(cause: impl fmt::Display) -> Error {
        Error::Start(cause.to_string())
    }

    pub(crate) fn damaged() -> Error {
        Error::Interrupted("a message was damaged in memory".to_owned())
    }
}
