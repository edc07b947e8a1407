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
#[doc(hidden)]
pub use convert::convert_files;
pub(crate) use convert::{next_record, skippable};
pub use generate::Generator;
pub use shrink::Shrinker;
pub use verify::verify;
