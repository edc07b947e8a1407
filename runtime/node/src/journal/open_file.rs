//! The file of the log, or its mark, while it is being written.
//!
//! No write takes an offset: the system keeps the position, and it is compared with our own count first. So a flipped bit
//! in a descriptor or a count stops the write, and one in the registers of the call can only add bytes after the last
//! batch, where they do no harm. A second descriptor reads the result back.

use super::files::holds;
use super::room::Room;
use pasc_host::disk::Append;
use pasc_host::guard::Damaged;
use std::fs::{self, File, Metadata, OpenOptions};
use std::io::{self, ErrorKind, Seek, SeekFrom, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const ASTRAY: Damaged = Damaged("the descriptor or the position of a file");

pub(crate) struct OpenFile {
    writer: File,
    reader: File,
    name: String,
    path: PathBuf,
    /// The device and the inode.
    id: (u64, u64),
    end: u64,
    room: Option<Arc<Room>>,
}

fn id(file: &Metadata) -> (u64, u64) {
    (file.dev(), file.ino())
}

/// The descriptors were right when they were opened, so the system has no other reason for these errors.
fn blame_descriptor(error: io::Error) -> io::Error {
    use nix::libc::{EBADF, EFAULT, EINVAL, EISDIR, ENOSYS, ESPIPE};
    match error.raw_os_error() {
        Some(EBADF | EFAULT | EINVAL | EISDIR | ENOSYS | ESPIPE) => ASTRAY.into(),
        _ => error,
    }
}

impl OpenFile {
    pub(super) fn new(
        directory: &Path,
        name: &str,
        end: u64,
        room: Option<Arc<Room>>,
    ) -> io::Result<OpenFile> {
        let path = directory.join(name);
        let mut writer = OpenOptions::new().write(true).open(&path)?;
        writer.seek(SeekFrom::Start(end))?;
        let reader = File::open(&path)?;
        Ok(OpenFile {
            id: id(&reader.metadata()?),
            writer,
            reader,
            name: name.to_owned(),
            path,
            end,
            room,
        })
    }

    /// Goes on where it stopped if the disk was full.
    fn write(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let mut write = || self.writer.write(bytes);
            let written = match &self.room {
                Some(room) => room.insist(&self.name, write),
                None => write(),
            };
            match written {
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(blame_descriptor(error)),
                Ok(count) => bytes = bytes.get(count..).filter(|_| count > 0).ok_or(ASTRAY)?,
            }
        }
        Ok(())
    }
}

impl Append for OpenFile {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        if self.writer.stream_position().ok() != Some(self.end) {
            return Err(ASTRAY.into());
        }
        self.end += bytes.len() as u64;
        self.write(bytes)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.writer.sync_data().map_err(blame_descriptor)
    }

    fn holds(&mut self, offset: u64, bytes: &[u8]) -> io::Result<bool> {
        holds(&self.reader, offset, bytes).map_err(blame_descriptor)
    }

    fn note(&mut self, bytes: &[u8]) -> io::Result<()> {
        // Rewinding the log instead would overwrite its header.
        if id(&self.writer.metadata().map_err(blame_descriptor)?) != self.id {
            return Err(ASTRAY.into());
        }
        self.writer.rewind().map_err(blame_descriptor)?;
        self.write(bytes)
    }

    /// A file that has been moved or replaced counts as deleted.
    fn links(&self) -> io::Result<u64> {
        match fs::metadata(&self.path) {
            Ok(named) if id(&named) == self.id => Ok(named.nlink()),
            Err(error) if error.kind() != ErrorKind::NotFound => Err(blame_descriptor(error)),
            _ => Ok(0),
        }
    }
}
