//! Options and the job file become one [`job::Job`]. Checked against its programs, that becomes a [`plan::Plan`].

pub(crate) mod allowance;
pub mod doubts;
pub mod file;
pub mod job;
pub mod options;
pub mod plan;
