//! Every state that any member of a service has had, as a tree. A sound service never branches.
//!
//! Members are equal word for word, so the digest of a state finds its place after a restart, a copy or a restore.

use super::Service;
use pasc_host::machine::Machine;
use pasc_inject::framework::watch;
use pasc_service::{Step, Version, module};
use pasc_vm::trap::Trap;
use pasc_vm::{Failure, Value};
use std::collections::HashMap;

/// The state before the first version is active.
pub(crate) const ROOT: usize = 0;

pub(crate) enum Change {
    Steps(Vec<Step>),
    /// The version with this index takes over, with this as the `now` of its `on upgrade`.
    Switch(usize, Box<Version>, u64),
    /// The data has been dumped and loaded, which gives the random generator these words.
    Load([u64; 4]),
}

pub(crate) struct Point {
    pub(crate) parent: usize,
    pub(crate) change: Change,
    /// When the first member got here, in virtual time.
    pub(crate) at: u64,
    /// The index of the active version.
    pub(crate) version: usize,
}

pub(crate) struct History {
    pub(crate) points: Vec<Point>,
    pub(super) by_digest: HashMap<u64, usize>,
    /// The points that wait for a switch, each with the time of its last commit. By position and time of the log, which a switch keeps.
    pub(super) by_position: HashMap<[u64; 2], (usize, u64)>,
    /// The digest after each slot, by the id of the active version and the position and time of the log.
    by_slot: HashMap<(u64, [u64; 2]), u64>,
    /// The digest after each slot in which a call has run, by the position and time of the log.
    pub(super) after_calls: HashMap<[u64; 2], u64>,
    pub(crate) refused_switches: u64,
}

pub(super) fn number(machine: &mut Machine, name: &str) -> Option<u64> {
    match machine.variable(name) {
        Ok(Some(Value::Int(value) | Value::Duration(value))) => Some(value as u64),
        // A fault has damaged a name that only the simulator looks up. The node goes on, but the simulator cannot follow it.
        Err(Failure::Trap(Trap::Constant))
            if watch::victim().is_some() && machine.trap().is_none() =>
        {
            std::process::abort()
        }
        _ => None,
    }
}

/// Why the latest version could not take over.
pub(crate) fn refusal(machine: &mut Machine) -> Option<String> {
    let Value::Tuple(parts) = machine.variable(module::REFUSAL).ok()?? else {
        return None;
    };
    parts.into_iter().find_map(|part| match part {
        Value::Text(why) => Some(why),
        _ => None,
    })
}

pub(super) fn position(machine: &mut Machine) -> Option<[u64; 2]> {
    Some([
        number(machine, module::POSITION)?,
        number(machine, module::TIME)?,
    ])
}

/// What places a state in the history.
pub(super) struct Marks {
    pub(super) digest: u64,
    pub(super) position: [u64; 2],
    /// If it waits for a switch, the time of its last commit.
    pub(super) waits_since: Option<u64>,
}

impl Marks {
    pub(super) fn of(machine: &mut Machine, digest: u64) -> Option<Marks> {
        let next = machine.variable(module::NEXT_VERSION);
        let is_waiting = matches!(next, Ok(Some(Value::Bytes(next))) if !next.is_empty());
        Some(Marks {
            digest,
            position: position(machine)?,
            waits_since: is_waiting.then(|| machine.last_input().1),
        })
    }
}

impl History {
    pub(crate) fn new() -> History {
        let root = Point {
            parent: ROOT,
            change: Change::Steps(Vec::new()),
            at: 0,
            version: 0,
        };
        History {
            points: vec![root],
            by_digest: HashMap::new(),
            by_position: HashMap::new(),
            by_slot: HashMap::new(),
            after_calls: HashMap::new(),
            refused_switches: 0,
        }
    }

    /// From a point back to the first one after the root.
    pub(crate) fn ancestry(&self, point: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(point), |it| Some(self.points[*it].parent))
            .take_while(|it| *it != ROOT)
    }

    pub(crate) fn includes(&self, point: usize, earlier: usize) -> bool {
        self.ancestry(point)
            .find(|it| *it <= earlier)
            .unwrap_or(ROOT)
            == earlier
    }

    pub(crate) fn steps(&self, point: usize) -> &[Step] {
        match &self.points[point].change {
            Change::Steps(steps) => steps,
            Change::Switch(..) | Change::Load(_) => &[],
        }
    }

    /// Finds a loaded state in the history. Returns `None` if no member could have reached it.
    pub(crate) fn locate(
        &mut self,
        machine: &mut Machine,
        service: &Service,
        at: u64,
    ) -> Option<usize> {
        if number(machine, module::VERSION_ID)? == 0 {
            return Some(ROOT);
        }
        let digest = machine.digest().ok()?;
        if let Some(point) = self.by_digest.get(&digest) {
            return Some(*point);
        }
        // Only a switch makes a state that no entry of the log has led to.
        let (parent, time) = self.by_position.remove(&position(machine)?)?;
        let active = pasc_service::active_version(machine).ok()??;
        let point = self.add_switch(parent, active, time, service, at)?;
        self.refused_switches += u64::from(point == parent);
        self.by_digest.insert(digest, point);
        Some(point)
    }

    /// The point after a switch that has left this version active. An aborted switch stays at `parent`.
    pub(super) fn add_switch(
        &mut self,
        parent: usize,
        active: Version,
        time: u64,
        service: &Service,
        at: u64,
    ) -> Option<usize> {
        let mut versions = service.versions.iter();
        let version =
            versions.position(|it| it.replicated.identity() == active.program.identity())?;
        service.remarks.note_active(version);
        if parent != ROOT && version == self.points[parent].version {
            return Some(parent);
        }
        Some(self.add(Point {
            parent,
            change: Change::Switch(version, active.into(), time),
            at,
            version,
        }))
    }

    /// Places the state after an entry of the log, in which the program has taken these steps.
    pub(crate) fn extend(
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

    /// Adds a state that no member has had before.
    pub(super) fn add_slot(
        &mut self,
        parent: usize,
        steps: Vec<Step>,
        marks: &Marks,
        at: u64,
    ) -> usize {
        if steps.iter().any(|it| it.call.is_some()) {
            self.after_calls.insert(marks.position, marks.digest);
        }
        let point = match steps.is_empty() {
            true => parent,
            false => self.add_change(parent, Change::Steps(steps), at),
        };
        self.by_digest.insert(marks.digest, point);
        if let Some(time) = marks.waits_since {
            self.by_position.insert(marks.position, (point, time));
        }
        point
    }

    /// For a change that keeps the version.
    pub(super) fn add_change(&mut self, parent: usize, change: Change, at: u64) -> usize {
        let version = self.points[parent].version;
        self.add(Point {
            parent,
            change,
            at,
            version,
        })
    }

    /// Whether the state after a slot differs from the one that a member had there before, even if nobody has answered from it.
    pub(crate) fn forks(&mut self, machine: &mut Machine) -> bool {
        let version = number(machine, module::VERSION_ID).filter(|it| *it != 0);
        let (Some(slot), Ok(digest)) = (version.zip(position(machine)), machine.digest()) else {
            return false;
        };
        *self.by_slot.entry(slot).or_insert(digest) != digest
    }

    fn add(&mut self, point: Point) -> usize {
        self.points.push(point);
        self.points.len() - 1
    }
}
