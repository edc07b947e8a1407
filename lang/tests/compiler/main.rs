//! Tests of the compiler through its public interface, and of its bytecode on the machine.
//!
//! Tests with many random cases run only some of them, unless the environment has `PASC_FULL=1`.

#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]
#![allow(clippy::disallowed_methods, reason = "a test reads its files")]

mod cliffs;
mod constants;
mod constructs;
mod containers;
mod copy_warnings;
mod costs;
mod diagnostics;
mod examples;
mod fixes;
mod format;
mod limits;
mod matches;
mod programs;
mod reference;
mod robustness;
mod runner;
mod support;
mod syntax;
