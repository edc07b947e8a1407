//! Decides for each record of a run whether it counts.
//!
//! Equal records within a file are separate, so the n-th copy of a record is known only if n of them have counted.

pub(crate) mod explain;
mod retract;

use crate::books::digest::{Digest, Outline};
use crate::books::identity::entries::{Earlier, Entries, MAX_FILES, MAX_RECENT};
use crate::books::identity::versions::Rows;
use crate::books::identity::{Identity, Known, Learned, Origin, Seen};
use crate::describe::options::files::{Overlap, Scope};
use crate::read::feed::Reading;
use foldhash::{HashMap, HashSet};
use pasc_traces::doubt::Doubt;
use pasc_traces::{Problem, Unusable, Whose, shown};
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

pub(crate) enum Verdict {
    Count,
    Skip,
    /// An equal record has counted, and no setting says what that means.
    Known(Earlier),
    /// Another record with its key has counted.
    Changed(Earlier),
}

/// How an earlier file relates to the present one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Relation {
    /// What it has says nothing about the present file.
    Separate,
    /// It is from another input or folder.
    Unclear,
    SameSource,
    /// It is an earlier version of the present file.
    SameFile,
}

impl Relation {
    /// The weakest relation under which an earlier record keeps one of this input from counting.
    fn least_for(identity: &Identity) -> Relation {
        match identity.overlap {
            Some(Overlap::Count) => Relation::SameFile,
            _ => Relation::Unclear,
        }
    }
}

pub(crate) struct Ledger<'a> {
    reading: &'a Reading,
    pub(crate) files: Vec<Seen>,
    pub(crate) entries: Entries,
    /// Each file of this run by its full path and by what is read from it.
    by_path: BTreeMap<(PathBuf, u64, [Option<String>; 2]), usize>,
    present: Option<Present<'a>>,
    /// Its index among the files.
    pub(crate) own: usize,
    /// A file of which the feed has read only the start, to find the first time.
    waiting: Vec<(usize, Present<'a>)>,
    /// The files that had known records, and how many.
    skipped: Vec<(usize, u64)>,
    /// Those of them that a recount has removed.
    retracted: Vec<Earlier>,
}

/// A file while it is read.
struct Present<'a> {
    source: usize,
    identity: &'a Identity,
    is_forced: bool,
    /// Whether no earlier record can keep one from counting.
    counts_all: bool,
    /// Nothing will look for its records.
    needs_no_entries: bool,
    /// The rows that another file has as a whole. `None` unless they were looked for in advance.
    copied: Option<Vec<Range<usize>>>,
    /// The sum of the digests before each row, and of all.
    sums: Vec<u64>,
    /// For the records that have come before: the earlier copies that are left.
    copies: HashMap<Digest, Vec<(Relation, Earlier)>>,
    first_entry: usize,
    counted: u64,
    /// The records that belong to this run, unless all do, and the number of all that have been read.
    selection: Option<(&'a Rows, usize)>,
    /// If it was corrected: the records of its first version. Another one counts even if a recount has removed it from another file.
    original: Option<HashSet<Digest>>,
}

