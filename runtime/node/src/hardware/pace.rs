//! Spreads a pass over the state evenly over its period, in steps that keep no client waiting.

use std::time::{Duration, Instant};

/// The pages of a step: half a MiB, which takes about 0.2 ms.
const STEP: usize = 1024;
/// A busy loop comes by too seldom for single steps, and may take this many at once.
const MOST_STEPS: u32 = 8;
/// Small states cost next to nothing, so they get a step at least this often.
const LONGEST_PAUSE: Duration = Duration::from_millis(500);

pub(super) struct Pace {
    period: Duration,
    deadline: Instant,
}

impl Pace {
    pub(super) fn new(period: Duration) -> Pace {
        let deadline = Instant::now();
        Pace { period, deadline }
    }

    pub(super) fn deadline(&self) -> Instant {
        self.deadline
    }

    /// How many pages to check now, of all that there are.
    pub(super) fn take(&mut self, pages: impl FnOnce() -> usize) -> Option<usize> {
        let now = Instant::now();
        let late = now.checked_duration_since(self.deadline)?;
        let steps_per_pass = u32::try_from(pages() / STEP + 1).unwrap_or(u32::MAX);
        let pause = (self.period / steps_per_pass).clamp(Duration::from_micros(1), LONGEST_PAUSE);
        let steps = (late.div_duration_f32(pause) as u32).saturating_add(1);
        // The loop sleeps in whole milliseconds, and clients need some of them.
        let earliest = now + Duration::from_millis(1);
        self.deadline = earliest.max(self.deadline + pause * steps);
        Some(STEP * steps.min(MOST_STEPS) as usize)
    }
}
