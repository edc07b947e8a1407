//! A job that writes the log, so that the node goes on while the disk is busy.

use super::adopt::Adoptions;
use super::compactor::{Cause, Compactor};
use crate::logbook::Logbook;
use crate::storage::aside::{self, Reason, SetAside};
use crate::storage::change::Change;
use crate::storage::cut::{Cut, CutReceiver};
use crate::storage::files::Files;
use crate::storage::volume::Volume;
use crate::storage::witness::Witness;
use crate::system::Level;
use crate::system::{Bell, Next, Pending, Promise, System, Task};
use pasc_host::batch::Batch;
use pasc_host::compact::Origin;
use pasc_host::log::Log;
use pasc_host::store::Store;
use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

/// The least time between two syncs of the file that says where the journal ends (`pasc_host::mark`), or
/// two looks at the free space.
const UPKEEP: Duration = Duration::from_secs(1);
/// On a slow disk, the time between them is this many times what they take.
const UPKEEP_RATIO: u32 = 100;

/// Snapshots from memory that replace damaged files.
pub(crate) struct Snapshots {
    pub(crate) change: Change,
    /// The address and epoch of each process.
    pub(crate) epochs: Vec<(String, u64)>,
}

/// What the job is asked for.
pub(super) struct Order {
    pub(super) batch: Batch,
    /// About what snapshots would take after this batch.
    pub(super) state_bytes: u64,
    /// Whether to keep a copy of the files as they are before this batch.
    pub(super) sets_aside: bool,
    /// If the files must be replaced: the state after this batch.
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
    written: Pending<Written>,
    bell: Bell,
    shared: Arc<Shared>,
}

/// What the job needs besides the log.
pub(crate) struct Needs {
    pub(crate) volume: Arc<Volume>,
    /// The processes that keep anything.
    pub(crate) origins: Vec<Origin>,
    pub(crate) log_bytes: u64,
    pub(crate) logbook: Logbook,
}

pub(super) struct Shared {
    pub(super) needs: Needs,
    /// Set when the disk is full and the node has caught up, so it no longer needs the damaged files it set aside.
    pub(super) may_delete_aside: AtomicBool,
    /// The directories that were set aside, as the job has last found them, and whether it should look again.
    set_aside: Mutex<Vec<SetAside>>,
    is_list_wanted: AtomicBool,
    pub(super) adoptions: Adoptions,
    is_damaged: AtomicBool,
    has_order: AtomicBool,
}

