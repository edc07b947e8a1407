//! The time of a run, and the records that came too late for it.

use crate::describe::plan::Plan;
use crate::read::feed::{Feed, Position};
use pasc_console::report::count_grouped;
use pasc_traces::doubt::{Cause, Doubt};
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, option, setting};
use pasc_traces::spelling::times;

/// A bare number from 1990 on is taken for a date.
const FIRST_DATE: u64 = 631_152_000_000_000;

#[derive(Default)]
pub(crate) struct Timeline {
    /// Microseconds since the epoch.
    pub(super) now: u64,
    /// The time of the saved state that the first process continues from, or 0.
    start: u64,
    /// Whether that is the state of a job, whose files continue each other.
    is_continued: bool,
    /// The inputs that ran later than their own time.
    pub(crate) late: u64,
    last_delay: u64,
    /// The latest time of a record in this run, and whether the last record was older than that.
    newest: u64,
    pub(super) has_gone_back: bool,
    /// The longest of those delays, and its place.
    latest: (u64, String),
    /// The time and position of the last record that had a time.
    previous: Option<(u64, Position)>,
    /// How often a record was newer, or older, than the one above it in its file.
    rises: u64,
    falls: u64,
    /// Whether one input has started before another had ended.
    has_overlap: bool,
    /// Whether a record was older than the state of a job.
    precedes_state: bool,
}

impl Timeline {
    pub(super) fn new(plan: &Plan) -> Timeline {
        let start = plan.resumed_at.unwrap_or(0);
        Timeline {
            now: start,
            start,
            is_continued: plan.state.is_some(),
            ..Timeline::default()
        }
    }

    /// The time at which the feed's last record runs. After `--from`, a time such as `5s` counts from that state, but a date does not.
    #[inline]
    pub(super) fn time_of(&mut self, written: u64, feed: &Feed, takes_late: bool) -> u64 {
        let position = feed.last;
        if !position.has_time {
            // The timers of the state must not fire before its tables are filled.
            let is_table = self.start > 0 && feed.source().identity.is_table;
            return if is_table {
                self.now
            } else {
                written.max(self.now)
            };
        }
        let is_relative = !self.is_continued
            && written < self.start
            && !position.is_date.unwrap_or(written >= FIRST_DATE);
        let time = if is_relative {
            self.start + written
        } else {
            written
        };
        if let Some((before, above)) = self.previous.replace((time, position)) {
            if above.source != position.source {
                self.has_overlap |= time < before;
            } else if above.file == position.file {
                self.rises += u64::from(time > before);
                self.falls += u64::from(time < before);
            }
        }
        self.has_gone_back = time < self.newest;
        self.newest = self.newest.max(time);
        let earliest = if takes_late { self.now } else { self.start };
        if time < earliest {
            self.late += 1;
            self.last_delay = earliest - time;
            self.precedes_state |= self.is_continued && time < self.start;
            if earliest - time > self.latest.0 {
                self.latest = (earliest - time, feed.place());
            }
        }
        time.max(earliest)
    }

    /// Describes the feed's last record, which is late.
    pub(super) fn last_late(&self, feed: &Feed) -> Doubt {
        let (delay, place) = (times::length(self.last_delay), feed.place());
        let finding = format!(
            "{place}: this record is {delay} older than an earlier one, so it would run at the wrong time"
        );
        Doubt::new(Cause::Late, feed.record_place(), finding).with_hints(self.hint())
    }

    /// Describes all late records, after they have run.
    pub(super) fn all_late(&self) -> Doubt {
        let (delay, place) = &self.latest;
        let (inputs, delay) = (count_grouped(self.late, "input"), times::length(*delay));
        let finding = format!(
            "{inputs} came late and ran at the latest time so far; the longest delay was {delay}, at {place}"
        );
        Doubt::new(Cause::Late, None, finding).with_hints(self.hint())
    }

    fn hint(&self) -> Option<Phrase> {
        let hint = if self.precedes_state && !self.has_gone_back {
            "the state has newer records; to count the files in order, take the later runs back with `pasc history undo`".into()
        } else if self.falls > 3 * self.rises {
            phrase!(
                "the newest records seem to come first; {} puts them in order",
                setting("order", "newest-first")
            )
        } else if self.has_overlap {
            phrase!(
                "to merge inputs by time, put them next to each other, and give each an {}, such as {}",
                option("order"),
                setting("order", "time")
            )
        } else if self.now > self.start || self.falls > 0 {
            phrase!("{} sorts the records", setting("order", "time"))
        } else {
            return None;
        };
        Some(hint)
    }
}
