//! The disk as a host needs it: one directory of files. A node has a real one, tests one that fails.

use std::io::{self, Read};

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

    /// Replaces the file's first bytes. They reach the disk some time later.
    fn note(&mut self, bytes: &[u8]) -> io::Result<()>;

    /// How many names the file has: 0 if it was deleted, and more than 1 if a backup has linked it.
    fn links(&self) -> io::Result<u64> {
        Ok(1)
    }
}
