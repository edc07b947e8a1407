//! What campaigns share, whether their faults hit the virtual machine or the processor.
//!
//! A campaign draws its faults from a seed and cuts them into blocks. [`workers`] run the blocks on
//! several threads, and append each result to a [`resume`] file. The results are added up in block
//! order, so the totals depend neither on the number of threads nor on interruptions.

pub(crate) mod interval;
pub(crate) mod numbers;
pub(crate) mod outcome;
pub(crate) mod outputs;
pub mod resume;
pub mod watch;
pub mod workers;
