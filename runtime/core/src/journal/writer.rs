//! A job that writes the log, so that the node goes on while the disk is busy.

use super::adopt::Adoptions;
use crate::error::{MEMORY_ADVICE, is_full, lacks_descriptors};
use crate::logbook::Logbook;
use crate::storage::cut::{Cut, CutReceiver};
use crate::storage::directory::copy_aside;
use crate::storage::files::Files;
use crate::storage::room::Room;
use crate::storage::witness::Witness;
use crate::system::Level;
use crate::system::{Bell, Next, Pending, System, Task};
use pasc_host::batch::Batch;
use pasc_host::compact::{Lost, Origin, compact_with, rewrite};
use pasc_host::log::{Log, Unusable};
use pasc_host::store::Store;
use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::sync::{Arc, Weak};
use std::time::Duration;

/// Each start begins a file. If there are more, they are made one snapshot.
const MOST_FILES: u64 = 16;

/// The least time between two syncs of the mark, or two attempts to refill the reserve.
const UPKEEP: Duration = Duration::from_secs(1);
/// On a slow disk, the time between them is this many times what they take.
const UPKEEP_RATIO: u32 = 100;

/// The address and snapshot of each process that keeps its state.
pub(crate) type Snapshots = Vec<(String, Vec<u8>)>;

/// What the job is asked for.
pub(super) struct Order {
    pub(super) batch: Batch,
    /// Whether to keep a copy of the files as they are before this batch.
    pub(super) sets_aside: bool,
    /// If the files are damaged: the state after this batch.
    pub(super) snapshots: Option<Snapshots>,
    /// The backups that want the files as they are after this batch.
    pub(super) cuts: Vec<CutReceiver>,
}

/// The answer to an order that was done.
pub(super) struct Receipt {
    /// The checksum of the batch, as read from the log.
    pub(super) checksum: u32,
    /// Whether a restart would find it.
    pub(super) is_safe: bool,
    /// The batch, empty again.
    pub(super) spare: Batch,
}

pub(super) type Written = io::Result<Receipt>;

/// The job, as the node sees it.
pub(super) struct Writer {
    /// `None` asks it to end.
    orders: Sender<Option<Order>>,
    written: Receiver<Written>,
    bell: Bell,
    shared: Arc<Shared>,
}

/// What the job needs besides the log.
pub(crate) struct Needs {
    pub(crate) files: Files,
    pub(crate) room: Arc<Room>,
    /// The processes that keep anything.
    pub(crate) origins: Vec<Origin>,
    pub(crate) log_bytes: u64,
    pub(crate) logbook: Logbook,
}

pub(super) struct Shared {
    needs: Needs,
    pub(super) adoptions: Adoptions,
    is_damaged: AtomicBool,
    has_order: AtomicBool,
}

impl Writer {
    /// Starts the job. `log` holds the files of earlier runs.
    pub(super) fn start(store: Store<Files>, log: &Log, needs: Needs) -> io::Result<Writer> {
        let (orders, to_do) = channel();
        let (done, written) = channel();

        needs.room.refill();
        needs.room.set_patience(true);
        let shared = Arc::new(Shared {
            needs,
            adoptions: Adoptions::default(),
            is_damaged: AtomicBool::new(false),
            has_order: AtomicBool::new(false),
        });
        let mut worker = Worker {
            oldest: store.file() - log.segments.len() as u64,
            witness: Witness::open(&shared.needs.files, &store)?,
            store,
            shared: shared.clone(),
            length: log.length(),
            longest: shared.needs.log_bytes,
            compaction: None,
            is_mark_behind: false,
            next_upkeep: 0,
            orders: to_do,
            done,
        };
        if worker.is_long() {
            worker.start_compaction();
        }
        let bell = shared
            .system()
            .spawn(Task::Log, Box::new(move || worker.work()))?;
        Ok(Writer {
            orders,
            written,
            bell,
            shared,
        })
    }

