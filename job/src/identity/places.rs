//! The names under which a file is remembered and compared.

use pasc_console::links::resolved;
use std::path::{Path, PathBuf};

/// The name of every pipe.
pub(crate) const PIPE: &str = "-";

pub(crate) fn is_pipe(path: &Path) -> bool {
    path.as_os_str() == PIPE || path.metadata().is_ok_and(|found| !found.is_file())
}

/// A name that stays right if the job's folder moves.
pub(crate) fn name_of(folder: &Path, path: &Path) -> String {
    if is_pipe(path) {
        return PIPE.to_owned();
    }
    let whole = absolute(path);
    let name = match path.strip_prefix(folder) {
        Ok(written) if written.is_relative() => written,
        _ => whole.strip_prefix(resolved(folder)).unwrap_or(&whole),
    };
    name.to_string_lossy().into_owned()
}

/// What all names of one file have in common, even once it has been compressed. A pipe has no place.
pub(crate) fn place_of(folder: &Path, name: &str) -> Option<PathBuf> {
    (name != PIPE).then(|| absolute(&folder.join(name.strip_suffix(".gz").unwrap_or(name))))
}

/// A link keeps its own name, because tomorrow it may lead to another file.
fn absolute(path: &Path) -> PathBuf {
    resolved(path.parent().unwrap_or(path)).join(path.file_name().unwrap_or_default())
}
