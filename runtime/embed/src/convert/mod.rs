//! Converts between serde's data model and the types of a program. Fields and variants are matched by name.

mod check;
mod messages;
mod misfit;
mod probe;
mod read;
mod variant;
mod write;

pub(crate) use check::Direction;
pub(crate) use messages::Messages;
pub(crate) use write::to_value;
