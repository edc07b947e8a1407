//! The files of one directory. They are private to their owner, and replaced atomically and durably, once they read back right.

use super::open_file::OpenFile;
use super::room::Room;
use crate::system::{Access, File, Metadata, System};
use pasc_host::disk::{Check, Disk};
use pasc_host::guard::Damaged;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The suffix of a file that is still being written.
pub(crate) const UNFINISHED: &str = ".new";
/// So much is written before it is synced. When the log is synced, many file systems first complete whatever else
/// waits, and clients wait as long.
pub(super) const PIECE: usize = 1 << 20;
/// The same for freeing space, which is faster.
const FREED_PIECE: u64 = 8 << 20;
/// So much is read back at once.
const COMPARED_PIECE: usize = 64 << 10;

#[derive(Clone)]
pub struct Files {
    system: Arc<dyn System>,
    directory: PathBuf,
    /// Without this, a write fails if the disk is full.
    room: Option<Arc<Room>>,
}

impl Files {
    pub fn new(system: &Arc<dyn System>, directory: &Path) -> Files {
        Files {
            system: system.clone(),
            directory: directory.to_owned(),
            room: None,
        }
    }

    /// Another directory of the same system.
    pub fn at(&self, directory: &Path) -> Files {
        Files::new(&self.system, directory)
    }

    /// The same files, for writes that the node cannot do without.
    pub(crate) fn with_room(&self, room: &Arc<Room>) -> Files {
        Files {
            room: Some(room.clone()),
            ..self.clone()
        }
    }

    /// Leaves no file behind if it fails.
    fn try_replace(&self, name: &str, content: &[u8], is_right: Check) -> io::Result<()> {
        let unfinished = format!("{name}{UNFINISHED}");
        let replaced = self
            .write_checked(&unfinished, content, is_right)
            .and_then(|()| self.rename(&unfinished, name));
        replaced.inspect_err(|_| _ = self.remove(&unfinished))
    }

    /// Writes and syncs a file, and reads it back.
    pub(super) fn write_checked(
        &self,
        name: &str,
        content: &[u8],
        is_right: Check,
    ) -> io::Result<()> {
        write_file(&*self.create_file(name)?, content)?;
        let mut file = self.readable(name)?;
        let is_whole = file.metadata()?.length == content.len() as u64;
        match is_whole && holds(&*file, 0, content)? && is_right(&mut file)? {
            true => Ok(()),
            false => Err(Damaged("the new content").into()),
        }
    }

    pub fn path(&self) -> &Path {
        &self.directory
    }

    pub fn system(&self) -> &Arc<dyn System> {
        &self.system
    }

    pub(crate) fn readable(&self, name: &str) -> io::Result<Box<dyn File>> {
        self.system.open(&self.directory.join(name), Access::Read)
    }

    pub(crate) fn writable(&self, name: &str) -> io::Result<Box<dyn File>> {
        self.system.open(&self.directory.join(name), Access::Write)
    }

    /// Creates a private file. An old one is unlinked rather than truncated, because a backup may share it.
    pub fn create_file(&self, name: &str) -> io::Result<Box<dyn File>> {
        found(self.remove(name))?;
        self.system.open(&self.directory.join(name), Access::Create)
    }

    pub fn metadata(&self, name: &str) -> io::Result<Metadata> {
        self.system.metadata(&self.directory.join(name))
    }

    /// Whether the directory itself exists.
    pub fn exists(&self) -> bool {
        self.system.metadata(&self.directory).is_ok()
    }

    pub fn remove(&self, name: &str) -> io::Result<()> {
        self.system.remove(&self.directory.join(name))
    }

    /// Gets the names in the directory to the disk.
    pub fn sync(&self) -> io::Result<()> {
        self.system.open(&self.directory, Access::Read)?.sync_all()
    }

    /// A directory that is read-only or somebody else's needs no sync.
    fn sync_if_allowed(&self) -> io::Result<()> {
        match self.sync() {
            Err(error) if error.raw_os_error() == Some(libc::EIO) => Err(error),
            _ => Ok(()),
        }
    }

    /// Gets every name in the directory's path to the disk.
    pub(crate) fn sync_ancestors(&self) -> io::Result<()> {
        let named = self
            .directory
            .ancestors()
            .filter(|it| it.file_name().is_some());
        named
            .map(|it| self.at(parent(it)))
            .try_for_each(|it| it.sync_if_allowed())
    }

    /// Creates the directory and its missing parents, and syncs their names.
    pub fn create_directory(&self) -> io::Result<()> {
        let above = self.at(parent(&self.directory));
        if self
            .system
            .metadata(&self.directory)
            .is_ok_and(|it| it.is_directory)
        {
            // Its creator may have been killed before the sync.
            return above.sync_if_allowed();
        }

        if self.directory.parent().is_some() && above.directory != self.directory {
            above.create_directory()?;
        }
        self.system.create_directory(&self.directory)?;
        above.sync()
    }
}

impl Disk for Files {
    type File = OpenFile;

    fn list(&self) -> io::Result<Vec<String>> {
        let mut names = self.system.list(&self.directory)?;
        names.retain(|name| !name.ends_with(UNFINISHED));
        Ok(names)
    }

    fn reader(&self, name: &str) -> io::Result<impl io::Read> {
        self.readable(name)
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
        self.system
            .rename(&self.directory.join(from), &self.directory.join(to))?;
        self.sync()?;
        replaced.map_or(Ok(()), free)
    }

    fn open(&self, name: &str, offset: usize) -> io::Result<OpenFile> {
        OpenFile::new(self, name, offset as u64, self.room.clone())
    }

    fn is_private(&self, name: &str) -> bool {
        self.writable(name).is_ok_and(|file| {
            file.metadata().is_ok_and(|it| it.links == 1) && file.is_only_handle()
        })
    }
}

/// Tells a missing file from one that cannot be reached.
pub fn found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

fn write_file(file: &dyn File, content: &[u8]) -> io::Result<()> {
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
pub(crate) fn holds(file: &dyn File, mut offset: u64, bytes: &[u8]) -> io::Result<bool> {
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

pub fn parent(path: &Path) -> &Path {
    path.parent()
        .filter(|parent| *parent != Path::new(""))
        .unwrap_or(Path::new("."))
}

/// Frees the disk space of a file that has been replaced, a piece at a time, unless a backup still uses it.
pub(super) fn free(file: Box<dyn File>) -> io::Result<()> {
    let (
        Ok(Metadata {
            links: 0, length, ..
        }),
        true,
    ) = (file.metadata(), file.is_only_handle())
    else {
        return Ok(());
    };
    let pieces = length / FREED_PIECE;
    // Checked again, because a flipped flag would truncate a file that is still linked from a backup or from a directory set aside.
    if pieces > 0 && !(file.metadata().is_ok_and(|it| it.links == 0) && file.is_only_handle()) {
        return Ok(());
    }
    for pieces in (0..pieces).rev() {
        file.set_len(pieces * FREED_PIECE)?;
        // Otherwise a fault has made the call hit another file, perhaps the log.
        if file.metadata()?.length != pieces * FREED_PIECE {
            return Err(Damaged("the descriptor of a file").into());
        }
        file.sync_data()?;
    }
    Ok(())
}
