//! Every state that any member of a service has had, as a tree. A sound service never branches.
//!
//! Members are equal word for word, so the digest of a state finds its place after a restart, a copy or a restore.

use super::Service;
use pasc_host::machine::Machine;
use pasc_service::{Step, Version, module};
use pasc_vm::Value;
use std::collections::HashMap;

/// The state before the first version is active.
pub(crate) const ROOT: usize = 0;

pub(crate) enum Change {
    Steps(Vec<Step>),
    /// The version with this index takes over, with this as the `now` of its `on upgrade`.
    Switch(usize, Box<Version>, u64),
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
    by_digest: HashMap<u64, usize>,
    /// The points that wait for a switch, each with the time of its last commit. By position and time of the log, which a switch keeps.
    by_position: HashMap<[u64; 2], (usize, u64)>,
    /// The digest after each slot, by the id of the active version and the position and time of the log.
    by_slot: HashMap<(u64, [u64; 2]), u64>,
    pub(crate) refused_switches: u64,
}

fn number(machine: &mut Machine, name: &str) -> Option<u64> {
    match machine.variable(name) {
        Ok(Some(Value::Int(value) | Value::Duration(value))) => Some(value as u64),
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

fn position(machine: &mut Machine) -> Option<[u64; 2]> {
    Some([
        number(machine, module::POSITION)?,
        number(machine, module::TIME)?,
    ])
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
            Change::Switch(..) => &[],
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
        let position = position(machine)?;
        // Only a switch makes a state that no entry of the log has led to.
        let (parent, time) = self.by_position.remove(&position)?;
        let active = pasc_service::active_version(machine).ok()??;
        let version = service
            .versions
            .iter()
            .position(|it| it.replicated.identity() == active.program.identity())?;
        service.remarks.note_active(version);
        let point = match parent != ROOT && version == self.points[parent].version {
            true => {
                self.refused_switches += 1;
                parent
            }
            false => self.add(Point {
                parent,
                change: Change::Switch(version, active.into(), time),
                at,
                version,
            }),
        };
        self.by_digest.insert(digest, point);
        Some(point)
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
        let version = self.points[parent].version;
        let point = match steps.is_empty() {
            true => parent,
            false => self.add(Point {
                parent,
                change: Change::Steps(steps),
                at,
                version,
            }),
        };
        self.by_digest.insert(digest, point);
        if matches!(machine.variable(module::NEXT_VERSION), Ok(Some(Value::Bytes(next))) if !next.is_empty())
        {
            self.by_position
                .insert(position(machine)?, (point, machine.last_input().1));
        }
        Some(point)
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
