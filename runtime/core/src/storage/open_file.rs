//! The file of the log, or its mark, while it is being written.
//!
//! No write takes an offset: the system keeps the position, and it is compared with our own count first. So a flipped bit
//! in a descriptor or a count stops the write, and one in the registers of the call can only add bytes after the last
//! batch, where they do no harm. A second descriptor reads the result back.

use super::files::{Files, holds};
use super::room::Room;
use crate::system::{File, System};
use pasc_host::disk::Append;
use pasc_host::guard::Damaged;
use std::io::{self, ErrorKind, Seek, SeekFrom, Write};
use std::path::PathBuf;
use std::sync::Arc;

const ASTRAY: Damaged = Damaged("the descriptor or the position of a file");

pub struct OpenFile {
    system: Arc<dyn System>,
    writer: Box<dyn File>,
    reader: Box<dyn File>,
    name: String,
    path: PathBuf,
    /// The device and the inode.
    id: (u64, u64),
    end: u64,
    room: Option<Arc<Room>>,
}

/// The descriptors were right when they were opened, so the system has no other reason for these errors.
fn blame_descriptor(error: io::Error) -> io::Error {
    use libc::{EBADF, EFAULT, EINVAL, EISDIR, ENOSYS, ESPIPE};
    match error.raw_os_error() {
        Some(EBADF | EFAULT | EINVAL | EISDIR | ENOSYS | ESPIPE) => ASTRAY.into(),
        _ => error,
    }
}

impl OpenFile {
    pub(super) fn new(
        files: &Files,
        name: &str,
        end: u64,
        room: Option<Arc<Room>>,
    ) -> io::Result<OpenFile> {
        let mut writer = files.writable(name)?;
        writer.seek(SeekFrom::Start(end))?;
        let reader = files.readable(name)?;
        Ok(OpenFile {
            id: reader.metadata()?.id,
            system: files.system().clone(),
            writer,
            reader,
            name: name.to_owned(),
            path: files.path().join(name),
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
        holds(&*self.reader, offset, bytes).map_err(blame_descriptor)
    }

    fn note(&mut self, bytes: &[u8]) -> io::Result<()> {
        // Rewinding the log instead would overwrite its header.
        if self.writer.metadata().map_err(blame_descriptor)?.id != self.id {
            return Err(ASTRAY.into());
        }
        self.writer.rewind().map_err(blame_descriptor)?;
        self.write(bytes)
    }

    /// A file that has been moved or replaced counts as deleted.
    fn links(&self) -> io::Result<u64> {
        match self.system.metadata(&self.path) {
            Ok(named) if named.id == self.id => Ok(named.links),
            Err(error) if error.kind() != ErrorKind::NotFound => Err(blame_descriptor(error)),
            _ => Ok(0),
        }
    }
}
