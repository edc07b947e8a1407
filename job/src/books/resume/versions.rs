//! Compares a file with those that a state has counted: by its bytes, and under a known name by its records.

use super::content::Found;
use crate::books::digest::{Digest, counts};
use crate::books::history::copies::Copies;
use crate::books::identity::entries::Stored;
use crate::books::identity::{Identity, Learned, Seen};
use crate::books::state::format::{CountedFile, Replaced};
use crate::describe::options::files::Overlap;
use crate::describe::plan::Plan;
use foldhash::HashMap;
use pasc_console::exit::{Code, Failed};
use pasc_traces::doubt::{Cause, Doubt, Place};
use pasc_traces::shown;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

pub(super) enum Comparison {
    /// It certainly has no new record.
    Known,
    /// The ledger decides about its records.
    New,
    /// The same, for a file that continues these versions of itself.
    Grown(Vec<usize>),
    /// It does not continue these versions of itself.
    Changed(Vec<usize>, Doubt),
}

/// The files of a state.
pub(super) struct Counted<'a> {
    plan: &'a Plan,
    files: &'a [CountedFile],
    seen: &'a [Seen],
    entries: &'a Stored,
    copies: &'a Copies,
    /// Their indices by their SHA-256, and those of the versions that still count by their place.
    by_digest: BTreeMap<&'a str, Vec<usize>>,
    by_place: BTreeMap<&'a Path, Vec<usize>>,
    /// The name of each input with the place of each file that it has today.
    listed: BTreeSet<(&'a str, &'a Option<PathBuf>)>,
}

fn folder_of(place: &Option<PathBuf>) -> Option<&Path> {
    place.as_ref()?.parent()
}

