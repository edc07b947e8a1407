//! Two physical cores for the two lanes: the calling thread stays on one, and a new thread waits for work on the other.
//!
//! A waiting thread spins briefly, because waking a sleeping one takes longer than many messages, and then sleeps.

use pasc_vm::cores::{SecondCore, has_second_core, on_each, set_second_core};
use std::hint::black_box;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicBool, AtomicPtr, Ordering};
use std::sync::{OnceLock, mpsc};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

/// How long the second thread spins for more work, and how long the first spins for it to finish. A node's cores meet for each message.
const NODE_SPINS: [Duration; 2] = [Duration::from_micros(100), Duration::from_millis(1)];
const RUN_SPINS: [Duration; 2] = [Duration::from_micros(30); 2];
/// After a fault, a sleeping thread can miss its wake-up.
const LONGEST_SLEEP: Duration = Duration::from_millis(200);
/// A side of a run may move among this many cores, so that many runs at once do not crowd on a few.
const CORES_PER_SIDE: usize = 8;
/// The second thread compiles and runs what the main thread does.
const STACK_BYTES: usize = 64 << 20;

pub const THREAD_NAME: &str = "lane-b";

static CORES: OnceLock<[usize; 2]> = OnceLock::new();

/// Why the lanes cannot have two cores.
pub enum NoSecondCore {
    /// The system is out of memory or threads.
    NoThread(io::Error),
    /// The system offers no two cores. The text says why.
    Impossible(String),
}

impl From<String> for NoSecondCore {
    fn from(why: String) -> NoSecondCore {
        NoSecondCore::Impossible(why)
    }
}

/// From now on, hardened processes on this thread run lane B on another physical core. Returns the numbers of both processors.
pub fn use_two_cores() -> Result<[usize; 2], NoSecondCore> {
    if let Some(cores) = lane_cores() {
        let is_ours = has_second_core().then_some(cores);
        return is_ours.ok_or_else(|| "another thread already uses two cores".to_owned().into());
    }
    let cores = system::choose(1)?;
    let chosen = cores.each_ref().map(|cores| cores[0]);
    start(cores, NODE_SPINS)?;
    Ok(*CORES.get_or_init(|| chosen))
}

/// Like [`use_two_cores`], but each lane gets several cores if there are enough.
pub(crate) fn share_out_cores() -> Result<(), NoSecondCore> {
    if has_second_core() {
        return Ok(());
    }
    start(system::choose(CORES_PER_SIDE)?, RUN_SPINS)
}

fn start(
    [first, second]: [Vec<usize>; 2],
    [idle_spin, spin]: [Duration; 2],
) -> Result<(), NoSecondCore> {
    let job: &'static Job = Box::leak(Box::default());
    let (caller, (tell, told)) = (thread::current(), mpsc::channel());
    let builder = thread::Builder::new().name(THREAD_NAME.to_owned());
    let worker = builder.stack_size(STACK_BYTES).spawn(move || {
        let pinned = system::pin(&second);
        if pinned.is_ok() & tell.send(pinned).is_ok() {
            job.serve(&caller, idle_spin);
        }
    });
    let worker = worker.map_err(NoSecondCore::NoThread)?;
    told.recv().map_err(|error| error.to_string())??;
    system::pin(&first)?;
    let worker = worker.thread().clone();
    set_second_core(Some(Box::leak(Box::new(Partner { job, worker, spin }))));
    Ok(())
}

/// Lets this thread run on any processor again. Threads and restarts inherit the core of their parent otherwise. A signal
/// handler may call this.
pub fn release_core() {
    if CORES.get().is_some() {
        system::unpin();
    }
}

/// The processors of lane A and lane B, if each has its own.
pub fn lane_cores() -> Option<[usize; 2]> {
    CORES.get().copied()
}

/// Moves this thread to the core of a lane, if that has its own.
pub fn move_to_lane(lane: usize) {
    if let Some(cores) = lane_cores() {
        // The main thread has been allowed to do the same.
        let _ = system::pin(&[cores[lane]]);
    }
}

/// Moves the lanes back to their cores, in case somebody has moved them. The error is a sentence.
pub fn pin_lanes() -> Result<(), String> {
    let Some([a, b]) = lane_cores().filter(|_| has_second_core()) else {
        return Ok(());
    };
    let (a, b) = on_each(|| system::pin(&[a]), || system::pin(&[b]));
    a.and(b)
        .map_err(|why| format!("a lane has lost its core: {why}"))
}

/// Where the lanes are running, for the log.
pub fn describe() -> String {
    match (lane_cores(), system::current()) {
        (Some([a, b]), _) => format!(" (lane A on core {a}, lane B on core {b})"),
        (None, Some(core)) => format!(" (on core {core})"),
        (None, None) => String::new(),
    }
}

type Work<'w> = &'w mut (dyn FnMut() + Send);

