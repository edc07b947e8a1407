//! The smallest schedule found that fails as a given one does.
//!
//! In: a schedule whose run has a violation. Out: one that has a violation of the same sort, with fewer
//! faults, operations and disturbances; no part of those that were tried can be left out.

use crate::check::history::Outcome;
use crate::cluster::Cluster;
use crate::schedule::{Clock, Happening, Planned, Schedule};
use crate::story::Story;
use crate::world::{Settings, Worker};
use std::collections::BTreeMap;

/// A search for a smaller schedule.
pub struct Shrink<'c> {
    worker: Worker<'c>,
    settings: Settings,
    /// The name of the check that fails.
    wrong: &'static str,
    /// The smallest so far.
    best: Schedule,
    story: Story,
    /// Runs that it may still take.
    left: u32,
}

impl<'c> Shrink<'c> {
    /// Begins with a schedule. Nothing if its run has no violation. `progress` is called now and then. The
    /// error is a sentence.
    pub fn new(
        cluster: &'c Cluster,
        schedule: Schedule,
        settings: Settings,
        runs: u32,
        progress: &'c (dyn Fn(u64) + Sync),
    ) -> Result<Option<Shrink<'c>>, String> {
        let mut worker = Worker::new(cluster);
        worker.progress = progress;
        let (outcome, _) = worker.run(&schedule, settings)?;
        let Some(first) = outcome.violations.first() else {
            return Ok(None);
        };
        let wrong = first.name();
        // What triggered by answers triggers at its time, so that it still does with fewer operations.
        let timed = timed(&schedule, &outcome);
        let mut shrink = Shrink {
            worker,
            settings,
            wrong,
            story: Story::draw(cluster, schedule.seed),
            best: schedule,
            left: runs,
        };
        shrink.try_one(timed);
        Ok(Some(shrink))
    }

    /// Searches until nothing more can be left out, or the runs are used up.
    pub fn search(mut self) -> Schedule {
        self.shrink_schedule();
        self.best
    }

    /// Like [`Shrink::search`], but shortens the story too.
    pub fn search_story(mut self) -> (Schedule, Story) {
        loop {
            let before = self.story.clone();
            self.shrink_schedule();
            self.shorten_story();
            if self.story == before || self.left == 0 {
                return (self.best, self.story);
            }
        }
    }

    /// Leaves out runs of steps, and then single ones.
    fn shorten_story(&mut self) {
        let mut size = self.story.steps.len();
        while size > 0 && self.left > 0 {
            for end in (1..=self.story.steps.len()).rev().step_by(size) {
                let before = self.story.clone();
                self.story.steps.drain(end.saturating_sub(size)..end);
                if !self.fails(&self.best.clone()) {
                    self.story = before;
                }
            }
            size /= 2;
        }
    }

    fn shrink_schedule(&mut self) {
        loop {
            let before = self.best.clone();
            self.calm();
            self.fewer_faults();
            self.fewer_operations();
            if self.best == before || self.left == 0 {
                return;
            }
        }
    }

    /// Keeps a schedule if it fails in the same way. Whether it does.
    fn try_one(&mut self, schedule: Schedule) -> bool {
        let fails = schedule != self.best && self.fails(&schedule);
        if fails {
            self.best = schedule;
        }
        fails
    }

    fn fails(&mut self, schedule: &Schedule) -> bool {
        if self.left == 0 {
            return false;
        }
        self.left -= 1;
        (self.worker.progress)(0);
        let ran = self.worker.run_story(schedule, &self.story, self.settings);
        ran.is_ok_and(|(outcome, _)| outcome.violations.iter().any(|it| it.name() == self.wrong))
    }

    fn with(&mut self, change: impl FnOnce(&mut Schedule)) -> bool {
        let mut schedule = self.best.clone();
        change(&mut schedule);
        self.try_one(schedule)
    }

    /// A network that does nothing wrong, and clocks that are right.
    fn calm(&mut self) {
        self.with(|schedule| schedule.loss = 0.0);
        self.with(|schedule| schedule.duplicate = 0.0);
        self.with(|schedule| schedule.reorder = 0.0);
        self.with(|schedule| schedule.split = 0.0);
        let right = Clock { ahead: 0, ppm: 0 };
        if !self.with(|schedule| schedule.clocks.fill(right)) {
            for node in 0..self.best.clocks.len() {
                self.with(|schedule| schedule.clocks[node] = right);
            }
        }
    }

    /// Leaves out halves, quarters, and so on, of what is planned.
    fn fewer_faults(&mut self) {
        let mut size = self.best.planned.len().div_ceil(2);
        while size > 0 && self.left > 0 {
            let mut from = 0;
            while from < self.best.planned.len() {
                let to = (from + size).min(self.best.planned.len());
                if !self.with(|schedule| drop(schedule.planned.drain(from..to))) {
                    from = to;
                }
            }
            size /= 2;
        }
    }

    /// Fewer clients, and fewer operations of each.
    fn fewer_operations(&mut self) {
        for client in 0..self.best.operations.len() {
            if self.best.operations[client] > 0 {
                self.with(|schedule| schedule.operations[client] = 0);
            }
        }
        for client in 0..self.best.operations.len() {
            let mut step = self.best.operations[client] / 2;
            while step > 0 && self.left > 0 {
                let has = self.best.operations[client];
                if has <= step || !self.with(|schedule| schedule.operations[client] = has - step) {
                    step /= 2;
                }
            }
        }
    }
}

