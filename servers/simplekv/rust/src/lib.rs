//! SimpleKV's Rust half: Lua scripts, and copying data from and to Redis.

#[cfg(all(feature = "lua", unix))]
pub mod lua;
#[cfg(feature = "redis")]
pub mod transfer;
