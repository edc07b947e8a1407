//! The files of a running node as they are after one batch, for a backup.
//!
//! A node never changes a byte that it has synced, and never reuses or truncates a file that is open. So it is enough to
//! open the files between two batches; they can then be read at any pace while the node goes on.

use super::files::Files;
use super::notes::IDENTITY;
use pasc_host::compact::snapshot_name;
use pasc_host::log::{MARK, mark, name};
use pasc_host::store::Store;
use std::fs::File;
use std::io::{self, Cursor, ErrorKind, Read};
use std::path::Path;

/// Gets a cut on the thread that writes the log, so it must not block.
pub(crate) type CutReceiver = Box<dyn FnOnce(io::Result<Cut>) + Send>;

/// The name, length and content of each file.
pub(crate) struct Cut(pub(crate) Vec<(String, u64, Box<dyn Read + Send>)>);

impl Cut {
    /// A compaction may be running. It replaces the snapshots before it drops the oldest files of the log, so this opens
    /// the log first, from its end.
    pub(super) fn open(directory: &Path, store: &Store<Files>) -> io::Result<Cut> {
        let mark = mark(store.last());
        let mut cut = Cut(Vec::new());
        cut.0.push((
            MARK.to_owned(),
            mark.len() as u64,
            Box::new(Cursor::new(mark)),
        ));
        cut.add(directory, name(store.file()), store.length())?;
        for file in (1..store.file()).rev() {
            match cut.add(directory, name(file), u64::MAX) {
                Err(error) if error.kind() == ErrorKind::NotFound => break,
                added => added?,
            }
        }
        for address in store.processes().iter().filter(|it| !it.is_empty()) {
            cut.add(directory, snapshot_name(address), u64::MAX)?;
        }
        cut.add(directory, IDENTITY.to_owned(), u64::MAX)?;
        Ok(cut)
    }

    fn add(&mut self, directory: &Path, name: String, most_bytes: u64) -> io::Result<()> {
        let named = |error: io::Error| io::Error::new(error.kind(), format!("`{name}`: {error}"));
        let file = File::open(directory.join(&name)).map_err(named)?;
        let length = file.metadata()?.len().min(most_bytes);
        self.0.push((name, length, Box::new(file)));
        Ok(())
    }
}
