//! What can go wrong, and what each case means for the state.

use std::fmt;

/// Why a start or a call failed. Each variant says whether the call took effect.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Error {
    /// The program, a setting or the directory cannot be used.
    Start(String),
    /// A Rust type or a request does not fit the program. The state is unchanged.
    Mismatch(String),
    /// No handler accepted the request, or its handler failed. The state is unchanged. To tell the [causes](crate::Cause) apart, use
    /// `try_call` or `try_send`.
    Rejected(String),
    /// The call took effect, but the handler sent nothing to the caller.
    NoReply,
    /// The handler took effect, but its message does not fit the type of the replies.
    UnexpectedReply(String),
    /// Corruption was detected, or the handle stopped during the call. The call may or may not have taken effect.
    Interrupted(String),
    /// The handle has stopped for good. The call was not made.
    Stopped(String),
    /// This many events were dropped, because nobody took them in time.
    Lagged(u64),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Start(text) | Error::Mismatch(text) | Error::Rejected(text) => f.write_str(text),
            Error::NoReply => f.write_str("the handler ran, but did not reply"),
            Error::UnexpectedReply(text) => write!(f, "unexpected reply: {text}"),
            Error::Interrupted(text) => write!(f, "the outcome of the call is unknown: {text}"),
            Error::Stopped(text) => write!(f, "the program has stopped: {text}"),
            Error::Lagged(count) => write!(f, "{count} events were dropped"),
        }
    }
}

impl std::error::Error for Error {}

impl Error {
    pub(crate) fn start(cause: impl fmt::Display) -> Error {
        Error::Start(cause.to_string())
    }

    pub(crate) fn damaged() -> Error {
        Error::Interrupted("a message was damaged in memory".to_owned())
    }
}
