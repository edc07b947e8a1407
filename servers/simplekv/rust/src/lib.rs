//! SimpleKV's Rust half: Lua scripts, and copying data from and to Redis.
//!
//! This crate is internal to pasc, and has no stable API.

#[cfg(all(feature = "lua", unix))]
pub mod lua;
#[cfg(feature = "redis")]
pub mod transfer;
