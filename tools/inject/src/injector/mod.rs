//! Injects single faults into the virtual machine, and judges their outcomes.
//!
//! The [`reference`] run records what the machine touches without a fault. That gives all possible
//! faults, grouped into [`classes`], and the settings make a [`selection`] of them. The [`judge`] injects
//! one [`fault`] and compares the rest of the run with the reference.

pub(crate) mod classes;
pub(crate) mod fault;
pub(crate) mod judge;
pub(crate) mod reference;
pub(crate) mod selection;
mod stratified;
pub(crate) mod worker;
