//! A file as a run has read it, and as a correction has changed it.

use serde::{Deserialize, Serialize};
use std::ops::Range;
use std::path::Path;

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct KeptFile {
    /// Relative to the job file where possible, and `-` for a pipe.
    pub file: String,
    /// The path that the program got as `@file`, if that is another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) seen_as: Option<String>,
    #[serde(flatten)]
    pub version: Version,
    /// The versions that recounts have replaced, oldest first. Their records stay known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaces: Vec<Version>,
    /// The file that had the correction, if that is another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub corrected_from: Option<String>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Version {
    /// The digest and the length after unpacking.
    pub sha256: String,
    pub bytes: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) rows: Option<Rows>,
}

/// If a file has grown from run to run and was then corrected: the records that it had in one of those runs, by their index.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Rows(Vec<Range<usize>>);

impl KeptFile {
    pub(crate) fn new(file: String, version: Version) -> KeptFile {
        KeptFile {
            file,
            seen_as: None,
            version,
            replaces: Vec::new(),
            corrected_from: None,
        }
    }

    /// Its path in a replay.
    pub(crate) fn path(&self) -> &Path {
        Path::new(self.seen_as.as_ref().unwrap_or(&self.file))
    }

    pub(crate) fn versions(&self) -> impl Iterator<Item = &Version> {
        std::iter::once(&self.version).chain(&self.replaces)
    }
}

impl Rows {
    pub(crate) fn contains(&self, row: usize) -> bool {
        let index = self.0.partition_point(|rows| rows.end <= row);
        self.0.get(index).is_some_and(|rows| rows.contains(&row))
    }

    /// Keeps the items of these rows. `None` stands for all.
    pub(crate) fn select<T>(rows: Option<&Rows>, all: Vec<T>) -> Vec<T> {
        let is_selected = |row: usize| rows.is_none_or(|rows| rows.contains(row));
        let selected = all
            .into_iter()
            .enumerate()
            .filter(|(row, _)| is_selected(*row));
        selected.map(|(_, item)| item).collect()
    }
}

/// The indices must ascend.
impl FromIterator<usize> for Rows {
    fn from_iter<I: IntoIterator<Item = usize>>(rows: I) -> Rows {
        let mut ranges: Vec<Range<usize>> = Vec::new();
        for row in rows {
            match ranges.last_mut() {
                Some(last) if last.end == row => last.end += 1,
                _ => ranges.push(row..row + 1),
            }
        }
        Rows(ranges)
    }
}
