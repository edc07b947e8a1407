//! The files that record what a program is and does: listings and expected outputs.
//!
//! Only pasc's own crates use this one. For tests in Rust, see `pasc-testing`.

#![doc(hidden)]

pub mod difference;
pub mod expected;
pub mod listing;
