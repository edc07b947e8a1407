//! Tells a thread that hangs from one that is only slow.
//!
//! Each thread that the node depends on gives signs of life. If one stops, the watchdog asks the system what that thread
//! is doing; see `verdict.rs`. The loop watches the watchdog in the same way. Both count looks instead of time, so a
//! pause of the whole process does not count.

mod handler;
mod system;
mod threads;
mod verdict;

pub use handler::current_handler;
pub(crate) use handler::{enter_handler, leave_handler, name_handlers, suspect_input};
pub(crate) use threads::{LONGEST_REST, receive, receive_within, rest, spawn_for_handlers};
pub use threads::{beat, beat_between_tasks, catch_panic, is_panic_fatal, sleep, spawn};

use std::cell::LazyCell;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;
use system::{Activity, Sample};
use threads::Watched;
use verdict::{PERIOD, Stall, State, Wait};

/// The processor time that a thread may use without a sign of progress: this much,
const MIN_ALLOWANCE: Duration = Duration::from_secs(3);
/// and this for each byte of memory, because snapshots and recovery go through all of it,
const NANOSECONDS_PER_BYTE: u64 = 50;
/// and in a handler this for each instruction of its limit, because one native function or script can use them all.
const NANOSECONDS_PER_INSTRUCTION: u64 = 100;
/// The system is asked about a thread after this many looks without a sign of life, and about a resting one after more.
const QUIET_LOOKS: [u32; 2] = [1, 6];
/// The loop is busy once a turn has lasted for this many looks.
const BUSY_LOOKS: u32 = 1;
const NAME: &str = "watchdog";

static SETTINGS: OnceLock<Settings> = OnceLock::new();
static WHEN_BUSY: OnceLock<Box<dyn Fn() + Send + Sync>> = OnceLock::new();
static IS_BUSY: AtomicBool = AtomicBool::new(false);
static BUSY_PERIODS: AtomicU64 = AtomicU64::new(0);

/// How to watch a node.
pub struct Settings {
    /// The most instructions that any of its handlers may use.
    pub instructions: u64,
    /// How many runs in a row have hung. Each doubles the allowance, so that a wrong verdict cannot repeat for ever.
    pub earlier_hangs: u32,
    /// Gets a description of the hang.
    pub on_hang: fn(&str) -> !,
}

/// Starts to watch all threads. The calling thread must be the one that starts and runs the node.
pub fn start(settings: Settings) -> io::Result<()> {
    if SETTINGS.set(settings).is_err() {
        return Ok(());
    }
    threads::enrol(threads::MAIN, true);
    let started = spawn(NAME, || {
        let mut observer = Observer::default();
        loop {
            sleep(PERIOD);
            observer.look(|thread| thread.name != NAME);
        }
    });
    started.map(drop)
}

/// The calling thread has recovered the node, and no longer waits for files. `when_busy` must not block.
pub(crate) fn begin_loop(when_busy: impl Fn() + Send + Sync + 'static) {
    threads::with_own(|own| {
        own.is_loop.store(true, Relaxed);
        WHEN_BUSY.get_or_init(|| Box::new(when_busy));
    });
}

/// Whether the loop is working, but has not polled its sockets for a while.
pub(crate) fn is_busy() -> bool {
    IS_BUSY.load(Relaxed)
}

/// For how long the loop has been busy in all.
pub(crate) fn busy_time() -> Duration {
    PERIOD.mul_f64(BUSY_PERIODS.load(Relaxed) as f64)
}

/// Looks at threads regularly, and ends the run if one hangs.
#[derive(Default)]
pub(crate) struct Observer {
    histories: Vec<History>,
    wait: Wait,
    busy_time: Duration,
}

/// What the looks at one thread have shown.
struct History {
    thread: Weak<Watched>,
    beats: u64,
    rests: u64,
    position: Option<u32>,
    quiet_looks: u32,
    looks_since_rest: u32,
    stall: Stall,
}

impl Observer {
    /// The loop's share, once a second. `awaited` names a thread that owes the loop an answer, and numbers that job.
    pub(crate) fn tick(&mut self, awaited: Option<(&str, u64)>) {
        let Some(settings) = SETTINGS.get().filter(|_| threads::is_main()) else {
            return;
        };
        for _ in 0..LONGEST_REST.div_duration_f32(PERIOD) as u32 {
            self.look(|thread| thread.name == NAME);
        }
        if let Some((name, job)) = awaited
            && let Some(thread) = threads::all()
                .into_iter()
                .find(|thread| thread.name == name)
            && self.wait.is_in_vain(job, thread.empty_rests.load(Relaxed))
        {
            (settings.on_hang)(&format!("the thread `{}` never got its work", thread.name));
        }
    }

    /// For how long the loop has been busy since the last call, if that is worth a line in the log.
    pub(crate) fn take_busy_time(&mut self) -> Option<Duration> {
        let before = std::mem::replace(&mut self.busy_time, busy_time());
        Some(self.busy_time.saturating_sub(before)).filter(|time| *time >= LONGEST_REST)
    }

