//! Listings as the first release named them: *snapshots*, in `NAME.pasc.snap`. Their text has the same format.

use pasc_run::snapshots::listing::Extension;
use std::path::{Path, PathBuf};

pub use crate::listing::{Changes, FORMAT, compare, file, text};

/// The file `NAME.pasc.snap` of a program.
pub fn path_of(program: &Path) -> PathBuf {
    Extension::Snap.path_of(program)
}
