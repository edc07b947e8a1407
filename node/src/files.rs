//! A directory on a real disk.

use crate::directory::{self, UNFINISHED};
use pasc_host::disk::{Append, Disk};
use std::fs::{self, File, OpenOptions};
use std::io::{self, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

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
    pub(crate) fn new(directory: &Path) -> Files {
        let directory = directory.to_owned();
        Files { directory }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.directory
    }

    fn writable(&self, name: impl AsRef<Path>) -> io::Result<File> {
        let path = self.directory.join(name);
        OpenOptions::new().write(true).open(path)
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
        let mut file = directory::create_file(&self.directory.join(&unfinished))?;
        for piece in content.chunks(PIECE) {
            file.write_all(piece)?;
            if piece.len() == PIECE {
                file.sync_data()?;
            }
        }
        file.sync_all()?;
        self.rename(&unfinished, name)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let replaced = self.writable(to);
        fs::rename(self.directory.join(from), self.directory.join(to))?;
        directory::sync(&self.directory)?;
        replaced.map_or(Ok(()), free)
    }

    fn open(&self, name: &str, offset: usize) -> io::Result<Open> {
        let (file, end) = (self.writable(name)?, offset as u64);
        Ok(Open { file, end })
    }

    fn is_private(&self, name: &str) -> bool {
        self.writable(name)
            .is_ok_and(|file| matches!(links(&file), Ok(1)) && is_only_handle(&file))
    }
}

/// Replaces a file of a directory, atomically and durably. Only its owner can read it.
pub fn replace_file(directory: &Path, name: &str, content: &[u8]) -> io::Result<()> {
    Files::new(directory).replace(name, content)
}

/// How many names a file has.
pub(crate) fn links(file: &File) -> io::Result<u64> {
    #[cfg(unix)]
    return Ok(std::os::unix::fs::MetadataExt::nlink(&file.metadata()?));
    #[cfg(not(unix))]
    file.metadata().map(|_| 1)
}

/// Whether nobody else has the file open. Only then does Linux grant a write lease.
#[cfg(target_os = "linux")]
#[allow(unsafe_code, reason = "no safe interface exists")]
fn is_only_handle(file: &File) -> bool {
    use nix::libc::{F_SETLEASE, F_UNLCK, F_WRLCK, SIGURG, fcntl};
    use std::os::fd::AsRawFd;
    // Opening a leased file signals the holder. The default signal would end the node, but SIGURG is ignored.
    const F_SETSIG: i32 = 10;
    let steps = [
        (F_SETSIG, SIGURG),
        (F_SETLEASE, F_WRLCK),
        (F_SETLEASE, F_UNLCK),
    ];
    // SAFETY: the descriptor is open, and these commands take an integer and touch no memory.
    steps
        .iter()
        .all(|&(command, argument)| unsafe { fcntl(file.as_raw_fd(), command, argument) } == 0)
}

#[cfg(not(target_os = "linux"))]
fn is_only_handle(_: &File) -> bool {
    false
}

/// Frees the disk space of a file that has been replaced, a piece at a time, unless a backup still uses it.
fn free(file: File) -> io::Result<()> {
    if links(&file)? > 0 || !is_only_handle(&file) {
        return Ok(());
    }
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

    fn links(&self) -> io::Result<u64> {
        links(&self.file)
    }
}
