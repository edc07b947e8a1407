//! Decides which values are copied, which are moved, and which are used where they lie.
//!
//! The code generator first treats every value as a *view* of the memory that it comes from, and leaves notes beside its
//! instructions. This stage follows the views through that code. Where a write would change a view that is still used, or
//! a variable needs a value of its own, it changes the [`Plan`]: the value moves if nothing reads its old place again, and
//! is copied otherwise. The code is then generated anew, until there is nothing left to change. So the code that runs is
//! always code that this stage has checked.

mod decide;
mod instructions;
mod liveness;
mod loans;
mod notes;
mod path;
mod steps;
mod trace;
mod warning;

use std::collections::BTreeSet;

use crate::optimise::Item;
use crate::typed::{Module, StateId};

pub(crate) use notes::{Choice, Loop, Note, Owner, Plan, Site, Value};
pub(crate) use warning::has_containers;

/// Checks the code of a region, whose notes stand before the items with their numbers. `passed` are the state
/// variables that its `var` parameters may be parts of. Returns whether the plan changed.
pub(crate) fn review(
    module: &Module,
    items: &[Item],
    notes: &[(usize, Note)],
    passed: &BTreeSet<StateId>,
    plan: &mut Plan,
) -> bool {
    if !notes.iter().any(|note| matches!(note.1, Note::Value(_))) {
        return false;
    }
    let steps = steps::Steps::new(items, notes);
    let trace = trace::trace(module, &steps, passed);
    decide::decide(&module.types, &steps, &trace, plan)
}
