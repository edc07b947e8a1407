//! The manifest names the files that belong together, each with its checksum. Renaming a new one into place commits a change.
//!
//! The files of a change wait under names that begin with its tag, and get their final names after the commit. Until then, readers
//! find them through the manifest. A copy of the manifest is saved before any old file goes, so losing either one loses nothing.

use super::files::Files;
use super::notes::{self, MANIFEST};
use pasc_host::disk::Disk;
use pasc_host::guard::Damaged;
use pasc_host::log::{header_checksum, number_of};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::{self, ErrorKind};

/// What the names of staged files begin with.
pub(super) const STAGED: &str = "next-";

#[derive(Clone, Default, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Manifest {
    /// Counts the changes. It is 0 if there is no manifest, as in earlier releases; all files then count.
    pub(super) generation: u64,
    /// That of the last change.
    pub(super) tag: u32,
    /// Earlier files of the log no longer count.
    pub(super) first_log: u64,
    /// The CRC of the header for a file of the log, and the last eight bytes for a snapshot.
    pub(super) files: BTreeMap<String, u64>,
}

pub(super) fn staged_name(tag: u32, name: &str) -> String {
    format!("{STAGED}{tag:08x}-{name}")
}

/// The tag and the final name of a staged file.
pub(super) fn split_staged(name: &str) -> Option<(u32, &str)> {
    let (tag, name) = name
        .strip_prefix(STAGED)?
        .split_once('-')
        .filter(|(tag, _)| tag.len() == 8)?;
    Some((u32::from_str_radix(tag, 16).ok()?, name))
}

/// The manifest's entry for the file `name`, which is stored as `stored`.
pub(super) fn checksum_of(files: &Files, name: &str, stored: &str) -> io::Result<u64> {
    let (file, mut end) = (files.readable(stored)?, [0; 8]);
    if number_of(name).is_some() {
        return Ok(header_checksum(file)?
            .ok_or(Damaged("the header of the log"))?
            .into());
    }
    file.read_exact_at(&mut end, file.metadata()?.length.saturating_sub(8))?;
    Ok(u64::from_le_bytes(end))
}

impl Manifest {
    /// Reads the manifest or its copy, whichever is intact, fits the log and is newer.
    pub(super) fn read(disk: &impl Disk, names: &[String]) -> io::Result<Manifest> {
        let (mut intact, mut unreadable) = (Vec::<Manifest>::new(), None);
        for name in notes::copies_of(MANIFEST) {
            match notes::read_file(disk, &name) {
                Ok(manifest) => intact.extend(manifest),
                Err(error) if error.kind() == ErrorKind::InvalidData => {}
                Err(error) => unreadable = Some(error),
            }
        }

        intact.dedup();
        intact.retain(|manifest| !manifest.is_overtaken(names));
        if intact.len() > 1 {
            intact.sort_by_cached_key(|manifest| {
                (manifest.fits_log(disk, names), manifest.generation)
            });
        }
        intact
            .pop()
            .map(Ok)
            .or(unreadable.map(Err))
            .unwrap_or_else(|| Ok(Manifest::default()))
    }

    /// Whether an earlier release has continued the log after this manifest's change was interrupted.
    fn is_overtaken(&self, names: &[String]) -> bool {
        let mut waiting = names
            .iter()
            .filter_map(|name| number_of(self.final_name(name)?));
        self.generation == 1
            && waiting.any(|new| names.iter().any(|name| number_of(name) >= Some(new)))
    }

    fn fits_log(&self, disk: &impl Disk, names: &[String]) -> bool {
        self.files
            .iter()
            .filter(|(name, _)| number_of(name).is_some())
            .all(|(name, checksum)| {
                let staged = staged_name(self.tag, name);
                let found = disk
                    .reader(if names.contains(&staged) {
                        &staged
                    } else {
                        name
                    })
                    .and_then(header_checksum);
                found.is_ok_and(|found| found.map(u64::from) == Some(*checksum))
            })
    }

    pub(super) fn exists(&self) -> bool {
        self.generation > 0
    }

    /// The name that a staged file gets, if its change has been committed.
    pub(super) fn final_name<'n>(&self, staged: &'n str) -> Option<&'n str> {
        split_staged(staged)
            .filter(|(tag, _)| self.exists() && *tag == self.tag)
            .map(|(_, name)| name)
    }

    pub(super) fn has_dropped(&self, name: &str) -> bool {
        number_of(name).is_some_and(|number| number < self.first_log)
    }
}
