//! File names with `*`, `?` and `[…]`, as a shell reads them.

use alphanumeric_sort::compare_path;
use glob::{MatchOptions, Pattern};
use pasc_console::links::resolved;
use std::io::{self, ErrorKind};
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

/// What a name or a pattern has found, in the order of the names, and of the numbers in them.
#[derive(Clone, Default)]
pub(super) struct Matches {
    pub(super) files: Vec<PathBuf>,
    /// The files that would match but for the case of their letters.
    pub(super) near_misses: Vec<PathBuf>,
    /// Each name or pattern, with the number of its files.
    pub(super) patterns: Vec<(String, usize)>,
}

impl Matches {
    pub(super) fn of(file: PathBuf) -> Matches {
        Matches {
            patterns: vec![(file.display().to_string(), 1)],
            files: vec![file],
            near_misses: Vec::new(),
        }
    }

    pub(super) fn extend(&mut self, other: Matches) {
        self.files.extend(other.files);
        self.near_misses.extend(other.near_misses);
        self.patterns.extend(other.patterns);
    }

    /// Drops the files in a folder from the matches of one pattern.
    pub(super) fn leave_out(&mut self, folder: &Path) {
        let name = folder.file_name();
        let is_outside = |file: &PathBuf| {
            let mut above = file.ancestors();
            !above.any(|it| it.file_name() == name && resolved(it) == resolved(folder))
        };
        self.files.retain(is_outside);
        self.near_misses.retain(is_outside);
        for (_, count) in &mut self.patterns {
            *count = self.files.len();
        }
    }

    pub(super) fn at_least_one(self) -> io::Result<Matches> {
        match (&self.files[..], self.near_misses.first()) {
            ([], None) => Err(io::Error::other("no file matches this pattern")),
            ([], Some(near)) => Err(io::Error::other(format!(
                "no file matches this pattern; {} differs in the case of its letters",
                near.display()
            ))),
            _ => Ok(self),
        }
    }
}

/// A name that is not a pattern must exist.
pub(super) fn expand(folder: &Path, name: &str) -> io::Result<Matches> {
    if name == "-" {
        return Ok(Matches::of(name.into()));
    }
    let path = folder.join(name);
    if !is_pattern(name) || path.exists() {
        return path.metadata().map(|_| Matches::of(path));
    }
    // Each path so far, and whether its case matches.
    let mut paths = vec![(folder.to_owned(), true)];
    for part in Path::new(name) {
        let text = part.to_string_lossy();
        if !is_pattern(&text) {
            paths.iter_mut().for_each(|(path, _)| path.push(part));
            continue;
        }
        let pattern = pattern(&text)?;
        let lower = self::pattern(&text.to_lowercase()).unwrap_or_default();
        for (folder, is_exact) in std::mem::take(&mut paths) {
            let entries = found(&folder, Path::new(".").join(&folder).read_dir())?;
            for entry in entries.into_iter().flatten() {
                let own = entry?.file_name();
                let text = own.to_string_lossy();
                let is_match = pattern.matches_with(&text, LIKE_A_SHELL);
                if is_match || lower.matches_with(&text.to_lowercase(), LIKE_A_SHELL) {
                    paths.push((folder.join(&own), is_exact && is_match));
                }
            }
        }
    }
    paths.sort_by(|(left, _), (right, _)| compare_path(left, right).then(left.cmp(right)));
    let mut matches = Matches::default();
    for (path, is_exact) in paths {
        if found(&path, path.symlink_metadata())?.is_none() || path.is_dir() {
            continue;
        } else if !is_exact {
            matches.near_misses.push(path);
        } else if path.to_str().is_some() {
            let path = path.strip_prefix(".").unwrap_or(&path);
            matches.files.push(path.to_owned());
        } else {
            return Err(io::Error::other(format!(
                "the name of {} is not UTF-8; rename it",
                path.display()
            )));
        }
    }
    matches.patterns = vec![(name.to_owned(), matches.files.len())];
    Ok(matches)
}

/// `None` if there is no such file or folder. Any other error could hide a file that matches.
fn found<T>(path: &Path, result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(None)
        }
        Err(error) => Err(io::Error::other(format!("{}: {error}", path.display()))),
        Ok(value) => Ok(Some(value)),
    }
}

/// Refuses what would mean something else in bash.
fn pattern(text: &str) -> io::Result<Pattern> {
    let has_braces = text
        .split_once('{')
        .is_some_and(|(_, rest)| rest.contains(',') || rest.contains(".."));
    let syntax = ["**", "[:", "\\", "+(", "@(", "!("];
    let unknown = syntax
        .into_iter()
        .find(|it| text.contains(it))
        .or(has_braces.then_some("{…}"));
    if let Some(unknown) = unknown {
        return Err(io::Error::other(format!(
            "a pattern cannot have `{unknown}`, only `*`, `?` and `[…]`; a list such as [\"*.csv\", \"*/*.csv\"] joins several"
        )));
    }
    Pattern::new(&negated(text)).map_err(io::Error::other)
}

/// The library knows only one of the two ways to negate a class.
fn negated(text: &str) -> String {
    text.replace("[^", "[!")
}

/// Whether a name or a pattern covers a file, which need not exist.
pub(crate) fn covers(folder: &Path, name: &str, file: &Path) -> bool {
    let parts = Vec::from_iter(Path::new(name).iter());
    let first_pattern = parts
        .iter()
        .position(|part| is_pattern(&part.to_string_lossy()));
    let (fixed, rest) = parts.split_at(first_pattern.unwrap_or(parts.len()));
    let mut pattern = PathBuf::from(escaped(&resolved(&folder.join(PathBuf::from_iter(fixed)))));
    pattern.extend(rest);
    // A link counts under its own name too.
    let link = resolved(file.parent().unwrap_or(file)).join(file.file_name().unwrap_or_default());
    Pattern::new(&negated(&pattern.to_string_lossy())).is_ok_and(|pattern| {
        let is_match = |path: &Path| pattern.matches_path_with(path, LIKE_A_SHELL);
        is_match(&link) || is_match(&resolved(file))
    })
}
