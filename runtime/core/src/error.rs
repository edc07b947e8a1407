//! Why a node does not start, or stops before it is asked to.

use pasc_host::compact::Lost;
use pasc_host::guard::Damaged;
use pasc_host::log::Unusable;
use std::io;
use std::path::PathBuf;

/// What to do when memory runs out.
pub const MEMORY_ADVICE: &str = "raise the limit on the node's memory, add memory, or store less";

/// Separate from `pasc_node::Failed`, which is released and cannot gain variants.
#[derive(Debug)]
pub enum Failed {
    /// The settings are wrong; a sentence.
    Setup(String),
    /// The driver's sockets have failed.
    Network(String, io::Error),
    /// The log cannot be written. What was acknowledged is safe.
    Disk(io::Error),
    /// Files from an earlier run cannot be used.
    Lost(PathBuf, Lost),
}

pub fn is_full(error: &io::Error) -> bool {
    use io::ErrorKind::{QuotaExceeded, StorageFull};
    matches!(error.kind(), StorageFull | QuotaExceeded)
}

/// Whether the disk has failed to deliver or store something. It may succeed later.
pub fn is_unreadable(error: &io::Error) -> bool {
    error.raw_os_error() == Some(libc::EIO)
}

/// Keeps the kind of the error, which tells its cause.
pub(crate) fn into_io(lost: impl Into<Lost>) -> io::Error {
    let lost = lost.into();
    match &lost {
        Lost::Files(Unusable::Io(_, error)) => io::Error::new(error.kind(), lost),
        Lost::Files(Unusable::Memory(_)) => io::Error::new(io::ErrorKind::InvalidData, lost),
        _ => io::Error::other(lost),
    }
}

/// Whether the process or the system may open no more files. An error that was given a context has lost its number.
pub fn lacks_descriptors(error: &io::Error) -> bool {
    let text = error.to_string();
    let has = |number| text.contains(&io::Error::from_raw_os_error(number).to_string());
    has(libc::EMFILE) || has(libc::ENFILE)
}

/// Why the loop ends early.
pub enum Halt {
    Corrupted(String),
    Failed(Failed),
}

impl From<Failed> for Halt {
    fn from(failed: Failed) -> Halt {
        Halt::Failed(failed)
    }
}

impl From<Damaged> for Halt {
    fn from(damaged: Damaged) -> Halt {
        Halt::Corrupted(damaged.to_string())
    }
}