impl Writer {
    /// Starts the job. `log` holds the files of earlier runs.
    pub(super) fn start(
        store: Store<Files>,
        log: &Log,
        state_bytes: u64,
        needs: Needs,
    ) -> io::Result<Writer> {
        let (orders, to_do) = channel();
        let (done, written) = Pending::promised();

        needs.volume.room.set_patience(true);
        let shared = Arc::new(Shared {
            set_aside: Mutex::new(aside::list(&needs.volume.files)),
            is_list_wanted: AtomicBool::new(false),
            needs,
            may_delete_aside: AtomicBool::new(false),
            adoptions: Adoptions::default(),
            is_damaged: AtomicBool::new(false),
            has_order: AtomicBool::new(false),
        });
        let mut worker = Worker {
            compactor: Compactor::start(&shared, &store, log, state_bytes),
            listed: store.file(),
            witness: Witness::open(shared.files(), &store)?,
            store,
            shared: shared.clone(),
            is_mark_behind: false,
            next_upkeep: 0,
            orders: to_do,
            done,
        };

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

    /// Hands a batch over.
    pub(super) fn commit(&self, order: Order) {
        debug_assert!(!self.has_order(), "a batch is already being written");
        self.shared.has_order.store(true, Ordering::Relaxed);
        // If the job is gone, `written` says so.
        let _ = self.orders.send(Some(order));
        (self.bell)();
    }

    /// Asks the job to note on the disk that no batch follows, and returns whether it has ended.
    pub(super) fn stop(&self) -> bool {
        debug_assert!(
            !self.has_order(),
            "the job is stopped while it writes a batch"
        );
        (self.orders.send(None).map(|()| (self.bell)())).is_err()
    }

    /// From now on, a write fails instead of waiting for room.
    pub(super) fn lose_patience(&self) {
        self.volume().room.set_patience(false);
    }

    pub(super) fn volume(&self) -> &Arc<Volume> {
        &self.shared.needs.volume
    }

    pub(super) fn look_for_missing_files(&self) {
        if let Some(name) = self.volume().missing_file()
            && self.shared.files().exists()
        {
            self.shared
                .found_damage(&format!("`{name}` was deleted or moved"));
        }
    }

    /// The loop must not wait for the disk, so this returns the last list, and has the job make a new one.
    pub(super) fn set_aside(&self) -> Vec<SetAside> {
        let all = self.shared.lock_list().clone();
        if !all.is_empty() && !self.shared.is_list_wanted.swap(true, Ordering::SeqCst) {
            (self.bell)();
        }
        all
    }

    pub(super) fn allow_deleting_aside(&self) {
        self.shared.may_delete_aside.store(true, Ordering::SeqCst);
    }

    /// The batch that was handed over, if it is written by now.
    pub(super) fn written(&self) -> Option<Written> {
        self.written
            .poll()
            .unwrap_or_else(|_| Some(Err(lost_job())))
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
        self.volume().room.is_lacking()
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
fn lost_job() -> io::Error {
    io::Error::new(
        ErrorKind::InvalidData,
        "the thread that writes it has ended",
    )
}

struct Worker {
    store: Store<Files>,
    witness: Witness,
    shared: Arc<Shared>,
    compactor: Compactor,
    /// The newest file of the log that the manifest has.
    listed: u64,
    /// Whether a batch was written since the mark was synced.
    is_mark_behind: bool,
    /// An uptime.
    next_upkeep: u64,
    orders: Receiver<Option<Order>>,
    done: Promise<Written>,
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
            let is_unheard = !self.done.deliver(written);
            self.shared.system().wake();
            if has_failed || is_unheard {
                return Next::Never;
            }
        }
        // If this fails, the next start only has doubts about the end of the log.
        let _ = self.store.stop();
        Next::Never
    }

    /// Syncs the mark and looks after the space if that is due, and returns when to do so again.
    fn keep_up(&mut self) -> io::Result<Next> {
        if self.shared.is_list_wanted.load(Ordering::Relaxed) {
            self.shared.list_aside();
        }
        while self.is_mark_behind || self.compactor.needs_upkeep() {
            let now = self.shared.system().uptime();
            if now < self.next_upkeep {
                return Ok(Next::Within(Duration::from_micros(self.next_upkeep - now)));
            }
            if std::mem::take(&mut self.is_mark_behind) {
                self.store.sync_mark()?;
            }
            let pause =
                (self.shared.system().elapsed(now) * UPKEEP_RATIO).clamp(UPKEEP, 30 * UPKEEP);
            if self.shared.may_delete_aside.swap(false, Ordering::SeqCst)
                && self.shared.needs.volume.room.is_lacking()
            {
                self.shared.delete_aside();
            }
            self.compact_if_due(true)?;
            self.next_upkeep = self.shared.system().uptime() + pause.as_micros() as u64;
        }
        Ok(Next::AtBell)
    }

    fn compact_if_due(&mut self, surveys: bool) -> io::Result<()> {
        if let Some(cause) = self.compactor.poll(self.store.file(), surveys)?
            && !self.shared.is_damaged.load(Ordering::SeqCst)
            && self.shared.system().has_spare_descriptors()
        {
            if cause == Cause::Space {
                self.shared.needs.volume.room.drop_spare();
            }
            let before = self.rotate()?;
            self.compactor.begin(before, cause);
        }
        Ok(())
    }

    fn rotate(&mut self) -> io::Result<u64> {
        let file = self.store.rotate(self.store.connections())?;
        debug_assert!(
            file > self.listed,
            "the manifest already has the new file of the log"
        );
        self.follow_store().map(|()| file)
    }

    /// A new file of the log goes into the manifest before anything in it is acknowledged.
    fn follow_store(&mut self) -> io::Result<()> {
        debug_assert!(
            self.store.file() >= self.listed,
            "the log has gone back to an earlier file"
        );
        if std::mem::replace(&mut self.listed, self.store.file()) != self.listed {
            let mut change = Change::new(&self.shared.needs.volume);
            change.add_log(self.listed);
            change.commit()?;
        }
        self.witness.follow(self.shared.files(), &self.store)
    }

    fn complete(&mut self, mut order: Order) -> Written {
        let checksum = self.write(&mut order)?;
        for receive in order.cuts {
            receive(Cut::open(&self.shared.needs.volume, &self.store));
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
        if order.sets_aside {
            self.set_files_aside()?;
        }
        let (length, began) = (order.batch.length(), self.shared.system().uptime());
        self.store.commit(&mut order.batch)?;
        self.shared
            .system()
            .note_sync(self.shared.system().elapsed(began));
        self.follow_store()?;
        let checksum = self.witness.last_checksum(&self.store, length)?;
        self.compactor.note_batch(length as u64, order.state_bytes);
        self.is_mark_behind = true;
        if let Some(snapshots) = order.snapshots.take() {
            self.repair(snapshots)?;
        } else if self.store.is_deleted()? {
            self.shared
                .found_damage("the current file of the log was deleted or moved");
        } else {
            self.compact_if_due(false)?;
        }
        Ok(checksum)
    }

    fn set_files_aside(&mut self) -> io::Result<()> {
        self.compactor.wait()?;
        let _no_adoption = self.shared.lock_snapshots();
        let keep = || aside::keep(self.shared.files(), Reason::Diverged);
        let text = match self.shared.needs.volume.room.insist("", keep) {
            Ok(aside) => format!("the old files are kept in {}", aside.display()),
            // The batch would replace what may be the only copy of a write.
            Err(error) if crate::error::is_full(&error) => return Err(error),
            Err(error) => format!("cannot keep the old files: {error}"),
        };
        self.shared.needs.logbook.write(Level::Warning, &text);
        self.shared.list_aside();
        Ok(())
    }

    fn repair(&mut self, mut snapshots: Snapshots) -> io::Result<()> {
        self.compactor.wait()?;
        // It may lie on the same bad sectors.
        self.shared.needs.volume.room.drop_spare();
        let first = self.rotate()?;
        let _no_adoption = self.shared.lock_for(&mut snapshots)?;
        snapshots.change.drop_log_before(first, false);
        snapshots.change.commit()?;
        self.compactor.restart_at(first);
        if self.shared.is_damaged.swap(false, Ordering::SeqCst) {
            self.shared.needs.logbook.write(
                Level::Info,
                "replaced the damaged files with snapshots from memory",
            );
        }
        Ok(())
    }
}

impl Shared {
    pub(super) fn files(&self) -> &Files {
        &self.needs.volume.files
    }

    pub(super) fn system(&self) -> &Arc<dyn System> {
        self.files().system()
    }

    fn lock_list(&self) -> MutexGuard<'_, Vec<SetAside>> {
        self.set_aside
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    fn list_aside(&self) {
        self.is_list_wanted.store(false, Ordering::SeqCst);
        let all = aside::list(self.files());
        *self.lock_list() = all;
    }

    /// Makes room at the cost of damaged files that were set aside. Returns whether there were any.
    pub(super) fn delete_aside(&self) -> bool {
        let Ok(Some(path)) = aside::delete_oldest_damaged(self.files()) else {
            return false;
        };
        self.needs.logbook.write(
            Level::Warning,
            &format!("deleted {} to make room", path.display()),
        );
        self.list_aside();
        true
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