impl<'a> Ledger<'a> {
    pub(crate) fn new(reading: &'a Reading, known: Option<&Known>) -> Ledger<'a> {
        Ledger {
            reading,
            files: known.map_or(Vec::new(), |known| known.files.clone()),
            entries: known.map_or_else(Entries::default, |it| Entries::new(it.entries.clone())),
            by_path: BTreeMap::new(),
            present: None,
            own: 0,
            waiting: Vec::new(),
            skipped: Vec::new(),
            retracted: Vec::new(),
        }
    }

    /// Turns to an input. Returns whether one of its files has begun and not ended.
    #[inline]
    pub(crate) fn turn_to(&mut self, source: usize) -> bool {
        if self.present.as_ref().is_some_and(|it| it.source == source) {
            return true;
        }
        self.waiting
            .extend(self.present.take().map(|it| (self.own, it)));
        let Some(index) = self.waiting.iter().position(|(_, it)| it.source == source) else {
            return false;
        };
        let (own, present) = self.waiting.remove(index);
        (self.own, self.present) = (own, Some(present));
        self.entries.index_recent();
        true
    }

    /// A file of this run, before its records are known.
    fn seen(&self, source: usize, path: &Path, origin: Origin) -> Seen {
        let reading = self.reading;
        let identity = &reading.sources[source].identity;
        let place = reading.locator.place(&reading.name_of(source, path));
        Seen {
            name: shown(path, "stdin"),
            is_astray: reading.locator.is_astray(identity, place.as_deref()),
            is_retracted: false,
            place,
            sheet: identity.sheet.clone(),
            origin,
            learned: Learned::of(identity, &[]),
        }
    }

    /// Starts a file at its first record.
    #[cold]
    pub(crate) fn begin(
        &mut self,
        [source, file]: [usize; 2],
        outline: &Outline,
        whose: &[Whose],
    ) -> Result<Vec<Doubt>, Problem> {
        let reading = self.reading;
        let input = &reading.sources[source];
        let (identity, path, own) = (&input.identity, &input.files[file], self.files.len());
        if own == MAX_FILES {
            return Err(self.too_many("files"));
        }
        self.own = own;
        let mut seen = self.seen(source, path, Origin::ThisRun(source, file));
        seen.learned.columns = Some(outline.columns());
        let whole = seen.place.as_ref().map(|_| reading.name_of(source, path));
        let whole = whole.map(|name| reading.locator.target(&name));
        self.files.push(seen);
        let kept = input.kept.get(path);
        let version = kept.map(|kept| &kept.version);
        let original = kept.and_then(|kept| kept.replaces.first());
        let original = original.map(|it| reading.digests(source, path, Some(it), whose));
        let (is_forced, counts) = (
            identity.is_forced(path),
            identity.overlap == Some(Overlap::Count),
        );
        let is_new = || (0..own).all(|it| self.relation(identity, it, own) != Relation::SameFile);
        let all_count = (reading.sources.iter()).all(|it| it.identity.overlap == identity.overlap);
        let mut present = Present {
            source,
            identity,
            is_forced,
            counts_all: is_forced || counts && (reading.known.is_none() || is_new()),
            needs_no_entries: counts && all_count && reading.known.is_none(),
            copied: None,
            sums: vec![0],
            copies: HashMap::default(),
            first_entry: self.entries.recent_count(),
            counted: 0,
            selection: version.and_then(|it| Some((it.rows.as_ref()?, 0))),
            original: (original.transpose()?).map(|(digests, _)| HashSet::from_iter(digests)),
        };
        let mut doubts = Vec::new();
        let part = [&input.options.records, &input.options.sheet].map(Clone::clone);
        let key = whole.map(|whole| (whole, identity.recipe, part));
        if let Some(first) = key.and_then(|key| self.by_path.insert(key, own)) {
            doubts.push(self.duplicate(first));
            present.copied = Some(Vec::from_iter(std::iter::once(0..usize::MAX)));
        } else if reading.skips_copies
            && identity.overlap != Some(Overlap::Skip)
            && !is_forced
            && reading.can_reread(path)
        {
            let mut sums = vec![0];
            for digest in reading.digests(source, path, version, whose)?.0 {
                add_row(&mut sums, digest);
            }
            let copies = self.copied_files(identity, &sums);
            doubts.extend(copies.iter().map(|(earlier, _)| self.copy(*earlier)));
            present.copied = Some(copies.into_iter().map(|(_, rows)| rows).collect());
        }
        if !present.counts_all {
            self.entries.index_recent();
        }
        self.present = Some(present);
        Ok(doubts)
    }

    /// A line that could not be read has no key, and is left out only if a setting asks for that.
    #[inline]
    pub(crate) fn admit(
        &mut self,
        digest: Digest,
        line: u64,
        is_malformed: bool,
    ) -> Result<Verdict, Problem> {
        let Some(present) = &mut self.present else {
            return Ok(Verdict::Count);
        };
        if let Some((rows, read)) = &mut present.selection {
            *read += 1;
            if !rows.contains(*read - 1) {
                return Ok(Verdict::Skip);
            }
        }
        let row = present.sums.len() - 1;
        add_row(&mut present.sums, digest);
        let is_copied = (present.copied.iter().flatten()).any(|rows| rows.contains(&row));
        let verdict = if is_copied {
            Verdict::Skip
        } else if present.counts_all || self.entries.with_id(digest).next().is_none() {
            Verdict::Count
        } else {
            match self.compare(digest, line) {
                Verdict::Known(_) | Verdict::Changed(_) if is_malformed => Verdict::Count,
                verdict => verdict,
            }
        };
        if let (Verdict::Count, Some(present)) = (&verdict, &mut self.present) {
            present.counted += 1;
            if self.entries.recent_count() == MAX_RECENT {
                return Err(self.too_many("records"));
            } else if !present.needs_no_entries {
                self.entries.push(digest, self.own, line);
            }
            // A key must be unique within its file too.
            if present.identity.has_key {
                self.entries.index_recent();
            }
        }
        Ok(verdict)
    }

    #[inline(never)]
    fn compare(&mut self, digest: Digest, line: u64) -> Verdict {
        let Some(mut present) = self.present.take() else {
            return Verdict::Count;
        };
        let (identity, own) = (present.identity, self.own);
        let least = Relation::least_for(identity);
        let is_retracted = |at: Earlier| self.files[at.file as usize].is_retracted;
        // A record that the user has put back, or moved here, counts again.
        let is_added = (present.original.as_ref()).is_some_and(|it| !it.contains(&digest));
        let is_revived =
            |relation, at| is_retracted(at) && (is_added || relation == Relation::SameFile);
        let related = || {
            let all = self.entries.with_id(digest);
            all.map(|(other, at)| (self.relation(identity, at.file as usize, own), other, at))
                .filter(|(relation, _, at)| *relation >= least && !is_revived(*relation, *at))
        };
        let copies = present.copies.entry(digest).or_insert_with(|| {
            let is_equal = |other: &Digest, file: usize| {
                let columns = [file, own].map(|it| self.files[it].learned.columns);
                *other == digest
                    || identity.has_key && columns[0] != columns[1] && other.has_message_of(&digest)
            };
            let equal = related().filter(|(_, other, at)| {
                at.file as usize != own && is_equal(other, at.file as usize)
            });
            let mut copies = Vec::from_iter(equal.map(|(relation, _, at)| (relation, at)));
            copies.sort_by_key(|(relation, at)| (*relation, !is_retracted(*at), at.file, at.line));
            copies
        });
        let copy = copies.pop();
        let verdict = match copy {
            Some((Relation::SameFile, _)) => Verdict::Skip,
            Some((Relation::SameSource, _)) if identity.overlap.is_some() => Verdict::Skip,
            Some((_, earlier)) => Verdict::Known(earlier),
            None if identity.has_key => related()
                .find(|(.., at)| !is_retracted(*at))
                .map_or(Verdict::Count, |(.., at)| Verdict::Changed(at)),
            None => Verdict::Count,
        };
        if copies.is_empty() {
            copies.shrink_to_fit();
        }
        if matches!((&verdict, copy), (Verdict::Skip, Some((_, at))) if is_retracted(at)) {
            let line = line.try_into().unwrap_or(0);
            self.retracted.push(Earlier {
                file: own as u32,
                line,
            });
        }
        self.present = Some(present);
        verdict
    }

    /// How one file relates to a later one, which is of the input with this identity.
    fn relation(&self, identity: &Identity, earlier: usize, later: usize) -> Relation {
        let (first, second) = (&self.files[earlier], &self.files[later]);
        if first.learned.input != identity.input {
            let mut identities = self.reading.sources.iter().map(|it| &it.identity);
            let other = identities.find(|it| it.input == first.learned.input);
            return match identity.scope.or(other.and_then(|it| it.scope)) {
                // An input that is gone may only have got another name.
                Some(Scope::Folder | Scope::Input) if other.is_some() => Relation::Separate,
                Some(Scope::Job) => Relation::SameSource,
                _ => Relation::Unclear,
            };
        }
        let (Some(left), Some(right)) = (&first.place, &second.place) else {
            return match identity.scope {
                Some(Scope::Folder) => Relation::Unclear,
                _ => Relation::SameSource,
            };
        };
        let is_stored = matches!(first.origin, Origin::EarlierRun(_));
        let is_same = left == right && identity.reads_sheet(&first.sheet);
        match identity.scope {
            _ if is_stored && !identity.reuses_name && is_same => Relation::SameFile,
            Some(Scope::Input | Scope::Job) => Relation::SameSource,
            _ if Path::parent(left) == Path::parent(right) => Relation::SameSource,
            Some(Scope::Folder) if !first.is_astray && !second.is_astray => Relation::Separate,
            _ => Relation::Unclear,
        }
    }

    /// The longest earlier file that the present one starts with, and the same for its end.
    fn copied_files(&self, identity: &Identity, sums: &[u64]) -> Vec<(usize, Range<usize>)> {
        let (own, all) = (self.own, sums.len() - 1);
        let longest = |rows_of: &dyn Fn(usize) -> Range<usize>| {
            let found = self
                .files
                .iter()
                .enumerate()
                .filter(|(index, _)| *index != own)
                .filter_map(|(index, file)| {
                    let count =
                        Some(file.learned.rows as usize).filter(|it| (1..=all).contains(it))?;
                    let rows = rows_of(count);
                    let is_copy = sums[rows.end].wrapping_sub(sums[rows.start]) == file.learned.sum
                        && matches!(
                            self.relation(identity, index, own),
                            Relation::SameSource | Relation::Unclear
                        );
                    is_copy.then_some((index, rows))
                });
            found.max_by_key(|(_, rows)| rows.len())
        };
        let (start, end) = (
            longest(&|count| 0..count),
            longest(&|count| all - count..all),
        );
        let is_apart = |(file, rows): &(usize, Range<usize>)| {
            (start.as_ref()).is_none_or(|(first, taken)| first != file && rows.start >= taken.end)
        };
        let end = end.filter(is_apart);
        start.into_iter().chain(end).collect()
    }

    #[cold]
    pub(crate) fn end(
        &mut self,
        outline: &Outline,
        whose: &[Whose],
    ) -> Result<Option<Doubt>, Problem> {
        let Some(present) = self.present.take() else {
            return Ok(None);
        };
        let (identity, own, rows) = (present.identity, self.own, present.sums.len() - 1);
        let learned = &mut self.files[own].learned;
        learned.cover(outline, whose);
        (learned.rows, learned.sum) = (rows as u64, present.sums[rows]);
        learned.entries = present.counted;
        if present.counted < rows as u64 {
            self.skipped.push((own, rows as u64 - present.counted));
        }
        if identity.overlap != Some(Overlap::Count) && !identity.has_key {
            self.compare_columns(&present)?;
        } else if !identity.has_key && !present.is_forced && present.copied.is_none() {
            return match self.copied_files(identity, &present.sums).first() {
                Some((earlier, _)) if self.reading.skips_copies => Err(self.copy_in_pipe(*earlier)),
                copy => Ok(copy.map(|(earlier, _)| self.copy(*earlier))),
            };
        }
        Ok(None)
    }

    /// Files with other columns give other digests for the same record. If they have an equal message, nothing tells whether they overlap.
    fn compare_columns(&mut self, present: &Present) -> Result<(), Problem> {
        let own = self.own;
        let is_unlike = Vec::from_iter(self.files.iter().enumerate().map(|(index, file)| {
            let columns = file.learned.columns;
            columns.is_some()
                && columns != self.files[own].learned.columns
                && file.learned.recipe == present.identity.recipe
                && self.relation(present.identity, index, own) != Relation::Separate
        }));
        if present.is_forced {
            let unlike = self.files.iter_mut().zip(is_unlike).filter(|(_, is)| *is);
            unlike.for_each(|(file, _)| file.learned.columns = None);
        } else if is_unlike.contains(&true) {
            let recent = || self.entries.recent_from(present.first_entry);
            let counted = || recent().filter(|(_, at)| at.file as usize == own);
            let messages = HashSet::from_iter(counted().map(|(digest, _)| digest.detail()));
            let mut earlier = self
                .entries
                .all()
                .filter(|(_, at)| is_unlike[at.file as usize]);
            if let Some((other, earlier)) = earlier.find(|(it, _)| messages.contains(&it.detail()))
                && let Some((_, at)) = counted().find(|(it, _)| it.detail() == other.detail())
            {
                return Err(self.unlike_columns(at, earlier));
            }
        }
        Ok(())
    }

    fn too_many(&self, what: &str) -> Problem {
        let name = self.present_name();
        Problem::Broken(Unusable::file(
            name,
            format!("pasc cannot compare any more {what}"),
        ))
    }
}

#[inline]
fn add_row(sums: &mut Vec<u64>, digest: Digest) {
    sums.push(sums.last().map_or(0, |sum| Digest::add_to(*sum, &digest)));
}
