//! Finds the point in the history that a replica's state stands for, and makes new points for the judge.
//!
//! Members are equal word for word, so the digest of a state finds its point after a restart, a copy or a restore. A command such as a dump
//! executes the rest of a log without a gateway, may convert the state, and may build one from a dump. Its states get points too.

use crate::judge::Misfit;
use crate::judge::service::history::{Change, Point, ROOT, Switch};
use crate::schedule::Clock;
use crate::service::Service;
use crate::service::sample::{Marks, Sample, number, position};
use crate::world::node::SERVICE_DATE;
use pasc_core::service::saved::Advance;
use pasc_core::service::{Step, Version, module};
use pasc_host::machine::Machine;
use std::collections::HashMap;

pub(super) struct Atlas<'c> {
    service: &'c Service,
    /// No clock without a fault is ahead of this one.
    latest_clock: Clock,
    /// The index of the active version at each point.
    versions: Vec<usize>,
    /// The points that the judge has not got yet.
    pub(super) new_points: Vec<Point>,
    by_digest: HashMap<u64, usize>,
    /// The points that wait for a switch, each with the time of its last commit. By position and time of the log, which a switch keeps.
    by_position: HashMap<[u64; 2], (usize, u64)>,
    /// The digest after each slot, by the id of the active version and the position and time of the log.
    by_slot: HashMap<(u64, [u64; 2]), u64>,
    /// The digest after each slot in which a call has run, by the position and time of the log.
    after_calls: HashMap<[u64; 2], u64>,
}

/// How a member has come to a state that it has loaded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Arrival {
    /// The state is known, or is that of the first version.
    Known,
    /// It is the first member to complete a switch.
    Switched,
    /// It is the first member to abort a switch. The value is the time at which the switch would have run.
    Aborted(u64),
}

