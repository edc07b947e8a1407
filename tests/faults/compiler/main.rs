//! One flipped bit while `pasc build` runs: whatever comes of it, no wrong program is written that would start.
//!
//! The command runs under ptrace up to an instruction of the compiler. There a bit flips in a register, or in memory
//! that a register leads to. As a control the same happens to a process that compiles once and compares nothing.
//! `PASC_FAULTS` says how many faults each of the two takes, `PASC_SEED` and `PASC_FIRST` which: the same numbers give
//! the same faults, but for where the system puts the memory.

#![allow(clippy::unwrap_used, reason = "a test may fail where it stands")]

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod campaign;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod tracing;

fn main() {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    campaign::main();
}
