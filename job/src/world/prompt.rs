//! The files of a run, as the system gives them. Finished outputs leave before every call that can block, whichever stage above makes it.

use crate::read::intake::{Source, SystemFile};
use pasc_console::output::Standard;
use std::fs::Metadata;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Stdout, which the files flush too.
pub(super) type Shared = crate::shared::Shared<Standard>;

/// How much of a run's files has been read. It is only for the progress line.
pub(super) struct Share {
    read_bytes: AtomicU64,
    /// `None` if an input is no regular file.
    all_bytes: Option<u64>,
}

impl Share {
    pub(super) fn of<'p>(files: impl Iterator<Item = &'p PathBuf>) -> Share {
        let size = |path: &PathBuf| {
            path.metadata()
                .ok()
                .filter(Metadata::is_file)
                .map(|file| file.len())
        };
        Share {
            read_bytes: AtomicU64::new(0),
            all_bytes: files.map(size).sum(),
        }
    }

    pub(super) fn percent(&self) -> Option<u64> {
        let percent = self
            .read_bytes
            .load(Relaxed)
            .saturating_mul(100)
            .checked_div(self.all_bytes?)?;
        Some(percent.min(100))
    }
}

struct Prompt {
    file: SystemFile,
    out: Shared,
    share: Arc<Share>,
    /// Whether a peek has already waited for the next read.
    is_ready: bool,
}

/// Opens a file, or stdin for `-`.
pub(super) fn open(path: &Path, out: &Shared, share: &Arc<Share>) -> io::Result<Box<dyn Source>> {
    // Opening a named pipe blocks too.
    flush(out)?;
    Ok(Box::new(Prompt {
        file: SystemFile::open(path)?,
        out: out.clone(),
        share: share.clone(),
        is_ready: false,
    }))
}

/// The error only stops the parser. The run then flushes again, and reports the real cause.
fn flush(out: &Shared) -> io::Result<()> {
    let mut out = out.lock();
    if out.flush().is_err() || out.is_closed() {
        return Err(io::Error::other("the outputs cannot be written"));
    }
    Ok(())
}

impl Prompt {
    fn flush_before_waiting(&self) -> io::Result<()> {
        if self.file.can_block() {
            flush(&self.out)?;
        }
        Ok(())
    }
}

impl Source for Prompt {
    fn peek(&mut self, buffer: &mut [u8]) -> Option<io::Result<usize>> {
        if let Err(error) = self.flush_before_waiting() {
            return Some(Err(error));
        }
        self.is_ready = true;
        self.file.peek(buffer)
    }

    fn was_modified(&self) -> bool {
        self.file.was_modified()
    }
}

impl Read for Prompt {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if !std::mem::take(&mut self.is_ready) {
            self.flush_before_waiting()?;
        }
        let count = self.file.read(buffer)?;
        self.share.read_bytes.fetch_add(count as u64, Relaxed);
        Ok(count)
    }
}
