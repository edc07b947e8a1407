//! Controls the process under test through ptrace: starts it, copies it, stops it at an instruction, reads
//! its code and registers, and collects what it wrote. Nothing here knows about faults.

pub(crate) mod code;
pub(crate) mod run;
pub mod server;
pub mod tracee;
pub(crate) mod vector;
pub mod watchdog;
