//! The time of a run, and what the run has done differently from a service.

use pasc_console::report::count_grouped;
use pasc_traces::spelling::times;
use std::fmt::Display;

/// A bare number from 1990 on is taken for a date.
const FIRST_DATE: u64 = 631_152_000_000_000;

#[derive(Default)]
pub struct Timeline {
    /// Microseconds since the epoch.
    pub now: u64,
    /// The time of the saved state that the first process continues from.
    resumed_at: Option<u64>,
    /// The inputs that ran later than their own time.
    pub late: u64,
    /// The longest of those delays, and its place.
    latest: (u64, String),
    /// Whether the trace has had a line that fires a timer.
    pub has_timer_lines: bool,
    pub left_out: LeftOut,
    /// The timers that a service would have fired after the last input.
    pub pending_timers: u64,
}

/// What only `--as-service` would have handled.
#[derive(Default)]
pub struct LeftOut {
    pub has_due_timers: bool,
    pub own_messages: u64,
    pub late_inputs: u64,
}

impl Timeline {
    pub fn new(resumed_at: Option<u64>) -> Timeline {
        Timeline {
            now: resumed_at.unwrap_or(0),
            resumed_at,
            ..Timeline::default()
        }
    }

    /// The time at which an input runs. After a saved state, a time such as `5s` counts from that state, but a date does not.
    pub fn time_of(
        &mut self,
        written: u64,
        is_date: Option<bool>,
        takes_late: bool,
        place: &dyn Display,
    ) -> u64 {
        let start = self.resumed_at.unwrap_or(0);
        let is_relative = written < start && !is_date.unwrap_or(written >= FIRST_DATE);
        let time = if is_relative {
            start + written
        } else {
            written
        };
        let earliest = if takes_late { self.now } else { start };
        if time < earliest {
            self.late += 1;
            if earliest - time > self.latest.0 {
                self.latest.0 = earliest - time;
                self.latest.1 = place.to_string();
            }
        }
        time.max(earliest)
    }

    pub fn notes(&self) -> impl Iterator<Item = String> {
        let (delay, place) = &self.latest;
        let late = (self.late > 0).then(|| {
            format!("warning: {} came late and ran at the latest time so far; the longest delay was {}, at {place}", count_grouped(self.late, "input"), times::length(*delay))
        });
        let LeftOut {
            has_due_timers,
            own_messages,
            late_inputs,
        } = self.left_out;
        let parts = [
            has_due_timers.then(|| "timers that were due".to_owned()),
            (own_messages > 0)
                .then(|| format!("{} to `self`", count_grouped(own_messages, "message"))),
            (late_inputs > 0).then(|| count_grouped(late_inputs, "late input")),
        ];
        let parts = Vec::from_iter(parts.into_iter().flatten()).join(" and ");
        let alternative = if has_due_timers {
            ", or `--timers auto` for timers alone"
        } else {
            ""
        };
        let left_out = (!parts.is_empty()).then(|| format!("note: this run left out {parts}; add `--as-service` to run as a service would{alternative}"));
        let pending = (self.pending_timers > 0).then(|| format!("note: the run ended with {} still set; `--advance DURATION` lets time pass after the last input", count_grouped(self.pending_timers, "timer")));
        late.into_iter().chain(left_out).chain(pending)
    }
}
