//! Follows symbolic links.

use std::path::{Component, Path, PathBuf};

/// The limit of Linux.
const MAX_LINKS: usize = 40;

/// The path itself, and then the target of each link in turn.
pub fn chain(path: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let target = |link: &PathBuf| Some(link.with_file_name(link.read_link().ok()?));
    std::iter::successors(Some(path.to_owned()), target).take(MAX_LINKS)
}

/// The one absolute path of a file, even if it does not exist yet.
pub fn resolved(path: &Path) -> PathBuf {
    let mut whole = PathBuf::new();
    for part in Path::new(".").join(path).components() {
        if part == Component::ParentDir {
            whole.pop();
        } else {
            whole.push(part);
        }
        whole = chain(&whole).last().unwrap_or(whole);
        whole = whole.canonicalize().unwrap_or(whole);
    }
    whole
}
