//! The disk as a host needs it: one directory of files. A node has a real one, tests one that fails.

use crate::guard::Damaged;
use std::io::{self, Read};

/// Reads a new file, and says whether it is as it should be.
pub type Check<'c> = &'c dyn Fn(&mut dyn Read) -> io::Result<bool>;

/// A directory.
pub trait Disk: Clone {
    /// A file that is open for writing.
    type File: Append;

    /// The names of all files.
    fn list(&self) -> io::Result<Vec<String>>;

    /// Opens a file for reading. If it does not exist, the error has the kind `NotFound`.
    fn reader(&self, name: &str) -> io::Result<impl Read>;

    /// Reads a whole file.
    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        self.reader(name)?.read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    /// Creates or replaces a file. Once this returns, the new content is on the disk; if it fails, the old one is.
    fn replace(&self, name: &str, content: &[u8]) -> io::Result<()>;

    /// Like [`Disk::replace`], but only if `is_right` accepts the new file when it is read back. Otherwise, the error has the
    /// kind `InvalidData`.
    fn replace_checked(&self, name: &str, content: &[u8], is_right: Check) -> io::Result<()> {
        let next = format!("next-{}", name.strip_prefix("snapshot-").unwrap_or(name));
        self.replace(&next, content)?;
        match is_right(&mut self.reader(&next)?)? {
            true => self.rename(&next, name),
            false => Err(Damaged("the new content").into()),
        }
    }

    /// Gives a file another name; one that has this name is gone. Once this returns, that is on the disk.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;

    /// Opens an existing file, to write from this offset on.
    fn open(&self, name: &str, offset: usize) -> io::Result<Self::File>;

    /// Whether a file may be overwritten: nobody else has linked or opened it, as a backup would.
    fn is_private(&self, _name: &str) -> bool {
        true
    }
}

/// A file that is written from front to back.
pub trait Append {
    /// Writes after the previous bytes, over whatever is there.
    fn append(&mut self, bytes: &[u8]) -> io::Result<()>;

    /// Returns once everything written so far is on the disk. After an error nobody knows what is, so it must not
    /// be called again.
    fn sync(&mut self) -> io::Result<()>;

    /// Whether the file has these bytes at this offset. The answer must not depend on anything that `append` uses.
    fn holds(&mut self, _offset: u64, _bytes: &[u8]) -> io::Result<bool> {
        Ok(true)
    }

    /// Replaces the file's first bytes. They reach the disk some time later.
    fn note(&mut self, bytes: &[u8]) -> io::Result<()>;

    /// How many names the file has: 0 if it was deleted, and more than 1 if a backup has linked it.
    fn links(&self) -> io::Result<u64> {
        Ok(1)
    }
}
