//! Every state that any member of a service has had, as a tree of *points*. A sound service never branches.

use pasc_core::service::{Step, Version};
use pasc_vm::Options;
use pasc_vm::limits::Limits;

/// The state before the first version is active.
pub(crate) const ROOT: usize = 0;

pub(crate) enum Change {
    Steps(Vec<Step>),
    /// The point's version takes over.
    Switch(Box<Switch>),
    /// The data has been dumped and loaded, which gives the random generator these words.
    Load([u64; 4]),
}

/// What a version starts with.
pub(crate) struct Switch {
    pub(crate) options: Options,
    /// Those of its handlers.
    pub(crate) limits: Limits,
    /// The `now` of its `on upgrade`.
    pub(crate) time: u64,
}

impl Switch {
    pub(crate) fn to(version: &Version, time: u64) -> Switch {
        Switch {
            options: version.options(),
            limits: version.limits,
            time,
        }
    }
}

pub(crate) struct Point {
    /// Always an earlier point.
    pub(crate) parent: usize,
    pub(crate) change: Change,
    /// When the first member got here.
    pub(crate) at: u64,
    /// The latest wall time that a right clock could show then.
    pub(crate) wall_time: u64,
    /// How many slots of the log led here, or 0 if the change did not come from a slot.
    pub(crate) slots: u64,
    /// The index of the active version.
    pub(crate) version: usize,
}

pub(super) struct History {
    pub(super) points: Vec<Point>,
}

impl History {
    pub(super) fn new() -> History {
        let root = Point {
            parent: ROOT,
            change: Change::Steps(Vec::new()),
            at: 0,
            wall_time: 0,
            slots: 0,
            version: 0,
        };
        History { points: vec![root] }
    }

    /// From a point back to the first one after the root.
    pub(super) fn ancestry(&self, point: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(point), |child| Some(self.points[*child].parent))
            .take_while(|ancestor| *ancestor != ROOT)
    }

    pub(super) fn includes(&self, point: usize, earlier: usize) -> bool {
        let found = self.ancestry(point).find(|ancestor| *ancestor <= earlier);
        found.unwrap_or(ROOT) == earlier
    }

    /// Whether two points lie in different histories.
    pub(super) fn diverge(&self, one: usize, other: usize) -> bool {
        !self.includes(one.max(other), one.min(other))
    }

    /// The ids of the calls that have run in the step to a point.
    pub(super) fn calls(&self, point: usize) -> impl Iterator<Item = u64> {
        let steps = match &self.points[point].change {
            Change::Steps(steps) => &steps[..],
            Change::Switch(_) | Change::Load(_) => &[],
        };
        steps.iter().filter_map(|step| step.call)
    }
}
