//! Why a node does not start, or stops before it is asked to.

use pasc_host::compact::Lost;
use pasc_host::guard::Damaged;
use pasc_host::log::Unusable;
use std::error::Error;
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

/// Whether files were read without an error of the system, but seemed wrong. A bit may then have flipped in the reader's buffer.
pub(crate) fn is_wrong_content(problem: &Unusable) -> bool {
    !matches!(problem, Unusable::Io(_, error) if is_from_system(error))
}

/// Whether the system has refused something, and not merely delivered wrong bytes.
pub(crate) fn is_from_system(error: &io::Error) -> bool {
    let is_lack = is_full(error) || error.kind() == io::ErrorKind::OutOfMemory;
    is_lack || causes(error).any(|it| it.raw_os_error().is_some())
}

/// An error and the I/O errors that it wraps.
fn causes(error: &io::Error) -> impl Iterator<Item = &io::Error> {
    let first: &(dyn Error + 'static) = error;
    let all = std::iter::successors(Some(first), |error| {
        match error.downcast_ref::<io::Error>() {
            // `source` would skip the wrapped error itself.
            Some(io) => io.get_ref().map(|it| it as _),
            None => (*error).source(),
        }
    });
    all.filter_map(|it| it.downcast_ref())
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

/// Whether the process or the system may open no more files. It also looks at the errors that this one wraps.
pub fn lacks_descriptors(error: &io::Error) -> bool {
    causes(error).any(|it| matches!(it.raw_os_error(), Some(libc::EMFILE | libc::ENFILE)))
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

/// A service's error in a running node means that its state or the node's memory is damaged.
impl From<crate::service::Error> for Halt {
    fn from(error: crate::service::Error) -> Halt {
        Halt::Corrupted(error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lack_of_descriptors_is_recognised_by_its_number_and_not_by_its_text() {
        let lack = || io::Error::from_raw_os_error(libc::EMFILE);
        let in_file = || Unusable::Io("log-1".to_owned(), lack());
        for error in [
            lack(),
            io::Error::other(lack()),
            io::Error::other(in_file()),
            into_io(in_file()),
        ] {
            assert!(lacks_descriptors(&error), "{error}");
        }
        assert!(!lacks_descriptors(&io::Error::other(lack().to_string())));
    }
}
