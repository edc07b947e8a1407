//! The machine with compiled programs: what it promises under faults in its memory, across upgrades and in every mode.
//!
//! `allocation.rs` is a binary of its own, because it replaces the allocator.

mod batch;
mod bench;
mod code_bits;
mod damage;
mod errors;
mod fuel;
mod histories;
mod layout;
mod migrations;
mod modes;
mod recovery;
mod rolling_upgrades;
mod state_bits;
mod upgrade;
mod watchdog;
