//! A thread that writes the log, so that the node goes on while the disk is busy.

use super::adopt::Adoptions;
use super::cut::{Cut, CutReceiver};
use super::directory::copy_aside;
use super::files::Files;
use super::room::Room;
use super::witness::Witness;
use crate::cores::move_to_lane;
use crate::error::is_full;
use crate::error::lacks_descriptors;
use crate::logbook::Logbook;
use crate::setup::Level;
use crate::{memory, watchdog};
use mio::Waker;
use pasc_host::batch::Batch;
use pasc_host::compact::{Lost, Origin, compact_with, rewrite};
use pasc_host::log::{Log, Unusable};
use pasc_host::store::Store;
use prometheus::{Histogram, HistogramOpts};
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, TryRecvError, channel};
use std::sync::{Arc, Weak};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// The log is compacted once it exceeds both this size and a quarter of the snapshots. Compaction rewrites the snapshots,
/// so large states would spend most of their time on it otherwise.
const LOG_BYTES: u64 = 64 << 20;

/// Each start begins a file. If there are more, they are made one snapshot.
const MOST_FILES: u64 = 16;

/// The least time between two syncs of the mark, or two attempts to refill the reserve.
const UPKEEP: Duration = Duration::from_secs(1);
/// On a slow disk, the time between them is this many times what they take.
const UPKEEP_RATIO: u32 = 100;

/// The buckets of the sync latency, in seconds.
const BUCKETS: [f64; 12] = [
    0.0003, 0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1.0, 3.0, 10.0, 30.0, 100.0,
];

/// The address and snapshot of each process that keeps its state.
pub(crate) type Snapshots = Vec<(String, Vec<u8>)>;

/// What the thread is asked for.
pub(super) struct Job {
    pub(super) batch: Batch,
    /// Whether to keep a copy of the files as they are before this batch.
    pub(super) sets_aside: bool,
    /// If the files are damaged: the state after this batch.
    pub(super) snapshots: Option<Snapshots>,
    /// The backups that want the files as they are after this batch.
    pub(super) cuts: Vec<CutReceiver>,
}

/// The answer to a job that was done.
pub(super) struct Receipt {
    /// The checksum of the batch, as read from the log.
    pub(super) checksum: u32,
    /// Whether a restart would find it.
    pub(super) is_safe: bool,
    /// The batch, empty again.
    pub(super) spare: Batch,
}

pub(super) type Written = io::Result<Receipt>;

/// The thread, as the node sees it.
pub(super) struct Writer {
    /// `None` asks it to end.
    jobs: Sender<Option<Job>>,
    written: Receiver<Written>,
    shared: Arc<Shared>,
}

/// What the thread needs besides the log.
pub(super) struct Needs {
    pub(super) files: Files,
    pub(super) room: Arc<Room>,
    /// The processes that keep anything.
    pub(super) origins: Vec<Origin>,
    pub(super) waker: Arc<Waker>,
    pub(super) logbook: Logbook,
}

pub(super) struct Shared {
    needs: Needs,
    pub(super) adoptions: Adoptions,
    is_damaged: AtomicBool,
    has_job: AtomicBool,
    latency: Histogram,
}

impl Writer {
    /// Starts the thread. `log` holds the files of earlier runs.
    pub(super) fn start(store: Store<Files>, log: &Log, needs: Needs) -> io::Result<Writer> {
        let (jobs, to_do) = channel();
        let (done, written) = channel();
        let latency = HistogramOpts::new(
            "pasc_sync_duration_seconds",
            "Time to write and sync a batch.",
        );
        let latency =
            Histogram::with_opts(latency.buckets(BUCKETS.into())).map_err(io::Error::other)?;
        needs.room.refill();
        needs.room.set_patience(true);
        let shared = Arc::new(Shared {
            needs,
            adoptions: Adoptions::default(),
            is_damaged: AtomicBool::new(false),
            has_job: AtomicBool::new(false),
            latency,
        });
        let worker = Worker {
            oldest: store.file() - log.segments.len() as u64,
            witness: Witness::open(&shared.needs.files, &store)?,
            store,
            shared: shared.clone(),
            length: log.length(),
            longest: LOG_BYTES,
            compaction: None,
            is_mark_behind: false,
            next_upkeep: Instant::now(),
        };
        watchdog::spawn("log", move || worker.run(&to_do, &done))?;
        Ok(Writer {
            jobs,
            written,
            shared,
        })
    }

    /// Hands a batch over. There must be none under way.
    pub(super) fn commit(&self, job: Job) {
        self.shared.has_job.store(true, Ordering::Relaxed);
        // If the thread is gone, `written` says so.
        let _ = self.jobs.send(Some(job));
    }

