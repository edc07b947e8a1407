//! What every layer needs: the reasons to stop, the limits, and primitives that are safe to share between lanes.

pub(crate) mod barrier;
pub mod check;
pub mod cores;
pub(crate) mod crc;
pub mod error;
pub(crate) mod fill;
pub mod limits;
pub mod seeded;
pub mod trap;
