//! The files that record what a program is and does: listings and expected outputs.
//!
//! For tests in Rust, see `pasc-testing`.

pub mod align;
pub mod difference;
pub mod expected;
pub mod listing;
pub mod sides;
