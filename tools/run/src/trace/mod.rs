//! The tools of `pasc trace`.

mod compare;
mod convert;
mod generate;
mod shrink;
mod smaller;
mod verify;
mod writer;

pub use compare::compare;
pub use convert::convert;
pub(crate) use convert::skippable;
pub use generate::Generator;
pub use shrink::Shrinker;
pub use verify::verify;
