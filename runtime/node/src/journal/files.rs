//! Files on a real disk. They are private to their owner, and replaced atomically and durably, once they read back right.

use super::open_file::OpenFile;
use super::room::{Room, check_fits};
use pasc_host::disk::{Check, Disk};
use pasc_host::guard::Damaged;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt, FileExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// What the names of files end with until they are complete.
pub(super) const UNFINISHED: &str = ".new";
/// So much is written before it is synced. When the log is synced, many file systems first complete whatever else
/// waits, and clients wait as long.
const PIECE: usize = 1 << 20;
/// The same for freeing space, which is faster.
const FREED_PIECE: u64 = 8 << 20;
/// So much is read back at once.
const COMPARED_PIECE: usize = 64 << 10;

#[derive(Clone, Debug)]
pub(crate) struct Files {
    directory: PathBuf,
    /// Without this, a write fails if the disk is full.
    room: Option<Arc<Room>>,
}

impl Files {
    pub(super) fn new(directory: &Path) -> Files {
        let (directory, room) = (directory.to_owned(), None);
        Files { directory, room }
    }

    /// The same files, for writes that the node cannot do without.
    pub(super) fn with_room(&self, room: &Arc<Room>) -> Files {
        let (directory, room) = (self.directory.clone(), Some(room.clone()));
        Files { directory, room }
    }

    /// Leaves no file behind if it fails.
    fn try_replace(&self, name: &str, content: &[u8], is_right: Check) -> io::Result<()> {
        check_fits(&self.directory, content.len() as u64)?;
        let unfinished = format!("{name}{UNFINISHED}");
        let path = self.directory.join(&unfinished);
        let replaced = write_file(&path, content).and_then(|()| {
            let mut file = File::open(&path)?;
            let is_whole = file.metadata()?.len() == content.len() as u64;
            match is_whole && holds(&file, 0, content)? && is_right(&mut file)? {
                true => self.rename(&unfinished, name),
                false => Err(Damaged("the new content").into()),
            }
        });
        replaced.inspect_err(|_| _ = fs::remove_file(&path))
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
    type File = OpenFile;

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
        self.replace_checked(name, content, &|_| Ok(true))
    }

    fn replace_checked(&self, name: &str, content: &[u8], is_right: Check) -> io::Result<()> {
        let replace = || self.try_replace(name, content, is_right);
        match &self.room {
            Some(room) => room.insist(name, replace),
            None => replace(),
        }
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let replaced = self.writable(to);
        fs::rename(self.directory.join(from), self.directory.join(to))?;
        sync_directory(&self.directory)?;
        replaced.map_or(Ok(()), free)
    }

    fn open(&self, name: &str, offset: usize) -> io::Result<OpenFile> {
        OpenFile::new(&self.directory, name, offset as u64, self.room.clone())
    }

    fn is_private(&self, name: &str) -> bool {
        self.writable(name)
            .is_ok_and(|file| matches!(links(&file), Ok(1)) && is_only_handle(&file))
    }
}

fn write_file(path: &Path, content: &[u8]) -> io::Result<()> {
    let file = create_file(path)?;
    for (offset, piece) in (0..).step_by(PIECE).zip(content.chunks(PIECE)) {
        // A socket refuses a write with an offset, so a damaged descriptor cannot send the state to a client.
        file.write_all_at(piece, offset)?;
        if piece.len() == PIECE {
            file.sync_data()?;
        }
    }
    file.sync_all()
}

/// Whether a file has these bytes at this offset.
pub(super) fn holds(file: &File, mut offset: u64, bytes: &[u8]) -> io::Result<bool> {
    let mut buffer = vec![0; bytes.len().min(COMPARED_PIECE)];
    for piece in bytes.chunks(COMPARED_PIECE) {
        let found = &mut buffer[..piece.len()];
        match file.read_exact_at(found, offset) {
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => return Ok(false),
            read => read?,
        }
        if found != piece {
            return Ok(false);
        }
        offset += piece.len() as u64;
    }
    Ok(true)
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
    options.mode(0o600);
    options.write(true).create_new(true).open(path)
}

pub(super) fn sync_directory(directory: &Path) -> io::Result<()> {
    File::open(directory)?.sync_all()
}

pub(super) fn parent(path: &Path) -> &Path {
    path.parent()
        .filter(|parent| *parent != Path::new(""))
        .unwrap_or(Path::new("."))
}

/// How many names a file has.
pub(super) fn links(file: &File) -> io::Result<u64> {
    Ok(file.metadata()?.nlink())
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
        // Otherwise a fault has made the call hit another file, perhaps the log.
        if file.metadata()?.len() != pieces * FREED_PIECE {
            return Err(Damaged("the descriptor of a file").into());
        }
        file.sync_data()?;
    }
    Ok(())
}
