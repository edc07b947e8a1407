//! Which records count, and what a job keeps between its runs.
//!
//! A record's [`identity`] goes into the ledger, which finds overlaps. The [`state`] carries the ledger and the variables to the next run,
//! which [resumes](resume) from them. The [`history`] keeps every run, so that its [`commands`] can prove, undo or correct them.

pub mod commands;
pub(crate) mod digest;
pub mod history;
pub mod identity;
pub(crate) mod ledger;
pub mod resume;
pub mod state;
