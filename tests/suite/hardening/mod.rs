//! Faults in the memory of a process: what the machine promises, tried bit by bit.

mod batch;
mod bench;
mod chains;
mod code_bits;
mod errors;
mod fuel;
mod migrations;
mod recovery;
mod state_bits;
mod upgrade;
mod watchdog;
