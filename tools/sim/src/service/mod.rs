//! A program as a replicated service: its versions, the settings of its members, and its calls.

mod calls;
mod remarks;
pub(crate) mod sample;
mod topic;

pub(crate) use calls::Request;
pub use remarks::Remarks;
pub use topic::Topic;

use crate::config::Config;
use pasc_vm::Program;

/// The longest list of members.
pub const MAX_MEMBERS: usize = 5;

/// A run lasts until this much of the trace has been sent once.
pub const MAX_CALLS: usize = 10_000;

pub struct Service {
    /// The members start with the first.
    pub versions: Vec<Version>,
    /// How many versions after the first are the user's. Half of the runs deploy one of them for certain.
    pub upgrades: usize,
    pub remarks: Remarks,
    /// What seeds choose from.
    pub topics: Vec<Topic>,
    /// How many members start. Otherwise the seed decides.
    pub members: Option<usize>,
    /// Whether each seed stands for a pair of commands, instead of a random story.
    pub tries_pairs: bool,
}

pub struct Version {
    /// For people.
    pub name: String,
    /// As it runs on one machine.
    pub ordinary: Program,
    /// As members run it.
    pub replicated: Program,
    /// The frames of the calls, at least one.
    pub calls: Vec<Vec<u8>>,
    /// What `pasc serve` makes of a list of one member, of two, and so on: with the usual log, and with a short one.
    pub lists: Vec<[Config; 2]>,
}
