//! The calls of a file system, with the guarantees of POSIX and no more. Any of them can fail. A write survives a power cut
//! only once its file is synced, and a name only once its directory is.

pub mod links;
#[cfg(unix)]
mod real;
#[cfg(unix)]
mod rights;

#[cfg(unix)]
pub use real::Real;

use std::io::{self, Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Access {
    /// Also opens a directory, to sync or lock it.
    Read,
    Write,
    /// Writes a new file that only its owner can read. Fails if the name exists.
    Create,
    /// Reads and writes a file that is no link. If there is none, it is created, and only its owner can read it.
    Draft,
}

/// Who may use a file.
#[derive(Clone, Copy)]
pub enum Rights<'a> {
    /// Only its owner.
    Private,
    /// Exactly those who may use this other file.
    Like(&'a Path),
    /// The same, unless that would let everybody in.
    PrivateLike(&'a Path),
    /// Those who may use any new file, if they can read all these files and enter all these folders.
    Within(&'a [PathBuf]),
}

#[derive(Clone, Copy, Debug)]
pub struct Metadata {
    pub is_file: bool,
    pub is_directory: bool,
    pub length: u64,
    /// How many names it has.
    pub links: u64,
    /// The device and the inode.
    pub id: (u64, u64),
    /// When it was last written, if the file system tells.
    pub modified: Option<SystemTime>,
}

pub trait FileSystem {
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn File>>;
    fn metadata(&self, path: &Path) -> io::Result<Metadata>;
    fn list(&self, directory: &Path) -> io::Result<Vec<String>>;
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    fn link(&self, from: &Path, to: &Path) -> io::Result<()>;
    fn remove(&self, path: &Path) -> io::Result<()>;
    fn truncate(&self, path: &Path, length: u64) -> io::Result<()>;

    /// Creates a private directory, unless it exists.
    fn create_directory(&self, path: &Path) -> io::Result<()>;

    /// Creates a directory with the usual rights, unless it exists.
    fn create_open_directory(&self, path: &Path) -> io::Result<()> {
        self.create_directory(path)
    }

    /// Removes a directory with its content.
    fn remove_directory(&self, path: &Path) -> io::Result<()>;

    /// Some file systems do not tell.
    fn free_bytes(&self, directory: &Path) -> Option<u64>;

    fn is_symlink(&self, _path: &Path) -> bool {
        false
    }

    /// The one absolute path of a file, even if it does not exist yet.
    fn resolve(&self, path: &Path) -> PathBuf {
        path.to_owned()
    }

    /// Fails if a file is read-only, or if a rename could not replace it.
    fn check_replaceable(&self, _path: &Path) -> io::Result<()> {
        Ok(())
    }

    /// Takes away the rights of other users, if the node may.
    fn make_private(&self, _path: &Path) {}

    /// Makes the next read of a file come from the disk.
    fn drop_from_cache(&self, _path: &Path) {}

    /// Whether a few more files could be opened.
    fn has_spare_descriptors(&self) -> bool {
        true
    }
}

pub trait File: Read + Write + Seek + Send {
    fn read_exact_at(&self, into: &mut [u8], offset: u64) -> io::Result<()>;
    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
    fn sync_data(&self) -> io::Result<()>;
    fn sync_all(&self) -> io::Result<()>;
    fn metadata(&self) -> io::Result<Metadata>;
    fn set_len(&self, length: u64) -> io::Result<()>;

    /// Grows the file to this length, and takes the space for it.
    fn allocate(&self, length: u64) -> io::Result<()>;

    /// Locks the file until it is closed. Returns false if somebody else has the lock.
    fn try_lock(&self) -> io::Result<bool>;

    /// Whether it is certain that nobody else has the file open.
    fn is_only_handle(&self) -> bool;

    /// Returns the mode that the file has then.
    fn set_rights(&self, _rights: Rights) -> io::Result<u32> {
        Ok(0)
    }
}
