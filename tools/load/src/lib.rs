//! Clients of real servers that check every answer, and the load generators that are built from them.
//!
//! `pasc bench` measures servers with them, and `pasc inject --attach` watches a server while it flips its bits.
//!
//! This crate is internal to pasc, and has no stable API.

mod client;
mod crowd;
mod expiry;
mod pace;
mod protocol;
mod talk;

pub use client::{Client, Load};
pub use crowd::Crowd;
pub use expiry::Expiry;
pub use hdrhistogram::Histogram;
pub use pace::{Measured, Pace, Stopwatch};
pub use talk::{Reply, Talk};
