//! What enters and leaves a process, as bytes. A value has exactly one encoding, and the decoders refuse any other.

pub mod end;
pub mod frame;
pub(crate) mod input;
pub(crate) mod packed;
pub(crate) mod params;
pub mod timer;
pub mod versions;
pub mod wire;
