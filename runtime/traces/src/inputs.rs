//! Remembers which files this process reads, so that a command can refuse to overwrite them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// `None` until a command asks for it, so a library's user pays nothing.
static INPUTS: Mutex<Option<BTreeSet<PathBuf>>> = Mutex::new(None);

fn inputs() -> MutexGuard<'static, Option<BTreeSet<PathBuf>>> {
    INPUTS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Starts to remember.
pub fn track() {
    inputs().get_or_insert_default();
}

/// Notes a regular file as an input, under all its symbolic links.
pub fn note(path: &Path) {
    if let Some(inputs) = &mut *inputs() {
        inputs.extend(path.canonicalize().ok().filter(|it| it.is_file()));
    }
}

/// Lets the command replace a file that it has read.
pub fn release(path: &Path) {
    if let (Some(inputs), Ok(path)) = (&mut *inputs(), path.canonicalize()) {
        inputs.remove(&path);
    }
}

pub fn contains(path: &Path) -> bool {
    let inputs = inputs();
    inputs
        .as_ref()
        .is_some_and(|all| path.canonicalize().is_ok_and(|it| all.contains(&it)))
}

pub fn all() -> Vec<PathBuf> {
    inputs().iter().flatten().cloned().collect()
}
