//! The threads that are watched, and the signs of life that they give.
//!
//! A watched thread never sleeps for more than a second at a time, so an idle one gives signs too, and a lost wake-up
//! only delays it. On any other thread, these functions just wait.

use super::system;
use std::cell::OnceCell;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, RecvError, RecvTimeoutError};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// The longest that a thread may wait in [`rest`].
pub(crate) const LONGEST_REST: Duration = Duration::from_secs(1);

/// The thread that recovers the supervised node, and then runs its loop.
pub(super) const MAIN: &str = "main";
/// Handlers need as much stack on any thread as on the main one.
const HANDLER_STACK_BYTES: usize = 64 << 20;

static ALL: Mutex<Vec<Weak<Watched>>> = Mutex::new(Vec::new());

thread_local! {
    static OWN: OnceCell<Arc<Watched>> = const { OnceCell::new() };
}

/// One thread. Only that thread writes to it.
#[derive(Default)]
pub(super) struct Watched {
    pub(super) name: String,
    pub(super) id: system::ThreadId,
    pub(super) is_main: bool,
    pub(super) runs_handlers: bool,
    pub(super) catches_panic: AtomicBool,
    pub(super) beats: AtomicU64,
    /// Counts the beginnings and ends of rests, so it is odd during one.
    pub(super) rests: AtomicU64,
    /// For how many rests in a row its queue has been empty.
    pub(super) empty_rests: AtomicU64,
    pub(super) is_loop: AtomicBool,
}

impl Watched {
    pub(super) fn is_resting(&self) -> bool {
        self.rests.load(Relaxed) % 2 == 1
    }
}

/// Watches the calling thread until it ends.
pub(super) fn enrol(name: &str, runs_handlers: bool) {
    let watched = Arc::new(Watched {
        name: name.to_owned(),
        id: system::thread_id(),
        is_main: name == MAIN,
        runs_handlers,
        ..Watched::default()
    });
    let mut all = ALL.lock().unwrap_or_else(PoisonError::into_inner);
    all.retain(|thread| thread.strong_count() > 0);
    all.push(Arc::downgrade(&watched));
    OWN.with(|own| _ = own.set(watched));
}

pub(super) fn all() -> Vec<Arc<Watched>> {
    let all = ALL.lock().unwrap_or_else(PoisonError::into_inner);
    all.iter().filter_map(Weak::upgrade).collect()
}

pub(super) fn with_own<T>(act: impl FnOnce(&Watched) -> T) -> Option<T> {
    let acted = OWN.try_with(|own| own.get().map(|own| act(own)));
    acted.ok().flatten()
}

pub(super) fn is_main() -> bool {
    with_own(|own| own.is_main) == Some(true)
}

/// Whether the node cannot go on after a panic of the calling thread.
pub fn is_panic_fatal() -> bool {
    with_own(|own| own.catches_panic.load(Relaxed)) == Some(false)
}

/// Does work whose panic is no reason to restart the node.
pub fn catch_panic<T>(work: impl FnOnce() -> T) -> thread::Result<T> {
    with_own(|own| own.catches_panic.store(true, Relaxed));
    let result = catch_unwind(AssertUnwindSafe(work));
    with_own(|own| own.catches_panic.store(false, Relaxed));
    result
}

/// Starts a watched thread. It may wait for files and sockets as long as they take, but must wait for work with
/// [`receive`], [`sleep`] or [`rest`].
pub fn spawn<T: Send + 'static>(
    name: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<JoinHandle<T>> {
    start(thread::Builder::new(), name, false, work)
}

/// Like [`spawn`], for a thread that runs handlers.
pub(crate) fn spawn_for_handlers<T: Send + 'static>(
    name: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<JoinHandle<T>> {
    let builder = thread::Builder::new().stack_size(HANDLER_STACK_BYTES);
    start(builder, name, true, work)
}

fn start<T: Send + 'static>(
    builder: thread::Builder,
    name: &str,
    runs_handlers: bool,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<JoinHandle<T>> {
    let own_name = name.to_owned();
    let thread = builder.name(name.to_owned()).spawn(move || {
        enrol(&own_name, runs_handlers);
        crate::cores::release_core();
        work()
    });
    thread.map_err(|error| crate::memory::thread_refused(name, &error))
}

/// Says that the calling thread has made progress.
pub fn beat() {
    with_own(|own| increment(&own.beats));
}

/// Like [`beat`], but also says that the thread is between tasks, and so holds no locks.
pub fn beat_between_tasks() {
    rest(|| ());
}

/// Runs a wait that ends within [`LONGEST_REST`].
pub(crate) fn rest<T>(wait: impl FnOnce() -> T) -> T {
    with_own(|own| increment(&own.rests));
    let result = wait();
    with_own(|own| increment(&own.rests));
    result
}

pub fn sleep(mut time: Duration) {
    while !time.is_zero() {
        let part = time.min(LONGEST_REST);
        rest(|| thread::sleep(part));
        time -= part;
    }
}

/// Waits for the next item of a queue.
pub(crate) fn receive<T>(queue: &Receiver<T>) -> Result<T, RecvError> {
    loop {
        match receive_within(queue, LONGEST_REST) {
            Err(RecvTimeoutError::Timeout) => {}
            received => return received.map_err(|_| RecvError),
        }
    }
}

/// The same, but it gives up after this time or after [`LONGEST_REST`].
pub(crate) fn receive_within<T>(
    queue: &Receiver<T>,
    time: Duration,
) -> Result<T, RecvTimeoutError> {
    let received = rest(|| queue.recv_timeout(time.min(LONGEST_REST)));
    with_own(|own| match received {
        Ok(_) => own.empty_rests.store(0, Relaxed),
        Err(_) => increment(&own.empty_rests),
    });
    received
}

/// A counter with one writer needs no locked instruction.
fn increment(counter: &AtomicU64) {
    counter.store(counter.load(Relaxed).wrapping_add(1), Relaxed);
}
