//! Reads the programs that users name on the command line.

pub mod builtin;
mod program;
pub mod sources;
pub(crate) mod unloaded;

pub use pasc_job::describe::job::own_address;
pub use program::*;
