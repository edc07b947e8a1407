//! Makes the bytecode of a region shorter without changing what it does.
//!
//! In: the blocks of a region as they were generated. Out: blocks that do the same with fewer
//! instructions: jumps lead where control ends up, what is known to be in a register is not computed
//! again, copies are read where they come from, what nothing reads is not computed, one instruction
//! does what several did, tests whose result is known are skipped, and short ends of loops stand
//! wherever control comes to them. Errors and effects stay, in their order.

mod dead;
mod decided;
mod ends;
mod flow;
mod operands;
mod reuse;
mod select;
mod specialise;

#[cfg(test)]
mod tests;

use pasc_vm::types::TypeTable;

pub(crate) use flow::{Flow, Item, Label, Source, target, with_target};
pub(crate) use operands::{RegisterSet, changes_memory, each_read, written};

/// Runs all passes over a region.
pub(crate) fn optimise(flow: &mut Flow, types: &TypeTable) {
    flow.tidy();
    specialise::specialise(flow, types);
    // Before a constant is shared between blocks, where these passes would not see it.
    select::constants(flow);
    decided::skip_tests(flow);
    flow.tidy();
    reuse::reuse(flow);
    dead::remove(flow);
    flow.tidy();
    select::constants(flow);
    decided::skip_tests(flow);
    flow.tidy();
    select::pairs(flow, types);
    dead::remove(flow);
    ends::repeat(flow);
    flow.tidy();
}
