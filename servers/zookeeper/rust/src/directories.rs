//! Replaces directories. A new one is built under another name and then renamed, and an old one is never deleted.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// Renames a directory to `NAME.old-N`, if it exists.
pub(crate) fn set_aside(directory: &Path) -> io::Result<Option<PathBuf>> {
    if !directory.exists() {
        return Ok(None);
    }
    let mut names = (1..u32::MAX).map(|n| directory.with_added_extension(format!("old-{n}")));
    let aside = names
        .find(|name| !name.exists())
        .ok_or(ErrorKind::AlreadyExists)?;
    rename(directory, &aside).map(|()| Some(aside))
}

pub(crate) fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    File::open(to.join(".."))?.sync_all()
}

pub(crate) fn remove_unfinished(directory: &Path) -> io::Result<()> {
    match fs::remove_dir_all(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
