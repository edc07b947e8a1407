//! Writes what processes are given, so that `pasc run` can repeat it.

use crate::directory::files;
use pasc_core::error::Failed;
use pasc_core::processes::Processes;
use pasc_core::settings::Resident;
use pasc_core::system::File;
use pasc_host::compact::snapshot_name;
use pasc_traces::{Record, frames};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

/// A binary trace for each process.
pub(crate) struct Recorder {
    files: Vec<BufWriter<Box<dyn File>>>,
    bytes: Vec<u8>,
}

/// The trace of a process in a directory of traces.
pub fn trace_file(directory: &Path, address: &str) -> PathBuf {
    directory.join(trace_name(address))
}

fn trace_name(address: &str) -> String {
    snapshot_name(address).replacen("snapshot-", "", 1) + ".frames"
}

impl Recorder {
    pub(crate) fn new(
        directory: &Path,
        residents: &[Resident],
        processes: &Processes,
    ) -> Result<Recorder, Failed> {
        if processes.iter().any(|it| it.hosted().is_replica()) {
            let text = "a replicated service cannot be recorded";
            return Err(Failed::Setup(text.to_owned()));
        }
        if processes
            .iter()
            .any(|it| it.hosted().last_input() != (0, 0))
        {
            let text = "a recording begins with empty state, but this node has kept some; choose another `nodes.directory`";
            return Err(Failed::Setup(text.to_owned()));
        }
        let open = |resident: &Resident| -> io::Result<BufWriter<Box<dyn File>>> {
            let files = files(directory);
            files.create_directory()?;
            let mut file = BufWriter::new(files.create_file(&trace_name(&resident.address()))?);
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
    pub(crate) fn add(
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
    pub(crate) fn flush(&mut self) -> io::Result<()> {
        self.files.iter_mut().try_for_each(BufWriter::flush)
    }
}
