//! Remembers the files that a parser has read, to notice one that comes twice.

use pasc_traces::doubt::{Cause, Doubt};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// A file that was read to its end.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FinishedFile {
    /// The SHA-256 of the bytes that were read, after unpacking.
    pub digest: [u8; 32],
    /// The number of these bytes.
    pub bytes: u64,
    /// The records that became inputs.
    pub records: u64,
}

#[derive(Default)]
pub(super) struct Finished {
    pub(super) files: Vec<FinishedFile>,
    /// The names of the files that had records.
    by_digest: BTreeMap<[u8; 32], String>,
    by_path: BTreeMap<PathBuf, String>,
    /// The full path of the present file. A pipe has none, because it gives other bytes each time.
    path: Option<PathBuf>,
}

impl Finished {
    /// The path also gives away a file that has grown since it was read.
    pub(super) fn start(&mut self, path: &Path, name: &str) -> Option<Doubt> {
        self.path = None;
        if path.as_os_str() != "-" && path.is_file() {
            self.path = path.canonicalize().ok();
        }
        let earlier = self.by_path.get(self.path.as_ref()?)?;
        Some(duplicate(name, "is the same file", earlier))
    }

    pub(super) fn push(&mut self, file: FinishedFile, name: &str) -> Option<Doubt> {
        self.files.push(file.clone());
        if file.records == 0 {
            return None;
        }
        let earlier = self.by_digest.insert(file.digest, name.to_owned());
        if let Some(path) = self.path.take()
            && self.by_path.insert(path, name.to_owned()).is_some()
        {
            // `start` has reported it.
            return None;
        }
        Some(duplicate(name, "has the same content", &earlier?))
    }
}

fn duplicate(name: &str, relation: &str, earlier: &str) -> Doubt {
    let text = format!(
        "{name}: this {relation} as {earlier}, so its records count twice; leave one of them out"
    );
    Doubt::new(Cause::DuplicateFile, text)
}
