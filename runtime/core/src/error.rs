//! Why a node does not start, or stops before it is asked to.

use pasc_host::compact::Lost;
use pasc_host::guard::Damaged;
use pasc_host::log::{MARK, Unusable};
use pasc_host::salvage::is_damage;
use std::error::Error;
use std::path::PathBuf;
use std::{fmt, io};

/// What to do when memory runs out.
pub const MEMORY_ADVICE: &str = "raise the limit on the node's memory, add memory, or store less";

/// Why a node does not start, or cannot go on.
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

impl fmt::Display for Failed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failed::Setup(text) => f.write_str(text),
            Failed::Network(what, error) => write!(f, "{what}: {error}"),
            Failed::Disk(error) if error.kind() == io::ErrorKind::OutOfMemory => error.fmt(f),
            Failed::Disk(error) if error.get_ref().is_some_and(|it| it.is::<Damaged>()) => error.fmt(f),
            Failed::Disk(error) if lacks_descriptors(error) => write!(
                f,
                "a file cannot be opened: {error}. Everything that was acknowledged is on disk; raise `ulimit -n`"
            ),
            Failed::Disk(error) if error.kind() == io::ErrorKind::NotFound => f.write_str(
                "the data directory was deleted or moved while the node was running. Put it back if you can. Otherwise, a member \
                 can start with an empty directory if the others are ready and have copies of all its data; a single node needs a backup",
            ),
            Failed::Lost(directory, Lost::Files(Unusable::Missing(name))) if name == MARK => write!(
                f,
                "{}: `{MARK}` is missing. Nothing was changed. If you are sure that no other file is missing, create an empty one",
                directory.display()
            ),
            Failed::Disk(error) => write!(
                f,
                "the log cannot be written: {error}. Everything that was acknowledged is on disk; fix the cause and start the node again"
            ),
            Failed::Lost(directory, lost @ Lost::Files(Unusable::Io(_, error))) if is_unreadable(error) => write!(
                f,
                "{}: {lost}. Nothing was discarded. Check the disk, and start the node again. If the error lasts, a member of a cluster \
                 heals once the others are ready; a single node needs a backup, or `pasc restore --salvage`",
                directory.display()
            ),
            Failed::Lost(directory, lost) if is_damage(lost) => write!(
                f,
                "{}: {lost}. Nothing was changed. Check the disk. Then put back what is missing, restore a backup, \
                 or keep everything before the damage with `pasc restore --salvage`",
                directory.display()
            ),
            Failed::Lost(directory, Lost::Files(Unusable::Io(_, error))) if is_full(error) => write!(
                f,
                "{}: the disk is full, and the node's reserve is used up: {error}. Free some space or enlarge the disk, and start the node again. \
                 If the other members are ready and have copies of all its data, an empty directory will also do",
                directory.display()
            ),
            Failed::Lost(directory, lost) => write!(f, "{}: {lost}", directory.display()),
        }
    }
}

impl Failed {
    /// Whether memory was damaged, so that only a restart helps.
    pub fn is_corruption(&self) -> bool {
        match self {
            Failed::Disk(error) => error.kind() == io::ErrorKind::InvalidData,
            Failed::Lost(_, Lost::Files(unusable)) => match unusable {
                Unusable::Io(_, error) => error.kind() == io::ErrorKind::InvalidData,
                _ => matches!(unusable, Unusable::Memory(_)),
            },
            _ => false,
        }
    }

    /// Whether the system has refused memory or a thread.
    pub fn is_out_of_memory(&self) -> bool {
        matches!(self, Failed::Disk(error) if error.kind() == io::ErrorKind::OutOfMemory)
    }
}

impl Error for Failed {}

pub fn is_full(error: &io::Error) -> bool {
    use io::ErrorKind::{QuotaExceeded, StorageFull};
    matches!(error.kind(), StorageFull | QuotaExceeded)
}

/// Whether the disk has failed to deliver or store something. It may succeed later.
pub(crate) fn is_unreadable(error: &io::Error) -> bool {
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