    /// The batch that was handed over, if it is written by now.
    pub(super) fn written(&self) -> Option<Written> {
        match self.written.try_recv() {
            Err(TryRecvError::Empty) => None,
            written => Some(written.unwrap_or_else(|_| Err(panicked()))),
        }
    }

    /// Ends the thread, and notes on the disk that no batch follows. There must be none under way.
    pub(super) fn stop(&self) {
        self.shared.needs.room.set_patience(false);
        // The channel closes when the thread has ended.
        let _ = self.jobs.send(None).map(|()| self.written.recv());
    }

    /// Ends the thread after the batch that is under way, and waits for it and for a compaction.
    pub(super) fn join(self) {
        self.shared.needs.room.set_patience(false);
        // Every thread that may change the files holds a reference.
        let shared = self.shared();
        drop(self);
        while shared.strong_count() > 0 {
            std::thread::sleep(Duration::from_millis(1));
        }
    }

    /// False once the batch is written, even if the node has been too busy to read the answer.
    pub(super) fn has_job(&self) -> bool {
        self.shared.has_job.load(Ordering::Relaxed)
    }

    pub(super) fn lacks_room(&self) -> bool {
        self.shared.needs.room.is_lacking()
    }

    /// Waits for the batch that was handed over, but not for room on the disk.
    pub(super) fn wait(&self) -> Written {
        self.shared.needs.room.set_patience(false);
        self.written.recv().unwrap_or_else(|_| Err(panicked()))
    }

    /// Whether the files could not be recovered as they are, so that the next job must bring snapshots.
    pub(super) fn is_damaged(&self) -> bool {
        self.shared.is_damaged.load(Ordering::SeqCst)
    }

    pub(super) fn shared(&self) -> Weak<Shared> {
        Arc::downgrade(&self.shared)
    }

    pub(super) fn latency(&self) -> Histogram {
        self.shared.latency.clone()
    }
}

/// Like a panic of the loop, this counts as corruption.
fn panicked() -> io::Error {
    io::Error::new(
        ErrorKind::InvalidData,
        "the thread that writes it has ended",
    )
}

/// Whether a new file of the log could be opened. Failing halfway through that would end the node.
fn has_spare_descriptors() -> bool {
    let opened = [(); 4].map(|()| std::fs::File::open("/dev/null"));
    !opened
        .iter()
        .any(|file| file.as_ref().is_err_and(lacks_descriptors))
}

/// Keeps the kind of the error, which tells its cause.
fn into_io(lost: Lost) -> io::Error {
    match &lost {
        Lost::Files(Unusable::Io(_, error)) => io::Error::new(error.kind(), lost),
        _ => io::Error::other(lost),
    }
}

struct Worker {
    store: Store<Files>,
    witness: Witness,
    shared: Arc<Shared>,
    /// The first file, and the number of bytes, that no compaction has covered.
    oldest: u64,
    length: u64,
    /// The length at which the next compaction starts.
    longest: u64,
    /// Returns the size of the snapshots.
    compaction: Option<JoinHandle<u64>>,
    /// Whether a batch was written since the mark was synced.
    is_mark_behind: bool,
    next_upkeep: Instant,
}

impl Worker {
    fn run(mut self, jobs: &Receiver<Option<Job>>, done: &Sender<Written>) {
        if self.is_long() {
            self.start_compaction();
        }
        loop {
            let written = match self.keep_up_until_job(jobs) {
                Ok(Some(job)) => self.complete(job),
                Ok(None) => break,
                Err(error) => Err(error),
            };
            let failed = written.is_err();
            self.shared.has_job.store(false, Ordering::Relaxed);
            if done.send(written).is_err() || self.shared.needs.waker.wake().is_err() || failed {
                return;
            }
        }
        // If this fails, the next start only has doubts about the end of the log.
        let _ = self.store.stop();
    }

    /// Syncs the mark and refills the reserve when that is due, and returns the next job.
    fn keep_up_until_job(&mut self, jobs: &Receiver<Option<Job>>) -> io::Result<Option<Job>> {
        let room = &self.shared.needs.room;
        while self.is_mark_behind || room.is_lacking() {
            let now = Instant::now();
            if now < self.next_upkeep {
                match watchdog::receive_within(jobs, self.next_upkeep - now) {
                    Err(RecvTimeoutError::Timeout) => continue,
                    job => return Ok(job.ok().flatten()),
                }
            }
            if std::mem::take(&mut self.is_mark_behind) {
                self.store.sync_mark()?;
            }
            // Somebody may also have deleted the reserve.
            room.refill();
            self.next_upkeep = now + (now.elapsed() * UPKEEP_RATIO).clamp(UPKEEP, 30 * UPKEEP);
        }
        Ok(watchdog::receive(jobs).ok().flatten())
    }

