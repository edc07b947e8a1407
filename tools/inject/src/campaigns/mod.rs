//! The campaigns on the virtual machine. Each chooses its faults, runs them and reports the outcomes.

pub(crate) mod class_check;
pub(crate) mod machine;
pub(crate) mod messages;
pub(crate) mod mutation;
pub(crate) mod recovery;
pub(crate) mod stops;
