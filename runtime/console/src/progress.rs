//! The progress of a long command: one line on stderr that is rewritten, and only on terminals.
//!
//! The crates that draw progress bars want to own the terminal; one line needs none of them.

use crate::report::{clear_progress, count, is_terminal, show_progress};
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// The time between two updates, and before the first.
const EVERY: Duration = Duration::from_millis(300);
/// Steps between two readings of the clock.
const STEPS: u64 = 256;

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
        self.steps += 1;
        if self.steps.is_multiple_of(STEPS) {
            self.line.show(|seconds| {
                let rate = self.steps as f64 / seconds;
                let steps = count(self.steps as usize, self.noun);
                format!("{steps}, {rate:.0} per second")
            });
        }
    }
}
