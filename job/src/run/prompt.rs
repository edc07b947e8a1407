//! The files of a run, as the system gives them. Finished outputs leave before every call that can block, whichever stage above makes it.

use super::side::Side;
use crate::describe::plan::Delivery;
use crate::read::intake::{self, Gauge, Opener, Source, SystemFile};
use pasc_console::output::{Standard, begin_records};
use std::fs::Metadata;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Stdout, which the files flush too.
pub(super) type Shared = crate::run::shared::Shared<Standard>;

/// How much of a run's files has been read.
pub(super) struct Share {
    /// One for each side.
    pub(super) gauges: [Arc<Gauge>; 2],
    /// Only for the progress line.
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
            gauges: Default::default(),
            read_bytes: AtomicU64::new(0),
            all_bytes: files.map(size).sum(),
        }
    }

    pub(super) fn can_block(&self) -> bool {
        self.all_bytes.is_none()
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

/// Where one side of a batch leaves its text for stdout.
pub(super) struct Slot<'o> {
    out: &'o Shared,
    side: usize,
    /// Whether reading can block, so that the text must be there after each input.
    pub(super) is_prompt: bool,
}

impl<'o> Slot<'o> {
    pub(super) fn new(out: &'o Shared, side: usize, share: &Share) -> Slot<'o> {
        let is_prompt = share.can_block();
        Slot {
            out,
            side,
            is_prompt,
        }
    }

    #[inline]
    pub(super) fn post(&self, side: &mut Side) {
        let plan = side.schedule.plan;
        if side.stdout.printed.is_empty() || plan.delivery == Delivery::Keep {
            return;
        }
        // With checksums, the missing last line already tells a reader of a failure.
        if !std::mem::replace(&mut side.has_printed, true) && !plan.stdout.has_checksums {
            begin_records();
        }
        self.out
            .lock()
            .take_one(self.side, &mut side.stdout.printed);
    }
}

/// Counts what one side reads of a regular file.
struct Counted(Box<dyn Source>, Arc<Share>);

impl Source for Counted {}

impl Read for Counted {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(buffer)?;
        self.1.read_bytes.fetch_add(count as u64, Relaxed);
        Ok(count)
    }
}

struct Prompt {
    file: SystemFile,
    out: Shared,
    share: Arc<Share>,
    /// Whether a peek has already waited for the next read.
    is_ready: bool,
}

/// An opener for each side. One may wait for the other to open a named pipe, so each flushes first.
pub(super) fn for_both_sides(open: Opener, out: &Shared, share: &Share) -> [Opener; 2] {
    let openers = intake::shared(open);
    std::array::from_fn(|side| -> Opener {
        let open = openers[side].clone();
        let gauge = share.gauges[side].clone();
        let out = out.clone();
        Arc::new(move |path| {
            // The side that opens the file meets the same error.
            let _ = flush(&out);
            open(path).map(|source| gauge.attach(source))
        })
    })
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
    // The side that is behind flushes when it gets here.
    if out.is_even() && out.flush().is_err() || out.is_closed() {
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

    fn twins(&self) -> Option<io::Result<[Box<dyn Source>; 2]>> {
        let counted = |[first, second]: [Box<dyn Source>; 2]| -> [Box<dyn Source>; 2] {
            [Box::new(Counted(first, self.share.clone())), second]
        };
        Some(self.file.twins()?.map(counted))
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
