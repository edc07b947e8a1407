//! The commands that run programs without a network.

pub(crate) mod explore;
#[cfg(feature = "inject")]
pub(crate) mod profile;
pub(crate) mod replay;
pub(crate) mod trace;