    /// Hands a batch over. There must be none under way.
    pub(super) fn commit(&self, order: Order) {
        self.shared.has_order.store(true, Ordering::Relaxed);
        // If the job is gone, `written` says so.
        let _ = self.orders.send(Some(order));
        (self.bell)();
    }

    /// Asks the job to note on the disk that no batch follows, and returns whether it has ended. There must be none under way.
    pub(super) fn stop(&self) -> bool {
        (self.orders.send(None).map(|()| (self.bell)())).is_err()
    }

    /// From now on, a write fails instead of waiting for room.
    pub(super) fn lose_patience(&self) {
        self.shared.needs.room.set_patience(false);
    }

    pub(super) fn files(&self) -> &Files {
        self.shared.files()
    }

    /// The batch that was handed over, if it is written by now.
    pub(super) fn written(&self) -> Option<Written> {
        match self.written.try_recv() {
            Err(TryRecvError::Empty) => None,
            written => Some(written.unwrap_or_else(|_| Err(panicked()))),
        }
    }

    /// Ends the job after the batch that is under way, and waits for it and for a compaction.
    pub(super) fn join(self) {
        self.lose_patience();
        let system = self.shared.system().clone();
        // Every job that may change the files holds a reference.
        let shared = self.shared();
        drop(self);
        while shared.strong_count() > 0 {
            system.sleep(Duration::from_millis(1));
        }
    }

    /// False once the batch is written, even if the node has been too busy to read the answer.
    pub(super) fn has_order(&self) -> bool {
        self.shared.has_order.load(Ordering::Relaxed)
    }

    pub(super) fn lacks_room(&self) -> bool {
        self.shared.needs.room.is_lacking()
    }

    /// Whether the files could not be recovered as they are, so that the next order must bring snapshots.
    pub(super) fn is_damaged(&self) -> bool {
        self.shared.is_damaged.load(Ordering::SeqCst)
    }

    pub(super) fn shared(&self) -> Weak<Shared> {
        Arc::downgrade(&self.shared)
    }
}

/// Like a panic of the loop, this counts as corruption.
fn panicked() -> io::Error {
    io::Error::new(
        ErrorKind::InvalidData,
        "the thread that writes it has ended",
    )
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
    compaction: Option<Pending<u64>>,
    /// Whether a batch was written since the mark was synced.
    is_mark_behind: bool,
    /// An uptime.
    next_upkeep: u64,
    orders: Receiver<Option<Order>>,
    done: Sender<Written>,
}

impl Worker {
    /// Carries out the orders that wait, with the upkeep between them.
    fn work(&mut self) -> Next {
        loop {
            let written = match self.keep_up().map(|next| (next, self.orders.try_recv())) {
                Ok((_, Ok(Some(order)))) => self.complete(order),
                Ok((next, Err(TryRecvError::Empty))) => return next,
                Ok(_) => break,
                Err(error) => Err(error),
            };
            let has_failed = written.is_err();
            self.shared.has_order.store(false, Ordering::Relaxed);
            let is_unheard = self.done.send(written).is_err();
            self.shared.system().wake();
            if has_failed || is_unheard {
                return Next::Never;
            }
        }
        // If this fails, the next start only has doubts about the end of the log.
        let _ = self.store.stop();
        Next::Never
    }

    /// Syncs the mark and refills the reserve if that is due, and returns when to do so again.
    fn keep_up(&mut self) -> io::Result<Next> {
        let (room, system) = (&self.shared.needs.room, self.shared.system());
        while self.is_mark_behind || room.is_lacking() {
            let now = system.uptime();
            if now < self.next_upkeep {
                return Ok(Next::Within(Duration::from_micros(self.next_upkeep - now)));
            }
            if std::mem::take(&mut self.is_mark_behind) {
                self.store.sync_mark()?;
            }
            // Somebody may also have deleted the reserve.
            room.refill();
            let pause = (system.elapsed(now) * UPKEEP_RATIO).clamp(UPKEEP, 30 * UPKEEP);
            self.next_upkeep = now + pause.as_micros() as u64;
        }
        Ok(Next::AtBell)
    }