/// On its own cache lines, because both cores poll it.
#[derive(Default)]
#[repr(align(128))]
struct Job {
    /// Points to a [`Work`] while there is one, and is null once that has ended.
    work: AtomicPtr<()>,
    has_panicked: AtomicBool,
}

impl Job {
    #[allow(unsafe_code, reason = "a lasting thread cannot borrow in safe Rust")]
    fn serve(&self, caller: &Thread, spin: Duration) -> ! {
        loop {
            let posted = || self.work.load(Ordering::Acquire);
            wait_until(spin, || !posted().is_null());
            // SAFETY: `join` stores the address of a `Work` that it holds exclusively, and neither uses it nor returns, not
            // even by a panic, until this thread has stored null.
            let work = unsafe { &mut *posted().cast::<Work>() };
            if catch_unwind(AssertUnwindSafe(work)).is_err() {
                self.has_panicked.store(true, Ordering::Relaxed);
            }
            self.work.store(std::ptr::null_mut(), Ordering::Release);
            caller.unpark();
        }
    }
}

/// Only the thread that called [`use_two_cores`] has it, and the machine does not nest its calls.
struct Partner {
    job: &'static Job,
    worker: Thread,
    spin: Duration,
}

impl SecondCore for Partner {
    fn join(&self, here: &mut dyn FnMut(), mut there: Work) {
        let work = &self.job.work;
        work.store((&raw mut there).cast(), Ordering::Release);
        self.worker.unpark();
        let ended = catch_unwind(AssertUnwindSafe(here));
        wait_until(self.spin, || work.load(Ordering::Acquire).is_null());
        ended.unwrap_or_else(|panic| resume_unwind(panic));
        let has_panicked = self.job.has_panicked.load(Ordering::Relaxed);
        assert!(!has_panicked, "the thread of lane B has panicked");
    }
}

fn wait_until(spin: Duration, is_done: impl Fn() -> bool) {
    let mut start = None;
    loop {
        for _ in 0..64 {
            // Loading the condition anew keeps a flipped register from making the wait endless.
            if black_box(&is_done)() {
                return;
            }
            std::hint::spin_loop();
        }
        if start.get_or_insert_with(Instant::now).elapsed() > spin {
            thread::park_timeout(LONGEST_SLEEP);
        }
    }
}

#[cfg(target_os = "linux")]
mod system {
    use nix::sched::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
    use nix::unistd::Pid;
    use std::collections::BTreeSet;
    use std::sync::OnceLock;

    const THIS_THREAD: Pid = Pid::from_raw(0);

    static ALLOWED: OnceLock<CpuSet> = OnceLock::new();

    pub(super) fn current() -> Option<usize> {
        sched_getcpu().ok()
    }

    /// Up to `most` processors for each lane, all on different physical cores. It begins at the current processor, so that several nodes on
    /// one machine spread out.
    pub(super) fn choose(most: usize) -> Result<[Vec<usize>; 2], String> {
        let allowed = sched_getaffinity(THIS_THREAD).map_err(|error| error.to_string())?;
        let allowed = ALLOWED.get_or_init(|| allowed);
        let (start, count) = (current().unwrap_or(0), CpuSet::count());
        let all = (start..start + count).map(|processor| processor % count);
        let mut chosen = [Vec::new(), Vec::new()];
        let mut cores = BTreeSet::new();
        for processor in all.filter(|processor| allowed.is_set(*processor) == Ok(true)) {
            let lane = cores.len() % 2;
            if cores.len() < 2 * most && cores.insert(siblings(processor)?) {
                chosen[lane].push(processor);
            }
        }
        if cores.len() < 2 {
            return Err("this process may use only one physical core".to_owned());
        }
        Ok(chosen)
    }

    /// The processors that share a physical core with this one.
    fn siblings(processor: usize) -> Result<String, String> {
        let file = format!("/sys/devices/system/cpu/cpu{processor}/topology/thread_siblings_list");
        std::fs::read_to_string(&file).map_err(|error| format!("cannot read {file}: {error}"))
    }

    pub(super) fn pin(processors: &[usize]) -> Result<(), String> {
        let mut only = CpuSet::new();
        let listed = processors
            .iter()
            .try_for_each(|processor| only.set(*processor));
        listed
            .and_then(|()| sched_setaffinity(THIS_THREAD, &only))
            .map_err(|error| format!("cannot run on processor {}: {error}", processors[0]))
    }

    pub(super) fn unpin() {
        if let Some(allowed) = ALLOWED.get() {
            // Staying on one core only costs time.
            let _ = sched_setaffinity(THIS_THREAD, allowed);
        }
    }
}

#[cfg(not(target_os = "linux"))]
mod system {
    pub(super) fn current() -> Option<usize> {
        None
    }

    pub(super) fn choose(_: usize) -> Result<[Vec<usize>; 2], String> {
        Err("only Linux can keep a thread on one core".to_owned())
    }

    pub(super) fn pin(_: &[usize]) -> Result<(), String> {
        choose(1).map(drop)
    }

    pub(super) fn unpin() {}
}
