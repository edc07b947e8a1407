//! Why the processes of a stopped node cannot be loaded, run or saved.

use pasc_host::compact::Lost;
use pasc_host::log::Unusable;
use pasc_vm::error::{Refusal, RuntimeError};
use pasc_vm::process::StartError;
use pasc_vm::recovery::RecoverError;
use std::io;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The saved files are damaged, or do not fit the program.
    #[error(transparent)]
    Files(#[from] Lost),
    #[error("`{0}`: {1}")]
    Process(String, ProcessError),
    #[error("`on start` of `{0}` fails, so nothing was founded: {1}")]
    OnStart(String, Box<RuntimeError>),
    /// Not even a salvage can use the files. The text names the damaged snapshot.
    #[error("{0}. The log is of no use without it, so nothing can be salvaged")]
    NothingLeft(String),
    #[error("it lacks the identity of the cluster `{0}`")]
    NoIdentity(String),
    #[error("it already holds the state of a node")]
    HasState,
    #[error("the new state was damaged in memory")]
    Differs,
    /// The new directory cannot be written.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The directory may have its old state or the new one.
    #[error(transparent)]
    Commit(io::Error),
    /// The given program of this service cannot take over its state.
    #[error("the program of `{0}` cannot take over its state: {1}")]
    Conversion(String, crate::service::Error),
}

#[derive(Debug, thiserror::Error)]
pub enum ProcessError {
    #[error("there is no such process")]
    Unknown,
    #[error("{0}")]
    Start(StartError),
    #[error("{0}")]
    Recover(RecoverError),
    #[error("{0}")]
    Service(crate::service::Error),
    #[error("{0}")]
    Refused(Refusal),
    #[error("{0}")]
    Failed(Box<RuntimeError>),
    #[error("{0}")]
    Trapped(String),
}

impl ProcessError {
    pub(super) fn of(self, address: &str) -> Error {
        Error::Process(address.to_owned(), self)
    }
}

impl From<Unusable> for Error {
    fn from(unusable: Unusable) -> Error {
        Error::Files(unusable.into())
    }
}

impl From<Error> for io::Error {
    fn from(error: Error) -> io::Error {
        match error {
            Error::Io(error) | Error::Commit(error) => error,
            error => io::Error::other(error),
        }
    }
}
