//! File names with `*`, `?` and `[…]`, as a shell reads them.

use glob::{MatchOptions, Pattern};
use pasc_console::links::resolved;
use std::io;
use std::path::{Path, PathBuf};

const LIKE_A_SHELL: MatchOptions = MatchOptions {
    case_sensitive: true,
    require_literal_separator: true,
    require_literal_leading_dot: true,
};

fn is_pattern(name: &str) -> bool {
    name.contains(['*', '?', '['])
}

/// A pattern that matches only this name.
pub fn escaped(path: &Path) -> String {
    Pattern::escape(&path.to_string_lossy())
}

/// The files for a name or a pattern, in the order of their names. There is at least one.
pub(super) fn expand(folder: &Path, name: &str) -> io::Result<Vec<PathBuf>> {
    if name == "-" {
        return Ok(vec![name.into()]);
    }
    let path = folder.join(name);
    if !is_pattern(name) || path.exists() {
        return path.metadata().map(|_| vec![path]);
    }
    let pattern = Path::new(&escaped(folder)).join(name);
    // `glob` would skip a name that is not UTF-8, or panic on it.
    for start in pattern.ancestors() {
        if is_pattern(&start.file_name().unwrap_or_default().to_string_lossy()) {
            refuse_unreadable_names(&start.with_file_name("."))?;
        }
    }
    let found = glob::glob_with(&pattern.to_string_lossy(), LIKE_A_SHELL);
    let found = found.map_err(io::Error::other)?;
    let mut files = found
        .collect::<Result<Vec<_>, _>>()
        .map_err(io::Error::other)?;
    files.retain(|file| !file.is_dir());
    files.sort();
    if files.is_empty() {
        return Err(io::Error::other("no file matches this pattern"));
    }
    Ok(files)
}

fn refuse_unreadable_names(folders: &Path) -> io::Result<()> {
    let found = glob::glob(&folders.to_string_lossy()).map_err(io::Error::other)?;
    let entries = found
        .flatten()
        .flat_map(std::fs::read_dir)
        .flatten()
        .flatten();
    for entry in entries {
        if entry.file_name().to_str().is_none() {
            let problem = format!(
                "the name of {} is not UTF-8; rename it",
                entry.path().display()
            );
            return Err(io::Error::other(problem));
        }
    }
    Ok(())
}

/// Whether a name or a pattern covers a file, which need not exist.
pub(super) fn covers(folder: &Path, name: &str, file: &Path) -> bool {
    let parts = Vec::from_iter(Path::new(name).iter());
    let first_pattern = parts
        .iter()
        .position(|part| is_pattern(&part.to_string_lossy()));
    let (fixed, rest) = parts.split_at(first_pattern.unwrap_or(parts.len()));
    let mut pattern = PathBuf::from(escaped(&resolved(&folder.join(PathBuf::from_iter(fixed)))));
    pattern.extend(rest);
    // A link counts under its own name too.
    let link = resolved(file.parent().unwrap_or(file)).join(file.file_name().unwrap_or_default());
    Pattern::new(&pattern.to_string_lossy()).is_ok_and(|pattern| {
        let is_match = |path: &Path| pattern.matches_path_with(path, LIKE_A_SHELL);
        is_match(&link) || is_match(&resolved(file))
    })
}
