//! Whether a place is dead after a step: on every way from there, it is overwritten or forgotten before it is read.
//!
//! A way that ends in a runtime error does not count, because the error undoes everything.

use super::functions::Variables;
use super::path::{Path, Root};
use super::steps::Steps;
use crate::typed::StateId;

/// What a step does to memory.
#[derive(Debug)]
pub(super) enum Access {
    Read {
        path: Path,
        /// It also reads what the words refer to.
        is_deep: bool,
        /// The values through which it reads.
        values: Vec<usize>,
    },
    /// It may read all of these state variables.
    ReadState(Variables),
    /// It may read any memory.
    ReadAll,
    /// It reads a state variable that a `var` parameter may be a part of.
    ReadPlaces,
    Overwrite {
        path: Path,
        is_certain: bool,
        /// It looks at the references that it replaces.
        adopts: bool,
    },
    /// The root stands for other memory from here on.
    Renew(Root),
}

/// What a move leaves in the old place.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Remains {
    /// Empty strings and containers.
    Nothing,
    /// A reference that the new owner also has.
    Reference,
    /// The very words that the new owner uses.
    Words,
}

/// Whether the value of the note at step `start` can move out of `hole`.
pub(super) fn is_dead(
    steps: &Steps,
    accesses: &[Vec<Access>],
    start: usize,
    hole: &Path,
    remains: Remains,
) -> bool {
    let mut seen = vec![false; steps.all.len()];
    // Code that never writes a state variable may not be allowed to.
    let mut is_writable = !matches!(hole.root, Root::State(_));
    let mut open = vec![start + 1];
    while let Some(step) = open.pop() {
        if seen
            .get_mut(step)
            .is_none_or(|seen| std::mem::replace(seen, true))
        {
            continue;
        }
        let mut verdicts = accesses[step].iter();
        match verdicts.find_map(|access| verdict(access, start, hole, remains)) {
            Some(true) => {
                is_writable = true;
                continue;
            }
            Some(false) => return false,
            None => {}
        }
        if step == start
            || hole.depends_on(step)
            || steps.is_exit(step) && hole.root.outlives_region()
        {
            return false;
        }
        open.extend(steps.target(step));
        open.extend(steps.goes_on(step).then_some(step + 1));
    }
    is_writable
}

/// Whether an access shows that the hole is dead or that it is not, if it shows either.
fn verdict(access: &Access, start: usize, hole: &Path, remains: Remains) -> Option<bool> {
    let is_seen = match access {
        // Uses of the moved value itself go with it.
        Access::Read { values, .. } if values.contains(&start) => false,
        Access::Read { path, is_deep, .. } => hole.reaches(path) || *is_deep && path.leads_to(hole),
        Access::ReadState(variables) => {
            matches!(hole.root, Root::State(it) if variables.contains(&StateId(it as usize)))
        }
        Access::ReadAll => true,
        Access::ReadPlaces => matches!(hole.root, Root::Place(_)),
        Access::Renew(root) => return (*root == hole.root).then_some(true),
        Access::Overwrite {
            path,
            is_certain,
            adopts,
        } => {
            let is_harmful = remains == Remains::Words || remains == Remains::Reference && *adopts;
            let is_seen = hole.leads_to(path) || is_harmful && path.reaches(hole);
            if !is_seen && *is_certain && path.contains(hole) {
                return Some(true);
            }
            is_seen
        }
    };
    is_seen.then_some(false)
}
