//! Ends processes that do not end: by the processor time that they took, so that a busy machine does not
//! turn a slow run into one that hangs.

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

/// Hundredths of a second of processor time that any run may take; most runs without a fault take less than one.
const MIN_TICKS: u64 = 50;
/// A run may also take this many times as long as the first one, which has no fault.
const SLOWDOWN: u64 = 5;
/// How long a run may take in all for each of these ticks, if it sleeps.
const TIME_PER_TICK: Duration = Duration::from_millis(600);
/// How often the watchdog looks.
const EVERY: Duration = Duration::from_millis(40);

/// What the watchdog knows of one worker.
#[derive(Default)]
pub(crate) struct Watch {
    running: Mutex<Option<(Pid, Instant)>>,
    hung: AtomicBool,
    /// The ticks that a run may take. The first run sets this, and is not limited itself.
    most_ticks: OnceLock<u64>,
}

impl Watch {
    /// From now on this process is watched.
    pub(crate) fn begin(&self, pid: Pid) {
        self.hung.store(false, Ordering::SeqCst);
        *self.running.lock().unwrap_or_else(PoisonError::into_inner) = Some((pid, Instant::now()));
    }

    /// It stopped; whether the watchdog ended it.
    pub(crate) fn end(&self) -> bool {
        let mut running = self.running.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((pid, _)) = running.take() {
            self.most_ticks
                .get_or_init(|| MIN_TICKS.max(SLOWDOWN * ticks(pid)));
        }
        self.hung.load(Ordering::SeqCst)
    }

    fn look(&self) {
        let mut running = self.running.lock().unwrap_or_else(PoisonError::into_inner);
        let (Some((pid, since)), Some(&most)) = (*running, self.most_ticks.get()) else {
            return;
        };
        if ticks(pid) >= most || since.elapsed() >= TIME_PER_TICK * most as u32 {
            self.hung.store(true, Ordering::SeqCst);
            // It may have stopped just now.
            let _ = kill(pid, Signal::SIGKILL);
            *running = None;
        }
    }
}

/// Runs `work` while a thread watches the processes of all `watches`.
pub(crate) fn with_watchdog<T>(watches: &[Watch], work: impl FnOnce() -> T) -> T {
    let (alive, ended) = mpsc::channel::<()>();
    std::thread::scope(|scope| {
        scope.spawn(move || {
            while ended.recv_timeout(EVERY) == Err(RecvTimeoutError::Timeout) {
                watches.iter().for_each(Watch::look);
            }
        });
        // Dropping the sender ends the thread, even if `work` panics.
        let _alive = alive;
        work()
    })
}

/// The processor time of a process so far, in hundredths of a second.
pub fn ticks(pid: Pid) -> u64 {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    // The name in parentheses may hold blanks; after it, user and system time are fields 11 and 12.
    let after = stat.rsplit(')').next().unwrap_or_default();
    let fields = after.split_whitespace().skip(11).take(2);
    fields.filter_map(|field| field.parse::<u64>().ok()).sum()
}