impl<'c> Atlas<'c> {
    pub(super) fn new(service: &'c Service, clocks: &[Clock]) -> Atlas<'c> {
        Atlas {
            service,
            latest_clock: Clock {
                ahead: clocks.iter().map(|clock| clock.ahead).max().unwrap_or(0),
                ppm: clocks.iter().map(|clock| clock.ppm).max().unwrap_or(0),
            },
            versions: vec![0],
            new_points: Vec::new(),
            by_digest: HashMap::new(),
            by_position: HashMap::new(),
            by_slot: HashMap::new(),
            after_calls: HashMap::new(),
        }
    }

    pub(super) fn version_at(&self, point: usize) -> usize {
        self.versions[point]
    }

    /// Finds a loaded state. Returns `None` if no member could have reached it.
    pub(super) fn locate(&mut self, machine: &mut Machine, at: u64) -> Option<(usize, Arrival)> {
        if number(machine, module::VERSION_ID)? == 0 {
            return Some((ROOT, Arrival::Known));
        }
        let digest = machine.digest().ok()?;
        if let Some(point) = self.by_digest.get(&digest) {
            return Some((*point, Arrival::Known));
        }
        // Only a switch makes a state that no entry of the log has led to.
        let (parent, time) = self.by_position.remove(&position(machine)?)?;
        let active = pasc_core::service::active_version(machine).ok()??;
        let point = self.add_switch(parent, &active, time, at)?;
        self.by_digest.insert(digest, point);
        let arrival = match parent {
            _ if point == parent => Arrival::Aborted(time),
            ROOT => Arrival::Known,
            _ => Arrival::Switched,
        };
        Some((point, arrival))
    }

    /// Places the state after an entry of the log, in which the program has taken these steps.
    pub(super) fn extend(
        &mut self,
        parent: usize,
        steps: Vec<Step>,
        machine: &mut Machine,
        at: u64,
    ) -> Option<usize> {
        let digest = machine.digest().ok()?;
        if let Some(point) = self.by_digest.get(&digest) {
            return Some(*point);
        }
        Some(self.add_slot(parent, steps, &Marks::of(machine, digest)?, at))
    }

    /// Whether the state after a slot differs from the one that a member had there before, even if nobody has answered from it.
    pub(super) fn forks(&mut self, machine: &mut Machine) -> bool {
        let version = number(machine, module::VERSION_ID).filter(|id| *id != 0);
        let (Some(slot), Ok(digest)) = (version.zip(position(machine)), machine.digest()) else {
            return false;
        };
        *self.by_slot.entry(slot).or_insert(digest) != digest
    }

    /// Returns the point of a command's last state, if there is any. `dumped` is the point that a loaded dump has come from.
    pub(super) fn follow_trail(
        &mut self,
        trail: Vec<Sample>,
        dumped: usize,
        at: u64,
    ) -> Result<Option<usize>, Misfit> {
        let mut last = None;
        for sample in trail {
            let digest = sample.marks.digest;
            let point = match self.by_digest.get(&digest) {
                _ if !sample.has_version && sample.marks.waits_since.is_none() => ROOT,
                Some(point) => *point,
                None => self.place(sample, last.unwrap_or(ROOT), dumped, at)?,
            };
            if point != ROOT {
                self.by_digest.insert(digest, point);
            }
            last = Some(point);
        }
        Ok(last)
    }

    fn place(
        &mut self,
        sample: Sample,
        parent: usize,
        dumped: usize,
        at: u64,
    ) -> Result<usize, Misfit> {
        let (parent, time) = match (sample.advance, sample.built) {
            (_, Some((_, generator))) => {
                return Ok(self.add(self.point(dumped, Change::Load(generator), at)));
            }
            (Advance::Executed(steps), _) => {
                if has_call(&steps) && self.after_calls.contains_key(&sample.marks.position) {
                    return Err(Misfit::OtherResult);
                }
                return Ok(self.add_slot(parent, steps, &sample.marks, at));
            }
            (Advance::Switched { time }, _) => (parent, time),
            _ if !sample.has_version => return Ok(ROOT),
            // The member has stopped right after a switch.
            _ => {
                let waiting = self.by_position.get(&sample.marks.position);
                *waiting.ok_or(Misfit::UnknownState)?
            }
        };
        let active = sample.active.ok_or(Misfit::UnknownState)?;
        self.add_switch(parent, &active, time, at)
            .ok_or(Misfit::UnknownState)
    }

    /// The point after a switch that has left this version active. An aborted switch stays at `parent`.
    fn add_switch(&mut self, parent: usize, active: &Version, time: u64, at: u64) -> Option<usize> {
        let identity = active.program.identity();
        let versions = self.service.versions.iter().enumerate();
        let alike = versions.filter(|(_, version)| version.replicated.identity() == identity);
        // Two versions can have the same program, if one of them lacks a `--param`.
        let (version, _) = alike.min_by_key(|(_, version)| {
            let mut kinds = version.lists[0][0].process.iter();
            !kinds.any(|kind| kind.name == active.name && kind.params.len() == active.params.len())
        })?;
        self.service.remarks.note_tested(version);
        if parent != ROOT && version == self.versions[parent] {
            return Some(parent);
        }
        let change = Change::Switch(Switch::to(active, time).into());
        Some(self.add(Point {
            version,
            ..self.point(parent, change, at)
        }))
    }

    /// Adds a state that no member has had before.
    fn add_slot(&mut self, parent: usize, steps: Vec<Step>, marks: &Marks, at: u64) -> usize {
        if has_call(&steps) {
            self.after_calls.insert(marks.position, marks.digest);
        }
        let point = if steps.is_empty() {
            parent
        } else {
            self.add(Point {
                slots: marks.position[0],
                ..self.point(parent, Change::Steps(steps), at)
            })
        };
        self.by_digest.insert(marks.digest, point);
        if let Some(time) = marks.waits_since {
            self.by_position.insert(marks.position, (point, time));
        }
        point
    }

    fn point(&self, parent: usize, change: Change, at: u64) -> Point {
        Point {
            parent,
            change,
            at,
            wall_time: self
                .latest_clock
                .shows(at)
                .saturating_add_signed(SERVICE_DATE),
            slots: 0,
            version: self.versions[parent],
        }
    }

    fn add(&mut self, point: Point) -> usize {
        self.versions.push(point.version);
        self.new_points.push(point);
        self.versions.len() - 1
    }
}

fn has_call(steps: &[Step]) -> bool {
    steps.iter().any(|step| step.call.is_some())
}
