//! The tools of `pasc trace`.

mod compare;
mod convert;
pub(crate) mod generate;
mod shrink;
pub(crate) mod smaller;
mod verify;
pub(crate) mod writer;

pub use compare::compare;
pub use convert::convert;
pub use generate::Generator;
pub use shrink::Reduction;
pub use verify::verify;
