//! Runs whole clusters of pasc processes in virtual time, with crashes, partitions, lost messages and bit flips.
//!
//! In: a cluster file, its programs, a seed. Out: the result of the run, always the same for a seed. This crate
//! reads no files, prints nothing and looks at no clock.
//!
//! This crate is internal to pasc, and has no stable API.

pub mod campaign;
pub mod chart;
pub mod check;
mod client;
pub mod cluster;
mod computer;
pub mod config;
mod judge;
mod label;
pub mod live;
mod locks;
pub mod log;
pub mod measure;
pub mod model;
mod process;
mod random;
pub mod recording;
mod scenario;
pub mod schedule;
pub mod service;
pub mod shrink;
pub mod story;
pub mod world;

pub use campaign::{Report, run};
pub use chart::Chart;
pub use check::history::{Outcome, Violation, Wrong};
pub use cluster::{Cluster, parse};
pub use live::Live;
pub use pasc_host::Span;
pub use scenario::Scenario;
pub use schedule::Schedule;
pub use shrink::Shrink;
pub use world::{Settings, Worker};
