//! The files of a running node as they are after one batch, for a backup.
//!
//! A node never changes a byte that it has synced, and never reuses or truncates a file that is open. So it is enough to
//! open the files between two batches; they can then be read at any pace while the node goes on.

use super::files::Files;
use super::notes::{IDENTITY, OPTIONS};
use super::volume::Volume;
use pasc_host::compact::snapshot_name;
use pasc_host::log::{MARK, Unusable, mark, name};
use pasc_host::store::Store;
use pasc_host::verify::verify;
use std::io::{self, Cursor, Read, Seek};

/// Gets a cut in the job that writes the log, so it must not block.
pub(crate) type CutReceiver = Box<dyn FnOnce(io::Result<Cut>) + Send>;

/// The name, length and content of each file.
pub struct Cut(pub Vec<(String, u64, Box<dyn Content>)>);

pub trait Content: Read + Seek + Send {}

impl<T: Read + Seek + Send> Content for T {}

impl Cut {
    pub(crate) fn open(volume: &Volume, store: &Store<Files>) -> io::Result<Cut> {
        let (files, state) = (&volume.files, volume.lock()?);
        let mark = mark(store.last());
        let mut cut = Cut(Vec::new());
        cut.0.push((
            MARK.to_owned(),
            mark.len() as u64,
            Box::new(Cursor::new(mark)),
        ));
        cut.add(files, name(store.file()), store.length())?;
        for file in (state.manifest.get()?.first_log..store.file()).rev() {
            cut.add(files, name(file), u64::MAX)?;
        }
        for address in store.processes().iter().filter(|it| !it.is_empty()) {
            cut.add(files, snapshot_name(address), u64::MAX)?;
        }
        cut.add(files, IDENTITY.to_owned(), u64::MAX)?;
        // A backup is complete without this note.
        let _ = cut.add(files, OPTIONS.to_owned(), u64::MAX);
        Ok(cut)
    }

    /// Checks that a restart could recover from these files. `pace` is called with the length of each piece that has been read.
    pub(crate) fn verify(&mut self, pace: &dyn Fn(usize)) -> Result<(), Unusable> {
        for (name, _, file) in &mut self.0 {
            file.rewind()
                .map_err(|error| Unusable::Io(name.clone(), error))?;
        }
        let files = self.0.iter_mut();
        verify(files.map(|(name, length, file)| (name.clone(), Paced(file.take(*length), pace))))
    }

    fn add(&mut self, files: &Files, name: String, max_bytes: u64) -> io::Result<()> {
        let named =
            |error: io::Error| io::Error::new(error.kind(), Unusable::Io(name.clone(), error));
        let file = files.readable(&name).map_err(named)?;
        let length = file.metadata()?.length.min(max_bytes);
        self.0.push((name, length, Box::new(file)));
        Ok(())
    }
}

struct Paced<'p, R>(R, &'p dyn Fn(usize));

impl<R: Read> Read for Paced<'_, R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.0.read(into).inspect(|count| self.1(*count))
    }
}
