//! Decides which values are copied, which are moved, and which are used where they lie.
//!
//! The code generator first treats every value as a *view* of the memory that it comes from, and leaves notes beside its
//! instructions. This stage follows the views through that code. Where a write would change a view that is still used, or
//! a variable needs a value of its own, it changes the [`Plan`]: the value moves if nothing reads its old place again, and
//! is copied otherwise. The code is then generated anew, until there is nothing left to change. So the code that runs is
//! always code that this stage has checked.
//!
//! # Why this is sound
//!
//! The code must behave as if every value were copied when it is read. It can differ from that in three ways, and the last
//! round has ruled out each:
//!
//! 1. *A view sees a later write.* Every register has a loan for each piece of memory that it may refer to (`loans`). A
//!    write marks all loans that it may touch, and using a marked loan makes the value a copy (`trace`).
//! 2. *Two variables change the same memory.* A variable that changes in place, and the result of a function, must have
//!    no loan of another value (`Note::Owned`).
//! 3. *A move leaves a hole that someone sees.* A move is a write, so (1) covers views of the old place. On every path,
//!    the place itself must be overwritten or go out of use before it is read (`liveness`). A runtime error undoes the
//!    move, and an attempt has an edge to its `else` from where it begins.
//!
//! These rest on two kinds of answers, and each errs towards copying.
//!
//! - **May two places overlap?** Yes, unless they are different variables or different fields. Keys never separate
//!   places. A `var` parameter may be a part of every state variable that some call passes to it (`functions`). The
//!   checker and the verifier both refuse a call whose function could change that part in another way.
//! - **Are two places certainly the same?** Only if their keys are equal *terms* (`path`). A term names a value, not a
//!   register or an address. So a register gets a new term whenever the memory behind it may change, and a jump back to
//!   the top of a loop forgets all terms that the loop made. Only (3) and resuming loops ask this.
//!
//! What an instruction does comes from its row in the instruction table. `instructions` has a more precise rule for some.
//! Without such a rule, one that changes memory changes all of it, and a result that may refer to memory refers to all.
//!
//! The search in `lang/tests/search` compares the result with an evaluator that copies everything.

mod borrowing;
mod decide;
mod functions;
mod instructions;
mod liveness;
mod loans;
mod notes;
mod path;
mod steps;
mod trace;
mod warning;

use crate::optimise::Item;
use crate::typed::Module;

pub(crate) use functions::Functions;
pub(crate) use notes::{Choice, Loop, Note, Owner, Plan, Site, Value};
pub(crate) use warning::has_containers;

/// The code of one handler or function.
pub(crate) struct Region<'a> {
    pub(crate) items: &'a [Item],
    /// Each stands before the item with its number.
    pub(crate) notes: &'a [(usize, Note)],
    pub(crate) function: Option<usize>,
}

/// Checks the code of a region. Returns whether the plan changed.
pub(crate) fn review(
    module: &Module,
    functions: &Functions,
    region: &Region<'_>,
    plan: &mut Plan,
) -> bool {
    if !region
        .notes
        .iter()
        .any(|(_, note)| matches!(note, Note::Value(_) | Note::Borrower(..)))
    {
        return false;
    }
    let steps = steps::Steps::new(region.items, region.notes);
    let trace = trace::trace(
        module,
        functions,
        &steps,
        &functions.passed(region.function),
    );
    decide::decide(&module.types, &steps, &trace, plan)
}
