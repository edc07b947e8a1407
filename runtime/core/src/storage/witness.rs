//! Reads the checksum for a batch's receipt from the log itself.
//!
//! That a write has returned `Ok` proves little: success is a zero in a register, and one flipped bit can make a function
//! return it before it has done its work. No such fault can put the right checksum into the file.

use super::files::Files;
use crate::system::File;
use pasc_host::batch::stored_checksum;
use pasc_host::guard::Damaged;
use pasc_host::log;
use pasc_host::store::Store;
use std::io;

/// The current file of the log, opened by its name. It stays open, because somebody may delete or move it.
pub struct Witness {
    number: u64,
    file: Box<dyn File>,
}

impl Witness {
    pub fn open(files: &Files, store: &Store<Files>) -> io::Result<Witness> {
        let number = store.file();
        let file = files.readable(&log::name(number))?;
        Ok(Witness { number, file })
    }

    /// Call this whenever the store may have begun a new file.
    pub fn follow(&mut self, files: &Files, store: &Store<Files>) -> io::Result<()> {
        if self.number != store.file() {
            *self = Witness::open(files, store)?;
        }
        Ok(())
    }

    /// The checksum of the last batch, whose entries take `length` bytes.
    pub fn last_checksum(&self, store: &Store<Files>, length: usize) -> io::Result<u32> {
        let mut crc = [0; 4];
        let offset = store.length().saturating_sub(crc.len() as u64);
        // The store has just read these bytes back, so an error here is no fault of the disk.
        let read = self.file.read_exact_at(&mut crc, offset);
        read.map_err(|_| Damaged("the end of the log"))?;
        Ok(stored_checksum(store.last(), length, crc))
    }
}
