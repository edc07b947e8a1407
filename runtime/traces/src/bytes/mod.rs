//! The first stage of reading: from a file or pipe to the bytes that a reader looks at.

pub(crate) mod ahead;
pub mod intake;
pub(crate) mod window;
