//! Why the program has not accepted a request, in a form that an application can match on.

use crate::error::Error;
use pasc_host::embedded::{self, Problem};

/// A request that no handler has completed. The state is unchanged.
///
/// `try_call` and `try_send` return it. `call` and `send` turn it into [`Error::Rejected`].
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{text}")]
#[non_exhaustive]
pub struct Rejection {
    /// What kind of rejection it is.
    pub cause: Cause,
    /// The whole story, for a log.
    pub text: String,
}

/// The kinds of [`Rejection`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Cause {
    /// No handler accepts the request: every `when` is false, or the message has no handler.
    Guard,
    /// An `assert` has failed.
    Assert {
        /// The message of that `assert`, or an empty text if it has none.
        message: String,
    },
    /// The handler has met any other runtime error, such as an overflow, a missing key or a limit.
    Bug {
        /// The code of that error, such as `R03`.
        code: String,
    },
    /// The handler would send to a reliable mailbox that is full, or to `self` while too many such messages wait. Try again later.
    Full {
        /// The owner of the mailbox, or `pasc-embed`.
        receiver: String,
    },
    /// The machine has refused the request, for example because it is larger than the limit `message_bytes`.
    Refused,
}

impl Rejection {
    // A `From` would keep the compiler from inferring `Error` in the closures of applications.
    /// The error that `call` returns for it.
    pub fn into_error(self) -> Error {
        Error::Rejected(self.text)
    }

    pub(crate) fn of(Problem { cause, text }: Problem) -> Rejection {
        let cause = match cause {
            embedded::Cause::Unhandled => Cause::Guard,
            embedded::Cause::Assertion(message) => Cause::Assert { message },
            embedded::Cause::Error(code) => Cause::Bug { code },
            embedded::Cause::Full(receiver) => Cause::Full { receiver },
            embedded::Cause::Refused => Cause::Refused,
        };
        Rejection { cause, text }
    }
}

/// How the program has answered a request: with the frame of its reply, with none, or with a rejection.
pub(crate) type Outcome = Result<Option<Vec<u8>>, Rejection>;