    fn complete(&mut self, mut job: Job) -> Written {
        let checksum = self.write(&mut job)?;
        for receive in job.cuts {
            receive(Cut::open(self.shared.needs.files.path(), &self.store));
        }
        job.batch.clear();
        Ok(Receipt {
            checksum,
            is_safe: !self.shared.is_damaged.load(Ordering::SeqCst),
            spare: job.batch,
        })
    }

    /// Returns the checksum for the receipt.
    fn write(&mut self, job: &mut Job) -> io::Result<u32> {
        let needs_quiet = job.sets_aside || job.snapshots.is_some();
        if let Some(compaction) = self
            .compaction
            .take_if(|thread| needs_quiet || thread.is_finished())
        {
            self.longest = LOG_BYTES.max(compaction.join().map_err(|_| panicked())? / 4);
        }
        let Needs {
            files,
            room,
            logbook,
            ..
        } = &self.shared.needs;
        if job.sets_aside {
            let text = match copy_aside(files.path()) {
                Ok(aside) => format!("the old files are kept in {}", aside.display()),
                Err(error) => format!("cannot keep the old files: {error}"),
            };
            logbook.write(Level::Warning, &text);
        }
        let length = job.batch.length();
        self.shared
            .latency
            .observe_closure_duration(|| self.store.commit(&mut job.batch))?;
        self.witness.follow(files, &self.store)?;
        let checksum = self.witness.last_checksum(&self.store, length)?;
        self.length += job.batch.length() as u64;
        self.is_mark_behind = true;
        if let Some(snapshots) = &mut job.snapshots {
            let _no_adoption = self.shared.adoptions.lock_for(snapshots);
            (self.oldest, self.length) = (self.store.rotate(self.store.connections())?, 0);
            rewrite(&files.with_room(room), snapshots, self.oldest).map_err(into_io)?;
            self.shared.is_damaged.store(false, Ordering::SeqCst);
            logbook.write(
                Level::Info,
                "replaced the damaged files with snapshots from memory",
            );
        } else if self.store.is_deleted()? {
            self.shared
                .found_damage("the current file of the log was deleted or moved");
        } else if self.compaction.is_none() && self.is_long() && has_spare_descriptors() {
            self.store.rotate(self.store.connections())?;
            self.start_compaction();
        }
        self.witness.follow(&self.shared.needs.files, &self.store)?;
        Ok(checksum)
    }

    fn is_long(&self) -> bool {
        self.length > self.longest || self.store.file().abs_diff(self.oldest) > MOST_FILES
    }

    /// Starts a thread that compacts the files before the current one. If it cannot start, the log only stays longer.
    fn start_compaction(&mut self) {
        (self.oldest, self.length) = (self.store.file(), 0);
        let (shared, before) = (self.shared.clone(), self.oldest);
        match watchdog::spawn("snapshots", move || shared.compact(before)) {
            Ok(thread) => self.compaction = Some(thread),
            Err(error) => {
                let text = format!("the log cannot be shortened: {error}");
                self.shared.needs.logbook.write(Level::Warning, &text);
            }
        }
    }
}

impl Shared {
    fn compact(&self, before: u64) -> u64 {
        let _no_adoption = self.adoptions.lock();
        let refusals = memory::refusals();
        let size = compact_with(&self.needs.files, &self.needs.origins, before, move_to_lane);
        release_memory();
        size.unwrap_or_else(|lost| {
            // The machine takes a record for damaged if it gets no memory to apply it.
            if memory::refusals() != refusals {
                let text = format!("the log cannot be shortened: out of memory; {}", memory::ADVICE);
                self.needs.logbook.write(Level::Warning, &text);
                return 0;
            }
            let text = format!("the log cannot be shortened: {lost}");
            let lacks_room = matches!(lost, Lost::Files(Unusable::Io(_, error))
                if is_full(&error) || lacks_descriptors(&error) || error.kind() == ErrorKind::OutOfMemory);
            match lacks_room {
                true => self.needs.logbook.write(Level::Warning, &text),
                false => self.found_damage(&text),
            }
            0
        })
    }

    pub(super) fn directory(&self) -> &Path {
        self.needs.files.path()
    }

    pub(super) fn found_damage(&self, text: &str) {
        self.is_damaged.store(true, Ordering::SeqCst);
        self.needs.logbook.write(
            Level::Error,
            &format!("{text}. Writing new snapshots from memory; check the disk"),
        );
        // The loop also wakes up by itself every second.
        let _ = self.needs.waker.wake();
    }
}

/// Returns freed memory to the system. glibc would otherwise keep the buffers of a compaction for good.
#[allow(unsafe_code, reason = "no safe interface exists")]
pub(crate) fn release_memory() {
    // SAFETY: `malloc_trim` is thread-safe, and touches only memory that is free.
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    unsafe {
        nix::libc::malloc_trim(0);
    }
}
