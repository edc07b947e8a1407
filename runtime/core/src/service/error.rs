//! Why a replica must stop, or why it cannot switch to another version.

use pasc_host::guard::Damaged;
use pasc_vm::error::{ErrorCode, RuntimeError};
use pasc_vm::process::Failure;
use pasc_vm::recovery::RecoverError;

/// The texts are for people. The reason for an aborted switch also goes into the log, so all members store the same one.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// Two copies of one of this crate's own values differ.
    #[error("{0}")]
    Damaged(Damaged),
    /// The machine cannot read or change the state.
    #[error("{0}")]
    Machine(Failure),
    /// The machine has trapped in a handler.
    #[error("{0}")]
    Trapped(String),
    /// This member lacks memory for a handler that the others may complete.
    #[error("{}", ErrorCode::OutOfMemory)]
    OutOfMemory,
    #[error("the service has refused one of its own messages, which must have been damaged")]
    ModuleRefused,
    /// A handler of the module has failed, for example because the state has reached its greatest size.
    #[error("{0}")]
    ModuleFailed(Box<RuntimeError>),
    #[error("`{0}` cannot be read")]
    MissingVariable(&'static str),
    #[error("the service's program needs a later release of pasc")]
    UnknownActiveVersion,
    #[error("the new program is damaged, or needs a later release of pasc")]
    UnknownNextVersion,
    #[error("the state already has a version")]
    HasVersion,
    /// The new program cannot take over the state.
    #[error("{}", explain(.0))]
    Upgrade(RecoverError),
    #[error(
        "after the migration, the invariant \"{0}\" would not hold; correct the migration, or change the invariant if the new data is right"
    )]
    InvariantBroken(String),
    #[error("converting the state needs {} MiB of further memory", .bytes.div_ceil(1 << 20))]
    NoMemoryToConvert { bytes: usize },
    #[error(
        "the mailbox of `{owner}` has letters, but would no longer be reliable; acknowledge them first with a token of that name, or accept that with `--force-rollback`"
    )]
    MailboxInUse { owner: String },
    #[error(
        "a message `{message}` to `self` is waiting, but {obstacle}; keep handling it until none is left, or discard them with `--force-rollback`"
    )]
    MessageWaiting { message: String, obstacle: Obstacle },
    #[error("a letter `{message}` is waiting, but {obstacle}")]
    LetterWaiting { message: String, obstacle: Obstacle },
}

/// Why a new version cannot take a message that the old one has sent to itself.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Obstacle {
    /// With the machine's account of how the types differ.
    #[error("{0}")]
    Type(String),
    #[error("the program has no handler for it")]
    NoHandler,
    #[error("its new type cannot hold its values")]
    Values,
}

/// An address is invalid, or the body is too large.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct BadFrame(pub(crate) String);

impl From<Damaged> for Error {
    fn from(damaged: Damaged) -> Error {
        Error::Damaged(damaged)
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Error {
        Error::Machine(failure)
    }
}

impl From<RecoverError> for Error {
    fn from(error: RecoverError) -> Error {
        Error::Upgrade(error)
    }
}

/// Whether a runtime error is this member's own, so that the others may not have it.
pub(crate) fn is_local(error: &RuntimeError) -> bool {
    error.code == ErrorCode::OutOfMemory
}

/// Leaves the operands of a runtime error out, because they can hold stored data.
fn explain(error: &RecoverError) -> String {
    match error {
        RecoverError::Upgrade(problems) => problems.join("; "),
        RecoverError::Failure(Failure::Error(error)) if is_local(error) => {
            "there is too little memory to convert the state".to_owned()
        }
        RecoverError::Failure(Failure::Error(error)) => {
            let step = match error.handler.as_str() {
                "upgrade" => "`on upgrade`",
                _ => "the upgrade",
            };
            let line = error.source_line.lines().next().unwrap_or_default();
            format!(
                "{step} fails at {}: {}, in `{line}`",
                error.place,
                error.cause()
            )
        }
        error => error.to_string(),
    }
}
