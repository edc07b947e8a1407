//! Loads the files of a program, and finds out what its declared names stand for.
//!
//! The result is [`Names`], in which every record, message, parameter and state variable has its type.
//! If a name is declared twice, the first declaration counts. Bodies are left to the checker.

mod declarations;
mod files;
mod names;
mod packed;
mod types;
mod zones;

pub(crate) use declarations::resolve;
pub use declarations::{MAX_DECLARATIONS, MAX_FIELDS};
pub(crate) use files::{Files, Part, load};
pub use files::{MAX_MODULES, used_files};
pub(crate) use names::*;
pub(crate) use types::TYPE_NAMES;