    /// Takes the result of a compaction that has ended, or that must end first.
    fn collect_compaction(&mut self, waits: bool) -> io::Result<()> {
        while let Some(compaction) = &self.compaction {
            match compaction.poll()? {
                Some(size) => {
                    (self.compaction, self.longest) =
                        (None, self.shared.needs.log_bytes.max(size / 4))
                }
                None if waits => self.shared.system().sleep(Duration::from_millis(5)),
                None => break,
            }
        }
        Ok(())
    }

    fn complete(&mut self, mut order: Order) -> Written {
        let checksum = self.write(&mut order)?;
        for receive in order.cuts {
            receive(Cut::open(self.shared.files(), &self.store));
        }
        order.batch.clear();
        Ok(Receipt {
            checksum,
            is_safe: !self.shared.is_damaged.load(Ordering::SeqCst),
            spare: order.batch,
        })
    }

    /// Returns the checksum for the receipt.
    fn write(&mut self, order: &mut Order) -> io::Result<u32> {
        self.collect_compaction(order.sets_aside || order.snapshots.is_some())?;
        let Needs {
            files,
            room,
            logbook,
            ..
        } = &self.shared.needs;
        if order.sets_aside {
            let text = match copy_aside(files) {
                Ok(aside) => format!("the old files are kept in {}", aside.display()),
                Err(error) => format!("cannot keep the old files: {error}"),
            };
            logbook.write(Level::Warning, &text);
        }
        let length = order.batch.length();
        let (system, began) = (files.system(), files.system().uptime());
        self.store.commit(&mut order.batch)?;
        system.note_sync(system.elapsed(began));
        self.witness.follow(files, &self.store)?;
        let checksum = self.witness.last_checksum(&self.store, length)?;
        self.length += order.batch.length() as u64;
        self.is_mark_behind = true;
        if let Some(snapshots) = &mut order.snapshots {
            let _no_adoption = self.shared.lock_for(snapshots);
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
        } else if self.compaction.is_none() && self.is_long() && system.has_spare_descriptors() {
            self.store.rotate(self.store.connections())?;
            self.start_compaction();
        }
        self.witness.follow(&self.shared.needs.files, &self.store)?;
        Ok(checksum)
    }

    fn is_long(&self) -> bool {
        self.length > self.longest || self.store.file().abs_diff(self.oldest) > MOST_FILES
    }

    /// Starts a job that compacts the files before the current one. If it cannot start, the log only stays longer.
    fn start_compaction(&mut self) {
        (self.oldest, self.length) = (self.store.file(), 0);
        let (shared, before) = (self.shared.clone(), self.oldest);
        match Pending::spawn(self.shared.system(), Task::Compaction, move || {
            shared.compact(before)
        }) {
            Ok(pending) => self.compaction = Some(pending),
            Err(error) => {
                let text = format!("the log cannot be shortened: {error}");
                self.shared.needs.logbook.write(Level::Warning, &text);
            }
        }
    }
}

impl Shared {
    fn compact(&self, before: u64) -> u64 {
        let _no_adoption = self.lock_snapshots();
        let refusals = self.system().memory_refusals();
        let size = compact_with(&self.needs.files, &self.needs.origins, before, |lane| {
            self.system().move_to_lane(lane)
        });
        size.unwrap_or_else(|lost| {
            // The machine takes a record for damaged if it gets no memory to apply it.
            if self.system().memory_refusals() != refusals {
                let text = format!("the log cannot be shortened: out of memory; {MEMORY_ADVICE}");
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

    pub(super) fn files(&self) -> &Files {
        &self.needs.files
    }

    fn system(&self) -> &Arc<dyn System> {
        self.needs.files.system()
    }

    pub(super) fn found_damage(&self, text: &str) {
        self.is_damaged.store(true, Ordering::SeqCst);
        self.needs.logbook.write(
            Level::Error,
            &format!("{text}. Writing new snapshots from memory; check the disk"),
        );
        self.system().wake();
    }
}
