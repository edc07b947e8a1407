//! A directory on a real disk.

use pasc_host::disk::{Append, Disk};
use std::fs::{self, File, OpenOptions};
use std::io::{self, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

/// What files are called that are not complete yet.
const UNFINISHED: &str = ".new";
/// So much is written before it is synced. When the log is synced, many file systems first complete whatever else
/// waits, and clients wait as long.
const PIECE: usize = 1 << 20;
/// The same for freeing space, which is faster.
const FREED_PIECE: u64 = 8 << 20;

#[derive(Clone, Debug)]
pub(crate) struct Files {
    directory: PathBuf,
}

impl Files {
    /// Creates the directory if there is none. It is locked as long as the file that is returned is open.
    pub(crate) fn open(directory: &Path) -> io::Result<(Files, File)> {
        fs::create_dir_all(directory)?;
        let lock = File::create(directory.join("lock"))?;
        lock.try_lock().map_err(|error| match error {
            fs::TryLockError::WouldBlock => io::Error::other("another node uses this directory"),
            fs::TryLockError::Error(error) => error,
        })?;
        let directory = directory.to_owned();
        Ok((Files { directory }, lock))
    }

    fn writable(&self, name: impl AsRef<Path>) -> io::Result<File> {
        let path = self.directory.join(name);
        OpenOptions::new().write(true).open(path)
    }

    /// Makes sure that names of files are on the disk.
    fn sync(&self) -> io::Result<()> {
        File::open(&self.directory)?.sync_all()
    }
}

impl Disk for Files {
    type File = Open;

    fn list(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.directory)? {
            let name = entry?.file_name().into_string();
            names.extend(name.ok().filter(|name| !name.ends_with(UNFINISHED)));
        }
        Ok(names)
    }

    fn reader(&self, name: &str) -> io::Result<impl io::Read> {
        File::open(self.directory.join(name))
    }

    fn replace(&self, name: &str, content: &[u8]) -> io::Result<()> {
        let unfinished = format!("{name}{UNFINISHED}");
        let mut file = File::create(self.directory.join(&unfinished))?;
        for piece in content.chunks(PIECE) {
            file.write_all(piece)?;
            file.sync_data()?;
        }
        file.sync_all()?;
        self.rename(&unfinished, name)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let replaced = self.writable(to);
        fs::rename(self.directory.join(from), self.directory.join(to))?;
        self.sync()?;
        replaced.map_or(Ok(()), free)
    }

    fn open(&self, name: &str, offset: usize) -> io::Result<Open> {
        let (file, end) = (self.writable(name)?, offset as u64);
        Ok(Open { file, end })
    }
}

/// Frees the disk space of a file that has been replaced, a piece at a time.
fn free(file: File) -> io::Result<()> {
    let pieces = file.metadata()?.len() / FREED_PIECE;
    for pieces in (0..pieces).rev() {
        file.set_len(pieces * FREED_PIECE)?;
        file.sync_data()?;
    }
    Ok(())
}

/// A file that is written.
pub(crate) struct Open {
    file: File,
    end: u64,
}

impl Append for Open {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.seek(SeekFrom::Start(self.end))?;
        self.file.write_all(bytes)?;
        self.end += bytes.len() as u64;
        // A fault in a register can make the system write too much or too little.
        match self.file.stream_position()? == self.end {
            true => Ok(()),
            false => Err(io::Error::other("not all of it was written")),
        }
    }

    fn sync(&mut self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn note(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.seek(SeekFrom::Start(0))?;
        self.file.write_all(bytes)
    }
}
