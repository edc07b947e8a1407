//! Listings as the first release named them: *snapshots*, in `NAME.pasc.snap`. Their text has the same format.

use std::path::{Path, PathBuf};

pub use crate::listing::{Changes, FORMAT, compare, file, text};

/// The words of the header before the version.
pub(crate) const DESCRIPTION: &str = "description: pasc snapshot, format ";

/// The file `NAME.pasc.snap` of a program.
pub fn path_of(program: &Path) -> PathBuf {
    program.with_added_extension("snap")
}

/// The old text with the identity of the new one. That release hashed other tables, so its identities always differ.
pub(crate) fn with_identity_of(new: &str, old: &str) -> String {
    let identity = |text| str::lines(text).find(|line| line.starts_with("identity "));
    match (identity(old), identity(new)) {
        (Some(before), Some(now)) => old.replacen(before, now, 1),
        _ => old.to_owned(),
    }
}
