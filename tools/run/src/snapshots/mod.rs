//! The files that record what a program is and does: listings and expected outputs.
//!
//! Only pasc's own crates use this one. For tests in Rust, see `pasc-testing`.

mod align;
pub mod difference;
pub mod expected;
pub mod listing;
pub mod sides;
