//! Checks of the dispatchers: that both mean the same, and that the threaded one jumps.
//!
//! Run them with `cargo test --release -p pasc-vm --test dispatch -- --include-ignored`; see docs/how-it-works/testing-pasc.md.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "the checks disassemble their own binary, choose a stack and take a number of rounds"
)]

#[cfg(pasc_threaded)]
mod assembly;
#[cfg(pasc_threaded)]
mod disassembly;
mod equality;
mod exercise;
#[cfg(pasc_threaded)]
mod origins;
mod programs;
#[cfg(target_arch = "x86_64")]
mod rounding;
mod steps;
