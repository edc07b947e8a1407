//! The progress of a long command: one line on stderr that is rewritten, and only on terminals.
//!
//! The crates that draw progress bars want to own the terminal; one line needs none of them.

use crate::report::{clear_progress, count, is_terminal, say, show_progress};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// The time between two updates, and before the first.
const EVERY: Duration = Duration::from_millis(300);
/// Steps between two readings of the clock.
const STEPS: u64 = 256;
/// After this long, a debug build says how to get a faster one.
const SLOW: Duration = Duration::from_secs(3);

static HAS_ADVISED: AtomicBool = AtomicBool::new(false);

/// A progress line that several threads may update. Dropping it removes the line.
pub struct Shared {
    since: Instant,
    last: Mutex<Instant>,
}

impl Shared {
    /// Starts the clock.
    #[allow(clippy::new_without_default, reason = "it reads the clock")]
    pub fn new() -> Shared {
        let since = Instant::now();
        let last = Mutex::new(since);
        Shared { since, last }
    }

    /// Updates the line if that is due. `line` gets the seconds since the start.
    pub fn show(&self, line: impl FnOnce(f64) -> String) {
        // While one thread updates the line, the others need not wait.
        if let Ok(mut last) = self.last.try_lock()
            && last.elapsed() >= EVERY
        {
            *last = Instant::now();
            if is_terminal() {
                show_progress(&line(self.since.elapsed().as_secs_f64()));
            }
        }
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        clear_progress();
    }
}

/// A progress line that counts the steps of one thread.
pub struct Progress {
    noun: &'static str,
    steps: u64,
    line: Shared,
}

impl Progress {
    /// Counts things of this name.
    pub fn of(noun: &'static str) -> Progress {
        let (steps, line) = (0, Shared::new());
        Progress { noun, steps, line }
    }

    /// Counts one more.
    pub fn step(&mut self) {
        self.advance_to(self.steps + 1, || None);
    }

    /// `percent` says how much of the files has been read, if that is known.
    #[inline]
    pub fn advance_to(&mut self, steps: u64, percent: impl FnOnce() -> Option<u64>) {
        if std::mem::replace(&mut self.steps, steps) / STEPS != steps / STEPS {
            self.show(percent());
        }
    }

    /// The count at which the line may change next. `None` if nobody sees it.
    pub fn next_update(&self) -> Option<u64> {
        is_terminal().then(|| (self.steps + 1).next_multiple_of(STEPS))
    }

    fn show(&self, percent: Option<u64>) {
        self.advise();
        self.line.show(|seconds| {
            let rate = self.steps as f64 / seconds;
            let steps = count(self.steps as usize, self.noun);
            let share = percent.map(|percent| format!("read {percent} %; "));
            format!("{}{steps}, {rate:.0} per second", share.unwrap_or_default())
        });
    }

    fn advise(&self) {
        if cfg!(debug_assertions)
            && self.line.since.elapsed() > SLOW
            && !HAS_ADVISED.swap(true, Ordering::Relaxed)
            && is_terminal()
        {
            say(
                "note: this is a debug build of pasc, which is many times slower; for real files, install it with `cargo install --locked --path tools/run`",
            );
        }
    }
}

impl Drop for Progress {
    /// A run with few steps can be slow too.
    fn drop(&mut self) {
        self.advise();
    }
}
