//! Limits how much the loop logs, so that a lasting problem cannot fill the disk.

use crate::setup::{Level, Report};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The most frequent lines of one level per second.
const MOST_LINES: u32 = 20;
/// How often a lasting problem is repeated.
const REMINDER: Duration = Duration::from_secs(60);
const MOST_REMINDERS: usize = 100;

pub(crate) struct Logbook {
    report: Arc<Report>,
    /// Frequent lines in this second, by level.
    lines: [u32; 3],
    reminded: HashMap<String, Instant>,
}

impl Logbook {
    pub(crate) fn new(report: Arc<Report>) -> Logbook {
        Logbook {
            report,
            lines: [0; 3],
            reminded: HashMap::new(),
        }
    }

    pub(crate) fn write(&self, level: Level, text: &str) {
        (self.report)(level, text);
    }

    /// Logs something that may happen very often.
    pub(crate) fn frequent(&mut self, level: Level, text: &str) {
        self.lines[level as usize] += 1;
        if self.lines[level as usize] <= MOST_LINES {
            self.write(level, text);
        }
    }

    /// Logs a lasting problem, unless it was logged recently.
    pub(crate) fn remind(&mut self, level: Level, text: String) {
        if !self.reminded.contains_key(&text) && self.reminded.len() < MOST_REMINDERS {
            self.write(level, &text);
            self.reminded.insert(text, Instant::now());
        }
    }

    /// Starts the next second.
    pub(crate) fn tick(&mut self) {
        self.reminded.retain(|_, when| when.elapsed() < REMINDER);
        let hidden = std::mem::take(&mut self.lines).map(|count| count.saturating_sub(MOST_LINES));
        if let hidden @ 1.. = hidden.iter().sum::<u32>() {
            self.write(
                Level::Warning,
                &format!("{hidden} more log lines within a second were left out"),
            );
        }
    }
}
