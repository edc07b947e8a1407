//! The parts of a run that need no compiler.

#![doc(hidden)]

pub mod code_check;
pub mod machine;
pub mod options;
pub mod printer;
pub mod prompt;
pub mod stats;
pub mod timeline;
