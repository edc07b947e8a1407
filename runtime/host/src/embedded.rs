//! What an application and the node inside it both know: the addresses of the processes, and why a call can be rejected.

use crate::machine::End;
use pasc_vm::error::ErrorCode;
use serde::{Deserialize, Serialize};

/// The program's `self`. It names the stored state, so it does not depend on the name of the source file.
pub const PROGRAM_ADDRESS: &str = "pasc-embed";
/// The process that keeps the program's messages to `self` and its reliable letters.
pub const MAIL_ADDRESS: &str = "pasc-embed-mail";

/// Why a request was rejected.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Cause {
    Unhandled,
    Refused,
    /// With the message of the `assert`.
    Assertion(String),
    /// With the code of any other runtime error.
    Error(String),
    /// With the receiver.
    Full(String),
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Problem {
    pub cause: Cause,
    /// For people.
    pub text: String,
}

impl Problem {
    /// `None` if the input was not rejected.
    pub fn of(end: &End) -> Option<Problem> {
        let cause = match end {
            End::Done | End::Stopped(_) => return None,
            End::Unhandled => Cause::Unhandled,
            End::Refused(_) => Cause::Refused,
            End::Failed(error) if error.code == ErrorCode::Assertion => {
                Cause::Assertion(error.values.concat())
            }
            End::Failed(error) => Cause::Error(error.code.code()),
        };
        let text = end.problem()?;
        Some(Problem { cause, text })
    }

    pub fn full(receiver: &str) -> Problem {
        let (receiver, text) = if receiver == MAIL_ADDRESS {
            (
                PROGRAM_ADDRESS,
                "too many messages to `self` are waiting".to_owned(),
            )
        } else {
            (
                receiver,
                format!("the mailbox of `{receiver}` is full; take its letters with `next_event`"),
            )
        };
        let cause = Cause::Full(receiver.to_owned());
        Problem { cause, text }
    }

    pub fn to_bytes(&self) -> Option<Vec<u8>> {
        postcard::to_vec(self).ok()
    }

    pub fn from_bytes(bytes: &[u8]) -> Option<Problem> {
        postcard::from_bytes(bytes).ok()
    }
}
