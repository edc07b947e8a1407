//! A directory as its manifest describes it, for reading. It hides what an interrupted change has left, and refuses files of
//! another history.

use super::files::found;
use super::manifest::{Manifest, STAGED, staged_name};
use super::notes::{self, MANIFEST};
use crate::error::is_unreadable;
use either::Either;
use pasc_host::disk::Disk;
use pasc_host::guard::{Damaged, Guarded};
use pasc_host::log::{Foreign, MARK, Unusable, header_checksum, number_of};
use std::cell::Cell;
use std::collections::BTreeSet;
use std::io::{self, Cursor, ErrorKind, Read};

/// The CRC-32 of any bytes that end with their own CRC-32.
pub(crate) const RESIDUE: u32 = 0x2144_df1c;

#[derive(Clone)]
pub(crate) struct View<D> {
    disk: D,
    pub(super) manifest: Manifest,
    /// Each staged file of the last change, by its final name.
    waiting: Vec<(String, String)>,
    has_failed: Cell<bool>,
}

impl<D: Disk> View<D> {
    /// It does without a manifest that the disk cannot read, unless a change may be half done.
    pub(crate) fn open(disk: &D) -> Result<View<D>, Unusable> {
        View::open_if(disk, |names| {
            !names.iter().any(|name| name.starts_with(STAGED))
        })
    }

    /// For files that are about to be salvaged or replaced.
    pub(crate) fn open_anyway(disk: &D) -> Result<View<D>, Unusable> {
        View::open_if(disk, |_| true)
    }

    fn open_if(disk: &D, needs_no_manifest: fn(&[String]) -> bool) -> Result<View<D>, Unusable> {
        let view = disk
            .list()
            .and_then(|names| match Manifest::read(disk, &names) {
                Err(error) if is_unreadable(&error) && needs_no_manifest(&names) => {
                    View::of(disk, Manifest::default()).inspect(|view| view.has_failed.set(true))
                }
                manifest => View::of(disk, manifest?),
            });
        view.map_err(|error| Unusable::Io(MANIFEST.to_owned(), error))
    }

    pub(super) fn of(disk: &D, manifest: Manifest) -> io::Result<View<D>> {
        let names = disk.list()?;
        let waiting = names
            .iter()
            .filter_map(|staged| manifest.final_name(staged));
        Ok(View {
            waiting: waiting
                .map(|name| (name.to_owned(), staged_name(manifest.tag, name)))
                .collect(),
            disk: disk.clone(),
            manifest,
            has_failed: Cell::new(false),
        })
    }

    /// The manifest, checked against the disk. The view's copy has no checksum, and a wrong one would delete files that still count.
    pub(super) fn confirmed_manifest(&self) -> Result<Guarded<Manifest>, Damaged> {
        let guarded = Guarded::new("the manifest", self.manifest.clone());
        let manifest = guarded.get()?;
        if *manifest != Manifest::default() {
            notes::confirm(&self.disk, MANIFEST, manifest)?;
        } else if !self.has_failed()
            && View::open(&self.disk).is_ok_and(|again| again.manifest.exists())
        {
            return Err(Damaged("the manifest"));
        }
        Ok(guarded)
    }

    /// Whether the disk has failed to read something. It may be intact all the same.
    pub(crate) fn has_failed(&self) -> bool {
        self.has_failed.get()
    }

    pub(crate) fn has(&self, name: &str) -> Result<bool, Unusable> {
        let file = found(self.reader(name));
        file.map(|file| file.is_some())
            .map_err(|error| Unusable::Io(name.to_owned(), error))
    }

    fn open_checked<'v, 'n>(
        &'v self,
        name: &'n str,
    ) -> io::Result<Checked<'v, impl Read + use<'v, 'n, D>>> {
        let staged = self
            .waiting
            .iter()
            .find(|(wanted, _)| wanted == name)
            .map(|(_, staged)| staged.as_str());
        let stored = staged.unwrap_or(name);
        let mut expected = self.manifest.files.get(name).copied();
        if let Some(expected) = expected.take_if(|_| number_of(name).is_some())
            && header_checksum(self.disk.reader(stored)?)?
                .is_some_and(|found| u64::from(found) != expected)
        {
            return Err(io::Error::other(Foreign));
        }
        // The manifest shows that no file of the log is missing, so a lost mark only leaves the end in doubt.
        let file: Either<Box<dyn Read>, _> = if name == MARK && self.manifest.exists() {
            Either::Left(Box::new(Cursor::new(
                self.disk
                    .read(stored)
                    .or_else(|_| self.disk.read(stored))
                    .unwrap_or_default(),
            )))
        } else if let Some(staged) = staged {
            Either::Left(Box::new(self.disk.reader(staged)?))
        } else {
            Either::Right(self.disk.reader(name)?)
        };
        Ok(Checked {
            file,
            expected,
            hasher: crc32fast::Hasher::new(),
            end: 0,
            has_failed: &self.has_failed,
        })
    }
}

