//! Work on a data directory while no node is running in it.

use crate::system::offline;
use pasc_core::storage::aside;
use pasc_core::storage::directory;
use pasc_core::storage::files::Files;
use pasc_host::disk::Disk;
use std::io;
use std::path::{Path, PathBuf};

pub(crate) fn files(directory: &Path) -> Files {
    Files::new(&offline(), directory)
}

/// Creates a private directory and its missing parents, and syncs their names.
pub fn create_directory(directory: &Path) -> io::Result<()> {
    files(directory).create_directory()
}

/// Replaces a file of a directory, atomically and durably. Only its owner can read it.
pub fn replace_file(directory: &Path, name: &str, content: &[u8]) -> io::Result<()> {
    files(directory).replace(name, content)
}

/// The names of the node's files in a directory.
pub fn own_files(directory: &Path) -> io::Result<Vec<String>> {
    directory::own_files(&files(directory))
}

/// Whether a data directory holds anything that a node has saved.
pub fn has_state(directory: &Path) -> io::Result<bool> {
    directory::has_state(&files(directory))
}

/// Whether clients needed a password, a token or a certificate when the node last ran.
pub fn needed_credential(directory: &Path) -> bool {
    pasc_core::options::SavedOptions::read(&files(directory))
        .is_some_and(|it| it.needs_credential())
}

/// Whether the environment says that no state is worth keeping, as in tests and demos. A new one then needs no consent.
pub fn is_throwaway() -> bool {
    std::env::var_os("PASC_THROWAWAY").is_some_and(|value| value == "1")
}

/// Moves the saved state into a directory beside this one, or inside it if it is a mount point or a link. Returns its path, and
/// fails if a node is running.
pub fn set_state_aside(directory: &Path) -> io::Result<PathBuf> {
    aside::set_state_aside(&files(directory))
}

/// Deletes the saved state in these data directories, and nothing else. If a node is running in any of them, nothing is
/// deleted.
pub fn delete_state(directories: &[PathBuf]) -> Result<(), (&Path, io::Error)> {
    let all = Vec::from_iter(directories.iter().map(|path| files(path)));
    directory::delete_state(&all).map_err(|(index, error)| (directories[index].as_path(), error))
}
