//! The log for the operator. It limits repeated lines, so that a lasting problem cannot fill the disk.

use crate::system::Level;
use crate::system::System;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The most frequent lines of one level per second.
const MAX_LINES: u32 = 20;
/// How often a lasting problem is repeated.
const REMINDER: Duration = Duration::from_secs(60);
const MAX_REMINDERS: usize = 100;
/// Anybody can cause a refusal, so these have their own limit and cannot crowd out other problems.
const MAX_REFUSALS: usize = 30;

/// A handle to the log. All clones share the limits.
#[derive(Clone)]
pub struct Logbook {
    system: Arc<dyn System>,
    recent: Arc<Mutex<Recent>>,
}

#[derive(Default)]
struct Recent {
    /// Frequent lines in this second, by level.
    lines: [u32; 3],
    reminded: HashMap<String, u64>,
    refused: HashMap<String, u64>,
    refusals: u64,
    obstacles: u64,
}

impl Logbook {
    pub fn new(system: Arc<dyn System>) -> Logbook {
        Logbook {
            system,
            recent: Arc::default(),
        }
    }

    pub fn write(&self, level: Level, text: &str) {
        self.system.report(level, text);
    }

    /// Logs something that may happen very often.
    pub fn frequent(&self, level: Level, text: &str) {
        let lines = &mut self.recent().lines[level as usize];
        *lines += 1;
        if *lines <= MAX_LINES {
            self.write(level, text);
        }
    }

    /// Logs a lasting problem, unless it was logged recently.
    pub fn remind(&self, level: Level, text: &str) {
        let reminded = &mut self.recent().reminded;
        if !reminded.contains_key(text) && reminded.len() < MAX_REMINDERS {
            self.write(level, text);
            reminded.insert(text.to_owned(), self.system.uptime());
        }
    }

    /// Logs a problem with files that a second attempt on the same files did not have.
    pub(crate) fn blame_memory(&self, problem: &str) {
        let text = format!(
            "a buffer was damaged in memory; the files are intact. Check this machine's memory. A first attempt had found: {problem}"
        );
        self.write(Level::Error, &text);
    }

    /// Counts a failure of the node's environment that may pass by itself, and logs it unless it was logged recently.
    pub fn obstacle(&self, text: &str) {
        self.recent().obstacles += 1;
        self.remind(Level::Warning, text);
    }

    pub fn obstacles(&self) -> u64 {
        self.recent().obstacles
    }

    /// Counts a connection that was refused because of TLS, and logs it unless the same was logged recently.
    pub fn refusal(&self, whom: &str, why: &str) {
        let text = format!("refused {whom}: {why}");
        let recent = &mut *self.recent();
        recent.refusals += 1;
        if !recent.refused.contains_key(&text) && recent.refused.len() < MAX_REFUSALS {
            self.write(Level::Warning, &text);
            recent.refused.insert(text, self.system.uptime());
            if recent.refused.len() == MAX_REFUSALS {
                let text =
                    "further refusals are only counted for now, in `pasc_tls_refusals_total`";
                self.write(Level::Warning, text);
            }
        }
    }

    pub fn refusals(&self) -> u64 {
        self.recent().refusals
    }

    /// Starts the next second.
    pub(crate) fn tick(&self) {
        let recent = &mut *self.recent();
        for logged in [&mut recent.reminded, &mut recent.refused] {
            logged.retain(|_, when| self.system.elapsed(*when) < REMINDER);
        }
        let hidden = std::mem::take(&mut recent.lines).map(|count| count.saturating_sub(MAX_LINES));
        if let hidden @ 1.. = hidden.iter().sum::<u32>() {
            let text = format!("{hidden} more log lines within a second were left out");
            self.write(Level::Warning, &text);
        }
    }

    fn recent(&self) -> MutexGuard<'_, Recent> {
        self.recent.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