impl<'a> Counted<'a> {
    pub(super) fn new(
        plan: &'a Plan,
        found: &'a [Found],
        (files, seen): (&'a [CountedFile], &'a [Seen]),
        entries: &'a Stored,
        copies: &'a Copies,
    ) -> Counted<'a> {
        let mut by_digest = BTreeMap::<_, Vec<_>>::new();
        let mut by_place = BTreeMap::<_, Vec<_>>::new();
        for (index, (file, seen)) in files.iter().zip(seen).enumerate() {
            by_digest.entry(&*file.sha256).or_default().push(index);
            if let (Some(place), None) = (&seen.place, file.replaced) {
                by_place.entry(&**place).or_default().push(index);
            }
        }
        let input = |file: &Found| &*plan.reading.sources[file.source].identity.input;
        Counted {
            listed: found.iter().map(|it| (input(it), &it.place)).collect(),
            plan,
            files,
            seen,
            entries,
            copies,
            by_digest,
            by_place,
        }
    }

    fn identity(&self, file: &Found) -> &'a Identity {
        &self.plan.reading.sources[file.source].identity
    }

    pub(super) fn compare(&self, file: &Found) -> Result<Comparison, Failed> {
        let identity = self.identity(file);
        let mut equal = self.by_digest.get(&**file.sha256()).into_iter().flatten();
        if equal.any(|index| self.makes_known(*index, file)) {
            return Ok(Comparison::Known);
        }
        if identity.reuses_name || identity.is_forced(&file.path) {
            return Ok(Comparison::New);
        }
        let versions = file.place.as_deref().and_then(|it| self.by_place.get(it));
        let is_own = |index: &usize| {
            let CountedFile { learned, sheet, .. } = &self.files[*index];
            identity.reads_sheet(sheet)
                && learned.as_ref().is_none_or(|it| it.input == identity.input)
        };
        self.compare_versions(
            file,
            versions
                .into_iter()
                .flatten()
                .copied()
                .filter(is_own)
                .collect(),
        )
    }

    /// Whether a counted file with the same bytes lets a run skip this one.
    fn makes_known(&self, index: usize, file: &Found) -> bool {
        let (counted, seen) = (&self.files[index], &self.seen[index]);
        let identity = self.identity(file);
        // Two inputs can read different parts of one file.
        let input = &*seen.learned.input;
        let is_shared = input != identity.input && self.listed.contains(&(input, &file.place));
        if counted.rows.is_some() || is_shared || !identity.reads_sheet(&counted.sheet) {
            false
        } else if file.place.is_some() && seen.place == file.place {
            // Otherwise somebody has reverted a correction.
            counted.replaced != Some(Replaced::InPlace) || identity.reuses_name
        } else {
            identity.overlap == Some(Overlap::Skip)
                && counted.replaced.is_none()
                && !identity.is_forced(&file.path)
                && seen.learned.input == identity.input
                && folder_of(&seen.place) == folder_of(&file.place)
        }
    }

    /// A file with a known name must still have its records.
    fn compare_versions(&self, file: &Found, versions: Vec<usize>) -> Result<Comparison, Failed> {
        let Some(last) = versions.last().map(|index| &self.files[*index]) else {
            return Ok(Comparison::New);
        };
        let (name, run) = (shown(&file.path, "stdin"), last.run);
        let way = if self.copies.has(&last.sha256) {
            "add `--recount`"
        } else {
            "put it back as it was, and book the difference in a new file, because the history does not have that run"
        };
        let finding = format!("{name} has changed since run {run} counted it");
        let doubt = Doubt::new(Cause::ChangedFile, Place::file(&name), finding).with_hints([
&format!("if it corrects that file, {way}"),
"if each export has this name, set `reuses-name = true` for its input; for a table that every run reads, set `repeats = true`",
]);
        // Without its earlier records, there is no safe way to go on.
        let learned =
            (last.learned.as_ref()).ok_or_else(|| Failed::new(Code::Found, doubt.text()))?;
        let (digests, _) =
            (self.plan.reading).digests(file.source, &file.path, None, &self.plan.processes())?;
        let present = counts(&digests);
        let (mut kept, mut retracted) = (0, Vec::new());
        for (digest, count) in &present {
            let mut own = 0;
            for (_, at) in self
                .entries
                .with_id(*digest)
                .filter(|(other, _)| other == digest)
            {
                own += usize::from(versions.binary_search(&(at.file as usize)).is_ok());
                retracted.extend(self.retracts(at.file as usize, file).then_some(*digest));
            }
            kept += own.min(*count) as u64;
        }
        let brought: u64 = versions
            .iter()
            .map(|it| self.seen[*it].learned.entries)
            .sum();
        // The entries do not say which known records a file has had.
        let needs_copy = brought < learned.rows || !retracted.is_empty();
        if kept < brought || needs_copy && self.differs_from_copy(file, last, &present, &retracted)
        {
            return Ok(Comparison::Changed(versions, doubt));
        }
        let now = Learned::of(self.identity(file), &digests);
        Ok(if (now.rows, now.sum) == (learned.rows, learned.sum) {
            Comparison::Known
        } else {
            Comparison::Grown(versions)
        })
    }

    /// Whether a counted file is a replaced version whose records matter to this file.
    fn retracts(&self, index: usize, file: &Found) -> bool {
        let seen = &self.seen[index];
        let counts_equal = self.identity(file).overlap == Some(Overlap::Count);
        seen.is_retracted
            && (seen.place == file.place
                || !counts_equal && folder_of(&seen.place) == folder_of(&file.place))
    }

    /// Whether a file has lost a record since its last version, or gained one that a recount has removed.
    fn differs_from_copy(
        &self,
        file: &Found,
        last: &CountedFile,
        present: &HashMap<Digest, usize>,
        retracted: &[Digest],
    ) -> bool {
        let read = self.plan.reading.digests(
            file.source,
            &file.path,
            Some(&last.version()),
            &self.plan.processes(),
        );
        read.is_ok_and(|(digests, _)| {
            let old = counts(&digests);
            old.iter()
                .any(|(digest, count)| present.get(digest) < Some(count))
                || retracted
                    .iter()
                    .any(|digest| present.get(digest) > old.get(digest))
        })
    }
}
