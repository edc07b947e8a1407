//! Runs whole clusters of pasc processes in virtual time, with crashes, partitions, lost messages and bit flips.
//!
//! In: a cluster file, its programs, a seed. Out: the result of the run, always the same for a seed. This crate
//! reads no files, prints nothing and looks at no clock.

pub mod campaign;
pub mod chart;
pub mod check;
mod client;
mod clock;
pub mod cluster;
pub mod config;
mod disk;
pub mod explain;
mod happen;
pub mod history;
mod host;
mod label;
pub mod linear;
pub mod live;
pub mod log;
mod machine;
pub mod merge;
pub mod model;
mod net;
mod numbers;
mod queue;
mod random;
pub mod recording;
pub mod replay;
pub mod schedule;
pub mod shrink;
mod span;
mod strike;
mod template;
pub mod world;

pub use campaign::{Report, run};
pub use chart::Chart;
pub use cluster::{Cluster, parse};
pub use history::{Outcome, Violation, Wrong};
pub use live::Live;
pub use replay::Replay;
pub use schedule::Schedule;
pub use shrink::Shrink;
pub use span::Span;
pub use world::{Settings, Worker};
