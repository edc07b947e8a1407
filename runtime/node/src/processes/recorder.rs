//! Writes what processes are given, so that `pasc run` can repeat it.

use crate::error::Failed;
use crate::journal::{create_directory, create_file};
use crate::setup::Resident;
use pasc_host::compact::snapshot_name;
use pasc_traces::{Record, frames};
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

/// A binary trace for each process.
pub(super) struct Recorder {
    files: Vec<BufWriter<File>>,
    bytes: Vec<u8>,
}

/// The trace of a process in a directory of traces.
pub fn trace_file(directory: &Path, address: &str) -> PathBuf {
    let name = snapshot_name(address).replacen("snapshot-", "", 1);
    directory.join(format!("{name}.frames"))
}

impl Recorder {
    pub(super) fn new(directory: &Path, residents: &[Resident]) -> Result<Recorder, Failed> {
        let open = |resident: &Resident| -> io::Result<BufWriter<File>> {
            create_directory(directory)?;
            let mut file =
                BufWriter::new(create_file(&trace_file(directory, &resident.address()))?);
            file.write_all(&frames::header())?;
            Ok(file)
        };
        let files = residents.iter().map(open).collect::<io::Result<_>>();
        let failed =
            |error| Failed::Network(format!("{} cannot be written", directory.display()), error);
        Ok(Recorder {
            files: files.map_err(failed)?,
            bytes: Vec::new(),
        })
    }

    /// Adds an input of a process.
    pub(super) fn add(
        &mut self,
        process: usize,
        (ordinal, time): (u64, u64),
        input: &[u8],
    ) -> io::Result<()> {
        self.bytes.clear();
        frames::write_record(&Record::new(ordinal, time, input.to_vec()), &mut self.bytes);
        self.files[process].write_all(&self.bytes)
    }

    /// Makes sure that everything can be read.
    pub(super) fn flush(&mut self) -> io::Result<()> {
        self.files.iter_mut().try_for_each(BufWriter::flush)
    }
}
