//! The one seam between the machine and fault injection.
//!
//! The machine calls `point!` between any two of its writes to show what a fault can change there, and `touch` before
//! it reads or writes a place. In the machine that ships, these calls compile to nothing (`off`).
//!
//! The crate `pasc-vm-probed` compiles the same sources with `cfg(pasc_probe)`. There a session on the calling thread
//! counts the points, records a reference run, or injects a fault at one point. It makes changes only through the
//! references that the machine shows, so both the machine and its faults are safe Rust.

#[cfg(not(pasc_probe))]
mod off;
#[cfg(pasc_probe)]
pub(crate) mod on;

#[cfg(not(pasc_probe))]
pub(crate) use off::*;
#[cfg(pasc_probe)]
pub(crate) use on::*;
