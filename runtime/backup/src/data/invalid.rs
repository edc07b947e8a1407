//! Why a line of a dump cannot be loaded.

use super::header::{FORMAT, HEADER};

#[derive(Debug, thiserror::Error)]
pub(super) enum Invalid {
    #[error("a dump has one header, in its first line")]
    SecondHeader,
    #[error(
        "{HEADER}: expected a number from 1 to {FORMAT}; a higher one needs a later release of pasc"
    )]
    Format,
    #[error("time: expected microseconds since 1970")]
    Time,
    #[error("migrations: expected a list such as [\"migration 1 cents\"]")]
    Migrations,
    #[error("the header is damaged: `{0}` is missing or invalid")]
    Field(&'static str),
    #[error("expected an object with the name of a `variable` or a `timer`")]
    NoSubject,
    #[error("there are too many variables")]
    TooManyVariables,
    #[error("the program has no `{name}`{hint}")]
    UnknownVariable { name: String, hint: String },
    #[error("`{0}` already has a value")]
    SecondValue(String),
    #[error("a line for `{variable}` needs {keys}, and nothing else")]
    Keys {
        variable: String,
        keys: &'static str,
    },
    #[error("{0}: expected a whole number that is not negative")]
    Number(&'static str),
    /// The reader of JSON or the machine has refused a value, for this reason.
    #[error("{0}")]
    Value(String),
}
