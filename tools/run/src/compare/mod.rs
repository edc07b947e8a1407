//! Compares the optimised build of a program with its unoptimised build, step by step.
//!
//! Before a process handles an input, a [`Comparison`] gives both builds that input and a copy of the process's state. They
//! must end alike, send the same messages and timer orders, and leave the same values. The process itself is only read, so
//! its run is the same with and without the comparison, and a step that cannot be compared does not affect the next one.

mod budget;
mod comparison;
mod pair;
mod report;
mod values;
mod verdict;

pub use budget::{Budgeted, Effort};
pub use comparison::{Builds, Comparison, Step};
pub use verdict::{HEADLINE, Skip, Tally, Verdict};