    fn look(&mut self, is_wanted: impl Fn(&Watched) -> bool) {
        let all = threads::all();
        let mut earlier = std::mem::take(&mut self.histories);
        let mut wanted = Vec::new();
        for thread in all.iter().filter(|thread| is_wanted(thread)) {
            let known = (earlier.iter()).position(|it| it.thread.as_ptr() == Arc::as_ptr(thread));
            let mut history = known.map_or_else(|| History::new(thread), |at| earlier.remove(at));
            history.update(thread);
            wanted.push((thread, history));
        }
        let occupied: Vec<&Watched> = (wanted.iter())
            .filter(|(thread, history)| !thread.is_resting() && history.looks_since_rest > 0)
            .map(|&(thread, _)| thread.as_ref())
            .collect();
        let samples = LazyCell::new(system::sample_all);
        for (thread, mut history) in wanted {
            let is_quiet = history.quiet_looks >= QUIET_LOOKS[usize::from(thread.is_resting())];
            let found = is_quiet.then(|| match samples.as_deref() {
                Some(samples) => Some(inspect(thread, &all, &occupied, samples)),
                None => guess(thread, history.quiet_looks),
            });
            let state = found.flatten().map(|(state, sample)| {
                judge(thread, &mut history, state, sample);
                state
            });
            if thread.is_loop.load(Relaxed) {
                let is_late = !thread.is_resting() && history.looks_since_rest >= BUSY_LOOKS;
                note_busy(is_late && state != Some(State::Asleep));
            }
            self.histories.push(history);
        }
    }
}

impl History {
    fn new(thread: &Arc<Watched>) -> History {
        History {
            thread: Arc::downgrade(thread),
            beats: 0,
            rests: 0,
            position: None,
            quiet_looks: 0,
            looks_since_rest: 0,
            stall: Stall::default(),
        }
    }

    /// Takes note of the thread's signs of life.
    fn update(&mut self, thread: &Watched) {
        let (beats, rests) = (thread.beats.load(Relaxed), thread.rests.load(Relaxed));
        let has_rested = std::mem::replace(&mut self.rests, rests) != rests;
        let mut has_moved = (std::mem::replace(&mut self.beats, beats) != beats) | has_rested;
        if !has_moved && thread.is_main && handler::is_running() {
            let position = handler::position();
            has_moved = std::mem::replace(&mut self.position, position) != position;
        }
        self.looks_since_rest = self.looks_since_rest.saturating_add(1) * u32::from(!has_rested);
        self.quiet_looks = self.quiet_looks.saturating_add(1) * u32::from(!has_moved);
        if has_moved {
            self.stall = Stall::default();
        }
    }
}

fn own_state(thread: &Watched, activity: Activity) -> State {
    let may_block = !thread.is_loop.load(Relaxed) && !thread.is_resting();
    State::of(activity, may_block)
}

/// What a quiet thread is doing. If it waits for another thread, that can only be one that is `occupied` with a long
/// task, or one that is not watched, as that of lane B.
fn inspect(
    thread: &Watched,
    all: &[Arc<Watched>],
    occupied: &[&Watched],
    samples: &[Sample],
) -> (State, Sample) {
    let find = |thread: &Watched| samples.iter().find(|sample| sample.id == thread.id);
    // A thread that ends properly is no longer watched. One that a fault has ended sleeps for good.
    let mut sample = find(thread).copied().unwrap_or(Sample::idle(thread.id));
    let is_unwatched = |sample: &&Sample| all.iter().all(|watched| watched.id != sample.id);
    let helpers = || samples.iter().filter(is_unwatched);
    sample.helper_time = helpers().map(|helper| helper.processor_time).sum();
    let is_awake = |other: &&Watched| {
        find(other).is_some_and(|sample| own_state(other, sample.activity) != State::Asleep)
    };
    let state = if sample.activity != Activity::Lock || thread.is_resting() {
        own_state(thread, sample.activity)
    } else if occupied.iter().any(is_awake) {
        State::Excused
    } else {
        let states = helpers().map(|helper| State::of(helper.activity, false));
        states.min().unwrap_or(State::Asleep)
    };
    (state, sample)
}

/// Without the system's help, only the loop is judged, by elapsed time, and only between handlers.
fn guess(thread: &Watched, quiet_looks: u32) -> Option<(State, Sample)> {
    let sample = Sample {
        activity: Activity::Running,
        processor_time: PERIOD * quiet_looks / 2,
        ..Sample::idle(thread.id)
    };
    (thread.is_loop.load(Relaxed) && !handler::is_running()).then_some((State::Computing, sample))
}

fn judge(thread: &Watched, history: &mut History, mut state: State, sample: Sample) {
    let Some(settings) = SETTINGS.get() else {
        return;
    };
    let mut nanoseconds = system::peak_memory_bytes().saturating_mul(NANOSECONDS_PER_BYTE);
    // Recovery runs `on upgrade`.
    if thread.runs_handlers && (handler::is_running() || !thread.is_loop.load(Relaxed)) {
        nanoseconds += settings.instructions * NANOSECONDS_PER_INSTRUCTION;
    } else if state == State::Computing && history.stall.only_yields(sample) {
        state = State::Asleep;
    }
    if thread.is_main && handler::is_running() && history.position.is_none() {
        // Its progress cannot be seen.
        nanoseconds = u64::MAX;
    }
    let allowance = MIN_ALLOWANCE + Duration::from_nanos(nanoseconds);
    let allowance = allowance * (1 << settings.earlier_hangs.min(10));
    if let Some(how) = history.stall.judge(state, sample, allowance) {
        (settings.on_hang)(&format!("the thread `{}` {how}", thread.name));
    }
}

fn note_busy(is_busy: bool) {
    let was_busy = IS_BUSY.swap(is_busy, Relaxed);
    if is_busy {
        BUSY_PERIODS.fetch_add(if was_busy { 1 } else { BUSY_LOOKS.into() }, Relaxed);
        WHEN_BUSY.get().inspect(|notify| notify());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_that_has_vanished_counts_as_asleep() {
        let (state, _) = inspect(&Watched::default(), &[], &[], &[]);
        assert_eq!(state, State::Asleep);
    }
}
