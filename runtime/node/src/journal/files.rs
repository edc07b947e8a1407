//! Files on a real disk. They are private to their owner, and replaced atomically and durably.

use pasc_host::disk::{Append, Disk};
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, ErrorKind, Seek, SeekFrom, Write};
#[cfg(unix)]
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// What the names of files end with until they are complete.
pub(super) const UNFINISHED: &str = ".new";
/// So much is written before it is synced. When the log is synced, many file systems first complete whatever else
/// waits, and clients wait as long.
const PIECE: usize = 1 << 20;
/// The same for freeing space, which is faster.
const FREED_PIECE: u64 = 8 << 20;

#[derive(Clone, Debug)]
pub(super) struct Files {
    directory: PathBuf,
}

impl Files {
    pub(super) fn new(directory: &Path) -> Files {
        let directory = directory.to_owned();
        Files { directory }
    }

    pub(super) fn path(&self) -> &Path {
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
        let mut file = create_file(&self.directory.join(&unfinished))?;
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
        sync_directory(&self.directory)?;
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

/// Creates a private directory and its missing parents, and syncs their names.
pub fn create_directory(directory: &Path) -> io::Result<()> {
    if directory.is_dir() {
        return Ok(());
    }
    if directory.parent().is_some() {
        create_directory(parent(directory))?;
    }
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    builder.mode(0o700);
    // Being recursive, it succeeds if another node has just created the same directory.
    builder.recursive(true).create(directory)?;
    sync_directory(parent(directory))
}

/// Creates a private file. An old one is unlinked rather than truncated, because a backup may share it.
pub(crate) fn create_file(path: &Path) -> io::Result<File> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    options.mode(0o600);
    options.write(true).create_new(true).open(path)
}

pub(super) fn sync_directory(directory: &Path) -> io::Result<()> {
    File::open(directory)?.sync_all()
}

fn parent(path: &Path) -> &Path {
    path.parent()
        .filter(|parent| *parent != Path::new(""))
        .unwrap_or(Path::new("."))
}

/// How many names a file has.
pub(super) fn links(file: &File) -> io::Result<u64> {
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
pub(super) struct Open {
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
