//! Reads the checksum for a batch's receipt from the log itself.
//!
//! That a write has returned `Ok` proves little: success is a zero in a register, and one flipped bit can make a function
//! return it before it has done its work. No such fault can put the right checksum into the file.

use super::files::Files;
use pasc_host::batch::stored_checksum;
use pasc_host::guard::Damaged;
use pasc_host::log;
use pasc_host::store::Store;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

/// The current file of the log, opened by its name. It stays open, because somebody may delete or move it.
pub(super) struct Witness {
    number: u64,
    file: File,
}

impl Witness {
    pub(super) fn open(files: &Files, store: &Store<Files>) -> io::Result<Witness> {
        let number = store.file();
        let file = File::open(files.path().join(log::name(number)))?;
        Ok(Witness { number, file })
    }

    /// Call this whenever the store may have begun a new file.
    pub(super) fn follow(&mut self, files: &Files, store: &Store<Files>) -> io::Result<()> {
        if self.number != store.file() {
            *self = Witness::open(files, store)?;
        }
        Ok(())
    }

    /// The checksum of the last batch, whose entries take `length` bytes.
    pub(super) fn last_checksum(&self, store: &Store<Files>, length: usize) -> io::Result<u32> {
        let mut crc = [0; 4];
        let offset = store.length().saturating_sub(crc.len() as u64);
        // The store has just read these bytes back, so an error here is no fault of the disk.
        let read = self.file.read_exact_at(&mut crc, offset);
        read.map_err(|_| Damaged("the end of the log"))?;
        Ok(stored_checksum(store.last(), length, crc))
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "a test may fail where it stands")]
mod tests {
    use super::*;
    use pasc_host::batch::{Batch, Entry};
    use pasc_host::log::Log;

    #[test]
    fn only_a_batch_that_was_written_gets_its_checksum() {
        let directory = std::env::temp_dir().join(format!("pasc-witness-{}", std::process::id()));
        std::fs::create_dir_all(&directory).unwrap();
        let files = Files::new(&directory);
        let processes = vec!["p".to_owned()];
        let mut store = Store::begin(files.clone(), &Log::new(7), processes, Vec::new()).unwrap();
        let mut witness = Witness::open(&files, &store).unwrap();
        for entries in [1, 1, 0, 3] {
            let mut batch = Batch::default();
            (0..entries).for_each(|_| batch.push(0, Entry::Opened(store.last())));
            let (length, checksum) = (batch.length(), batch.checksum());
            if entries == 3 {
                store.rotate(Vec::new()).unwrap();
            }
            witness.follow(&files, &store).unwrap();
            assert_ne!(witness.last_checksum(&store, length).unwrap(), checksum);
            store.commit(&mut batch).unwrap();
            assert_eq!(witness.last_checksum(&store, length).unwrap(), checksum);
        }
        std::fs::remove_dir_all(directory).unwrap();
    }
}
