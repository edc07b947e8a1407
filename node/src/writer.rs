//! A thread that writes the log, so that the node goes on while the disk is busy.

use crate::files::Files;
use crate::setup::{Level, Report};
use mio::Waker;
use pasc_host::batch::Batch;
use pasc_host::compact::{Origin, compact};
use pasc_host::store::Store;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;

/// The log is compacted once it exceeds both this size and a quarter of the snapshots. Compaction rewrites the snapshots,
/// so large states would spend most of their time on it otherwise.
const LOG_BYTES: u64 = 64 << 20;

/// Each start begins a file. If there are more, they are made one snapshot.
const MOST_FILES: usize = 16;

/// What the thread is asked for: a batch, and the connections that are open behind it.
struct Job {
    batch: Batch,
    connections: Vec<(usize, u64)>,
}

/// A batch that is on the disk, empty again; or why it is not.
pub(crate) type Written = io::Result<Batch>;

/// The thread, as the node sees it.
pub(crate) struct Writer {
    jobs: Sender<Job>,
    written: Receiver<Written>,
    /// Whether a new file is due.
    long: Arc<AtomicBool>,
}

/// What the thread needs besides the log.
pub(crate) struct Needs {
    pub(crate) files: Files,
    /// The processes that keep anything.
    pub(crate) origins: Arc<Vec<Origin>>,
    pub(crate) waker: Arc<Waker>,
    pub(crate) report: Arc<Report>,
    /// The length and number of the files of earlier runs.
    pub(crate) earlier: (u64, usize),
}

impl Writer {
    pub(crate) fn start(store: Store<Files>, needs: Needs) -> io::Result<Writer> {
        let (jobs, to_do) = channel();
        let (done, written) = channel();
        let long = Arc::new(AtomicBool::new(false));
        let flag = long.clone();
        let work = move || work(store, &needs, &flag, &to_do, &done);
        thread::Builder::new().name("log".to_owned()).spawn(work)?;
        Ok(Writer {
            jobs,
            written,
            long,
        })
    }

    /// Hands a batch over. There must be none under way.
    pub(crate) fn commit(&self, batch: Batch, connections: impl Fn() -> Vec<(usize, u64)>) {
        let connections = match self.long.load(Ordering::Relaxed) {
            true => connections(),
            false => Vec::new(),
        };
        // If the thread is gone, `written` says so.
        let _ = self.jobs.send(Job { batch, connections });
    }

    /// The batch that was handed over, if it is written by now.
    pub(crate) fn written(&self) -> Option<Written> {
        use std::sync::mpsc::TryRecvError;
        match self.written.try_recv() {
            Ok(written) => Some(written),
            Err(TryRecvError::Empty) => None,
            Err(TryRecvError::Disconnected) => {
                Some(Err(io::Error::other("the thread that writes it has ended")))
            }
        }
    }

    /// Waits for the batch that was handed over.
    pub(crate) fn wait(&self) -> Written {
        let gone = |_| Err(io::Error::other("the thread that writes it has ended"));
        self.written.recv().unwrap_or_else(gone)
    }
}

fn work(
    mut store: Store<Files>,
    needs: &Needs,
    long: &AtomicBool,
    jobs: &Receiver<Job>,
    done: &Sender<Written>,
) {
    let longest = Arc::new(AtomicU64::new(LOG_BYTES));
    if needs.earlier.0 > LOG_BYTES || needs.earlier.1 > MOST_FILES {
        // If that fails, the log is only longer than it has to be.
        let _ = compact_before(store.file(), needs, &longest);
    }
    while let Ok(Job {
        mut batch,
        connections,
    }) = jobs.recv()
    {
        let mut written = store.commit(&mut batch);
        if written.is_ok() && long.swap(false, Ordering::Relaxed) {
            written = store
                .rotate(connections)
                .and_then(|file| compact_before(file, needs, &longest));
        }
        let is_long = store.length() > longest.load(Ordering::Relaxed);
        long.store(is_long, Ordering::Relaxed);
        batch.clear();
        let failed = written.is_err();
        if done.send(written.map(|()| batch)).is_err() || needs.waker.wake().is_err() || failed {
            return;
        }
    }
}

/// Starts a thread that compacts the files before this one. When it is done, it sets how long the log may grow next.
fn compact_before(file: u64, needs: &Needs, longest: &Arc<AtomicU64>) -> io::Result<()> {
    longest.store(u64::MAX, Ordering::Relaxed);
    let (files, origins) = (needs.files.clone(), needs.origins.clone());
    let (report, longest) = (needs.report.clone(), longest.clone());
    let work = move || {
        let size = compact(&files, &origins, file).unwrap_or_else(|lost| {
            report(
                Level::Warning,
                &format!("the log cannot be shortened: {lost}"),
            );
            0
        });
        release_memory();
        longest.store(LOG_BYTES.max(size / 4), Ordering::Relaxed);
    };
    thread::Builder::new()
        .name("snapshots".to_owned())
        .spawn(work)
        .map(drop)
}

/// Returns freed memory to the system. glibc would otherwise keep the buffers of a compaction for good.
#[allow(unsafe_code, reason = "no safe interface exists")]
fn release_memory() {
    // SAFETY: `malloc_trim` is thread-safe, and touches only memory that is free.
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    unsafe {
        nix::libc::malloc_trim(0);
    }
}