/// The same, at the times at which everything happened.
fn timed(schedule: &Schedule, outcome: &Outcome) -> Schedule {
    let mut timed = schedule.clone();
    let planned = schedule.planned.iter().enumerate();
    let happened = planned.filter_map(|(index, planned)| {
        let at = *outcome.happened.get(&index)?;
        Some(Planned {
            after: u32::MAX,
            latest: at,
            ..planned.clone()
        })
    });
    timed.planned = happened.collect();
    timed.planned.sort_by_key(|planned| planned.latest);
    timed
}

/// What a schedule plans, by kind, in one line.
pub fn summary(schedule: &Schedule) -> String {
    // By their place in the line, then by their singular and plural.
    let mut counts = BTreeMap::from([((0, ["operation", "operations"]), schedule.total())]);
    for planned in &schedule.planned {
        let kind = match planned.what {
            Happening::Crash { .. } => (1, ["crash", "crashes"]),
            Happening::Cut { .. } => (2, ["partition", "partitions"]),
            Happening::Asc { .. } => (3, ["fault inside a process", "faults inside processes"]),
            Happening::Corrupt { .. } => (4, ["corrupted word", "corrupted words"]),
            Happening::Disk { .. } => (5, ["disk failure", "disk failures"]),
            Happening::ClockStep { .. } => (6, ["clock step", "clock steps"]),
            Happening::Outage { kind, .. } => (7, kind.names().1),
        };
        *counts.entry(kind).or_default() += 1;
    }
    let counts = counts.into_iter().map(|((_, [one, many]), number)| {
        format!("{number} {}", if number == 1 { one } else { many })
    });
    let rates = [
        ("lost messages", schedule.loss),
        ("repeated messages", schedule.duplicate),
        ("reordered messages", schedule.reorder),
        ("split client bytes", schedule.split),
    ];
    let rates = rates.into_iter().filter(|(_, rate)| *rate > 0.0);
    let parts = counts.chain(rates.map(|(name, _)| name.to_owned()));
    parts.collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::summary;
    use crate::replay::Replay;

    #[test]
    fn one_of_something_is_not_several() {
        let text = include_str!("../../../tests/sim/regressions/early-records.toml");
        let replay = Replay::parse(text).unwrap();
        assert_eq!(summary(&replay.schedule), "3 operations, 1 crash");
        let text = text.replace("operations = [1, 1, 1]", "operations = [1]");
        let replay = Replay::parse(&text).unwrap();
        assert_eq!(summary(&replay.schedule), "1 operation, 1 crash");
    }
}