fn noting<T>(result: io::Result<T>, has_failed: &Cell<bool>) -> io::Result<T> {
    result.inspect_err(|error| has_failed.update(|before| before || is_unreadable(error)))
}

/// Fails at the end of a snapshot that is intact, but not the expected one.
struct Checked<'v, R> {
    file: R,
    expected: Option<u64>,
    hasher: crc32fast::Hasher,
    /// The last eight bytes so far.
    end: u64,
    has_failed: &'v Cell<bool>,
}

impl<R: Read> Read for Checked<'_, R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let count = noting(self.file.read(into), self.has_failed)?;
        let Some(expected) = self.expected else {
            return Ok(count);
        };
        self.hasher.update(&into[..count]);
        for byte in &into[count.saturating_sub(8)..count] {
            self.end = self.end >> 8 | u64::from(*byte) << 56;
        }
        match count == 0 && self.end != expected && self.hasher.clone().finalize() == RESIDUE {
            true => Err(io::Error::other(Foreign)),
            false => Ok(count),
        }
    }

    fn read_to_end(&mut self, into: &mut Vec<u8>) -> io::Result<usize> {
        match self.expected {
            Some(_) => self.take(u64::MAX).read_to_end(into),
            None => noting(self.file.read_to_end(into), self.has_failed),
        }
    }
}

impl<D: Disk> Disk for View<D> {
    type File = D::File;

    fn list(&self) -> io::Result<Vec<String>> {
        let mut names = BTreeSet::from_iter(noting(self.disk.list(), &self.has_failed)?);
        names.extend(self.manifest.files.keys().cloned());
        names.retain(|name| !name.starts_with(STAGED) && !self.manifest.has_dropped(name));
        Ok(Vec::from_iter(names))
    }

    fn reader(&self, name: &str) -> io::Result<impl Read> {
        noting(self.open_checked(name), &self.has_failed)
    }

    fn replace(&self, _: &str, _: &[u8]) -> io::Result<()> {
        Err(ErrorKind::ReadOnlyFilesystem.into())
    }

    fn rename(&self, _: &str, _: &str) -> io::Result<()> {
        Err(ErrorKind::ReadOnlyFilesystem.into())
    }

    fn open(&self, _: &str, _: usize) -> io::Result<D::File> {
        Err(ErrorKind::ReadOnlyFilesystem.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use pasc_host::memory::Memory;

    fn manifest(generation: u64) -> Manifest {
        Manifest {
            generation,
            tag: 7,
            first_log: 2,
            files: [("snapshot-a".to_owned(), 9)].into(),
        }
    }

    fn text(generation: u64) -> String {
        notes::encode(&manifest(generation)).expect("it is intact")
    }

    /// With these contents for the manifest and its copy.
    fn view(contents: &[String]) -> View<Memory> {
        let files = notes::copies_of(MANIFEST).zip(contents.iter().map(|it| it.clone().into()));
        View::open(&Memory::of(files.collect())).expect("it opens")
    }

    /// Both files intact, one missing, one damaged, an interrupted commit, and no manifest at all.
    fn views() -> [View<Memory>; 5] {
        [
            view(&[text(1), text(1)]),
            view(&[text(1)]),
            view(&["damaged".to_owned(), text(1)]),
            view(&[text(2), text(1)]),
            view(&[]),
        ]
    }

    #[test]
    fn an_intact_manifest_is_confirmed_whatever_has_happened_to_its_other_file() {
        for view in views() {
            let confirmed = view.confirmed_manifest().expect("it is intact");
            assert_eq!(confirmed.get(), Ok(&view.manifest));
        }
    }

    #[test]
    fn a_manifest_with_any_flipped_bit_is_refused() {
        let flips: [fn(&mut Manifest, u32); 4] = [
            |it, bit| it.generation ^= 1 << bit,
            |it, bit| it.tag ^= 1 << (bit % 32),
            |it, bit| it.first_log ^= 1 << bit,
            |it, bit| *it.files.entry("snapshot-a".to_owned()).or_default() ^= 1 << bit,
        ];
        for (case, view) in views().into_iter().enumerate() {
            for (field, flip) in flips.iter().enumerate() {
                for bit in 0..64 {
                    let mut damaged = view.clone();
                    flip(&mut damaged.manifest, bit);
                    let confirmed = damaged.confirmed_manifest();
                    assert!(confirmed.is_err(), "case {case}, field {field}, bit {bit}");
                }
            }
        }
    }

    #[test]
    fn a_manifest_that_was_overlooked_is_noticed() {
        let mut view = view(&[text(1), text(1)]);
        view.manifest = Manifest::default();
        assert!(view.confirmed_manifest().is_err());
    }
}
