//! Runs the nodes that a cluster file describes as real processes, and talks to them.
//!
//! A [`Plan`] turns the file into the setup of one node. [`supervise`] runs that node and restarts it after
//! corruption, and [`local`] runs all nodes as child processes. [`authority`] issues their certificates.
//!
//! This crate is internal to pasc, and has no stable API.

pub mod authority;
pub mod local;
mod names;
mod obstacles;
pub mod orders;
mod plan;
pub mod remote;
pub mod restart;
mod supervise;

pub use plan::{
    HttpPort, Plan, check_exposed, check_http_is_local, check_is_local, check_is_protected,
    check_writable,
};
pub use supervise::supervise;
