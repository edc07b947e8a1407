//! `pasc inject` at each level, and bits that flip in the tools themselves.
//!
//! `compiler/` is a binary of its own, because it is also the control of its campaign.

mod aimed;
mod command;
mod expiry;
mod host;
mod native;
mod repair;
mod run;
mod simulated;
