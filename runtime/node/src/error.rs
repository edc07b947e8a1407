//! Why a node does not start, or stops before it is asked to.

use nix::libc::{EBADF, EINVAL, ENOTSOCK};
use pasc_core::error::{self, is_full, is_unreadable, lacks_descriptors};
use pasc_core::storage::aside;
use pasc_host::compact::Lost;
use pasc_host::guard::Damaged;
use pasc_host::log::{MARK, Unusable};
use pasc_host::salvage::is_damage;
use std::path::PathBuf;
use std::{fmt, io};

/// Why a node does not start, or cannot go on.
#[derive(Debug)]
pub enum Failed {
    /// Its setup asks for what cannot be; a sentence.
    Setup(String),
    /// A port cannot be opened, or the network failed.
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
                 If the other members are ready and have copies of all its data, an empty directory will also do{}",
                directory.display(),
                aside::describe(&aside::list(&crate::directory::files(directory)))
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

impl std::error::Error for Failed {}

impl Failed {
    pub(crate) fn of(failed: error::Failed) -> Failed {
        match failed {
            error::Failed::Setup(text) => Failed::Setup(text),
            error::Failed::Network(what, error) => Failed::Network(what, error),
            error::Failed::Disk(error) => Failed::Disk(error),
            error::Failed::Lost(directory, lost) => Failed::Lost(directory, lost),
        }
    }
}

/// Whether accepting a connection failed because a descriptor was closed by mistake, and perhaps reused. Trying again never helps.
pub fn is_descriptor_lost(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(EBADF | EINVAL | ENOTSOCK))
}
