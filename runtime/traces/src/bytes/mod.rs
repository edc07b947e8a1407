//! The first stage of reading: from a file or pipe to the bytes that a reader looks at.

pub mod ahead;
pub mod window;
