//! The smallest scenario found that fails as a given one does.
//!
//! In: a scenario whose run has a violation. Out: one that has a violation of the same sort, with fewer
//! faults, operations and disturbances; no part of those that were tried can be left out.

use crate::check::history::{Outcome, Violation, Wrong};
use crate::cluster::Cluster;
use crate::scenario::Scenario;
use crate::schedule::{Clock, Happening, Planned, Schedule};
use crate::world::{Settings, Worker};
use std::collections::BTreeMap;

/// A search for a smaller scenario.
pub struct Shrink<'c> {
    worker: Worker<'c>,
    settings: Settings,
    /// The check that fails.
    wrong: Wrong,
    /// The smallest so far.
    best: Scenario,
    /// Runs that it may still take.
    left: u32,
}

impl<'c> Shrink<'c> {
    /// Begins with a scenario. Nothing if its run has no violation. `progress` is called now and then. The
    /// error is a sentence.
    pub fn new(
        cluster: &'c Cluster,
        scenario: Scenario,
        settings: Settings,
        runs: u32,
        progress: &'c (dyn Fn(u64) + Sync),
    ) -> Result<Option<Shrink<'c>>, String> {
        let mut worker = Worker::new(cluster);
        worker.progress = progress;
        let (outcome, _) = worker.run(&scenario, settings)?;
        let Some(first) = outcome.violations.first() else {
            return Ok(None);
        };
        let wrong = first.wrong.clone();
        // What triggered by answers triggers at its time, so that it still does with fewer operations.
        let timed = timed(&scenario.schedule, &outcome);
        let mut shrink = Shrink {
            worker,
            settings,
            wrong,
            best: scenario,
            left: runs,
        };
        shrink.with(|schedule| *schedule = timed);
        Ok(Some(shrink))
    }

    /// Searches until nothing more can be left out, or the runs are used up.
    pub fn search(mut self) -> Scenario {
        loop {
            let before = self.best.story.clone();
            self.shrink_schedule();
            self.shorten_story();
            if self.best.story == before || self.left == 0 {
                return self.best;
            }
        }
    }

    /// Leaves out runs of steps, and then single ones.
    fn shorten_story(&mut self) {
        let mut size = self.best.story.steps.len();
        while size > 0 && self.left > 0 {
            for end in (1..=self.best.story.steps.len()).rev().step_by(size) {
                let mut shorter = self.best.clone();
                shorter.story.steps.drain(end.saturating_sub(size)..end);
                self.try_one(shorter);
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

    /// Keeps a scenario if it fails in the same way, and returns whether it does.
    fn try_one(&mut self, scenario: Scenario) -> bool {
        if scenario == self.best || self.left == 0 {
            return false;
        }
        self.left -= 1;
        (self.worker.progress)(0);
        let is_same = |violation: &Violation| violation.wrong == self.wrong;
        let ran = self.worker.run(&scenario, self.settings);
        let fails = ran.is_ok_and(|(outcome, _)| outcome.violations.iter().any(is_same));
        if fails {
            self.best = scenario;
        }
        fails
    }

    fn with(&mut self, change: impl FnOnce(&mut Schedule)) -> bool {
        let mut scenario = self.best.clone();
        change(&mut scenario.schedule);
        self.try_one(scenario)
    }

    /// A network that does nothing wrong, and clocks that are right.
    fn calm(&mut self) {
        self.with(|schedule| schedule.loss = 0.0);
        self.with(|schedule| schedule.duplicate = 0.0);
        self.with(|schedule| schedule.reorder = 0.0);
        self.with(|schedule| schedule.split = 0.0);
        let right = Clock { ahead: 0, ppm: 0 };
        if !self.with(|schedule| schedule.clocks.fill(right)) {
            for node in 0..self.best.schedule.clocks.len() {
                self.with(|schedule| schedule.clocks[node] = right);
            }
        }
    }

    /// Leaves out halves, quarters, and so on, of what is planned.
    fn fewer_faults(&mut self) {
        let mut size = self.best.schedule.planned.len().div_ceil(2);
        while size > 0 && self.left > 0 {
            let mut from = 0;
            while from < self.best.schedule.planned.len() {
                let to = (from + size).min(self.best.schedule.planned.len());
                if !self.with(|schedule| drop(schedule.planned.drain(from..to))) {
                    from = to;
                }
            }
            size /= 2;
        }
    }

    /// Fewer clients, and fewer operations of each.
    fn fewer_operations(&mut self) {
        for client in 0..self.best.schedule.operations.len() {
            if self.best.schedule.operations[client] > 0 {
                self.with(|schedule| schedule.operations[client] = 0);
            }
        }
        for client in 0..self.best.schedule.operations.len() {
            let mut step = self.best.schedule.operations[client] / 2;
            while step > 0 && self.left > 0 {
                let has = self.best.schedule.operations[client];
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
