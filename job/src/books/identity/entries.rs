//! One entry for each record that has counted: its digest, and the number of its file.

use crate::books::digest::{DIGEST_BYTES, Digest};
use std::collections::HashMap;
use std::convert::Infallible;
use std::iter::successors;
use std::sync::Arc;

/// The number takes three bytes, big-endian.
pub(crate) const ENTRY_BYTES: usize = DIGEST_BYTES + 3;
pub(crate) const MAX_FILES: usize = 1 << 24;
pub(crate) const MAX_RECENT: usize = u32::MAX as usize;

/// Each level of the stored entries is at least this many times as large as the next.
const LEVEL_RATIO: usize = 4;

pub(crate) type Entry = [u8; ENTRY_BYTES];

/// Where a record has counted. The line is 0 for an earlier run.
#[derive(Clone, Copy)]
pub(crate) struct Earlier {
    pub(crate) file: u32,
    pub(crate) line: u32,
}

/// The entries of earlier runs, in sorted levels. A state has one. A replay adds one for each run, and merges those of similar size.
#[derive(Clone, Default)]
pub(crate) struct Stored(Vec<Arc<Vec<Entry>>>);

/// The stored entries, and those of this run, which have an index.
#[derive(Default)]
pub(crate) struct Entries {
    stored: Stored,
    recent: Vec<Recent>,
    /// The last recent entry with each start of an id.
    latest: HashMap<u64, u32, foldhash::fast::RandomState>,
    /// How many of them it covers.
    indexed: usize,
}

struct Recent {
    entry: Entry,
    line: u32,
    /// The index of the previous entry with the same start, or `u32::MAX`.
    previous: u32,
}

pub(crate) fn entry(digest: Digest, file: usize) -> Entry {
    let mut entry = [0; ENTRY_BYTES];
    entry[..DIGEST_BYTES].copy_from_slice(&digest.0);
    entry[DIGEST_BYTES..].copy_from_slice(&(file as u32).to_be_bytes()[1..]);
    entry
}

pub(crate) fn file_of(&[.., high, middle, low]: &Entry) -> usize {
    u32::from_be_bytes([0, high, middle, low]) as usize
}

fn digest_of(&[digest @ .., _, _, _]: &Entry) -> Digest {
    Digest(digest)
}

impl Recent {
    fn of_stored(entry: &Entry) -> (Digest, Earlier) {
        let file = file_of(entry) as u32;
        (digest_of(entry), Earlier { file, line: 0 })
    }

    fn parts(&self) -> (Digest, Earlier) {
        let (digest, Earlier { file, .. }) = Recent::of_stored(&self.entry);
        let line = self.line;
        (digest, Earlier { file, line })
    }
}

impl Stored {
    pub(crate) fn add(&mut self, mut entries: Vec<Entry>) {
        if entries.is_empty() {
            return;
        }
        if !entries.is_sorted() {
            let start = |entry: &Entry| digest_of(entry).start();
            entries.sort_unstable_by(|left, right| {
                start(left).cmp(&start(right)).then_with(|| left.cmp(right))
            });
        }
        while let Some(last) = self
            .0
            .pop_if(|last| last.len() < LEVEL_RATIO * entries.len())
        {
            entries = merged(&last, &entries);
        }
        self.0.push(entries.into());
    }

    pub(crate) fn retain(&mut self, keeps: impl Fn(&Entry) -> bool) {
        for level in &mut self.0 {
            Arc::make_mut(level).retain(&keeps);
        }
    }

    /// The entries that have the id of this digest.
    #[inline]
    pub(crate) fn with_id(&self, digest: Digest) -> impl Iterator<Item = (Digest, Earlier)> {
        let start = digest.start();
        let candidates = self.0.iter().flat_map(move |level| {
            let first = first_from(level, start);
            let rest = level[first..].iter().map(Recent::of_stored);
            rest.take_while(move |(own, _)| own.start() == start)
        });
        candidates.filter(move |(own, _)| own.id() == digest.id())
    }

    /// Gives all entries in their order, in pieces.
    pub(crate) fn each_sorted<E>(
        &self,
        take: impl FnMut(&[Entry]) -> Result<(), E>,
    ) -> Result<(), E> {
        let Some((first, others)) = self.0.split_first() else {
            return Ok(());
        };
        let rest = (others.iter().rev()).fold(Vec::new(), |all, level| merged(level, &all));
        merge(first, &rest, take)
    }

    /// The number of entries, and their CRC-32.
    pub(crate) fn checksum(&self) -> (u64, u32) {
        let mut count = 0;
        let mut crc = crc32fast::Hasher::new();
        let Ok(()) = self.each_sorted(|piece| {
            count += piece.len() as u64;
            crc.update(piece.as_flattened());
            Ok::<_, Infallible>(())
        });
        (count, crc.finalize())
    }
}

/// The index of the first entry that starts with at least this. Digests are spread evenly, so a few guesses come close to it.
#[inline]
fn first_from(level: &[Entry], start: u64) -> usize {
    const GUESSES: usize = 3;
    const NEAR: usize = 16;
    let start_at = |index: usize| level.get(index).map(|it| digest_of(it).start());
    let mut guess = 0;
    for _ in 0..GUESSES {
        let distance = i128::from(start) - i128::from(start_at(guess).unwrap_or(u64::MAX));
        let steps = (distance * level.len() as i128) >> u64::BITS;
        guess = guess.saturating_add_signed(steps as isize).min(level.len());
    }
    let mut near = guess.saturating_sub(NEAR)..level.len().min(guess + NEAR);
    if near.start > 0 && start_at(near.start) >= Some(start)
        || start_at(near.end).is_some_and(|it| it < start)
    {
        near = 0..level.len();
    }
    near.start + level[near].partition_point(|it| digest_of(it).start() < start)
}

fn merge<'e, E>(
    mut left: &'e [Entry],
    mut right: &'e [Entry],
    mut take: impl FnMut(&[Entry]) -> Result<(), E>,
) -> Result<(), E> {
    while let Some(next) = right.first() {
        // Most pieces are short, so the search starts near.
        let mut bound = 1;
        while left.get(bound).is_some_and(|it| it <= next) {
            bound *= 2;
        }
        let length = left[..bound.min(left.len())].partition_point(|it| it <= next);
        let (piece, rest) = left.split_at(length);
        take(piece)?;
        (left, right) = (right, rest);
    }
    take(left)
}

fn merged(left: &[Entry], right: &[Entry]) -> Vec<Entry> {
    let mut all = Vec::with_capacity(left.len() + right.len());
    let Ok(()) = merge(left, right, |piece| {
        all.extend_from_slice(piece);
        Ok::<_, Infallible>(())
    });
    all
}

impl Entries {
    pub(crate) fn new(stored: Stored) -> Entries {
        Entries {
            stored,
            ..Entries::default()
        }
    }

    pub(crate) fn recent_count(&self) -> usize {
        self.recent.len()
    }

    #[inline]
    pub(crate) fn push(&mut self, digest: Digest, file: usize, line: u64) {
        self.recent.push(Recent {
            entry: entry(digest, file),
            line: line.try_into().unwrap_or(0),
            previous: u32::MAX,
        });
    }

    /// This is several times as fast for many entries at once, because their misses in the cache overlap.
    pub(crate) fn index_recent(&mut self) {
        self.latest.reserve(self.recent.len() - self.indexed);
        for (recent, index) in self.recent[self.indexed..]
            .iter_mut()
            .zip(self.indexed as u32..)
        {
            let previous = self.latest.insert(digest_of(&recent.entry).start(), index);
            recent.previous = previous.unwrap_or(u32::MAX);
        }
        self.indexed = self.recent.len();
    }

    /// The stored and indexed entries that have the id of this digest.
    #[inline]
    pub(crate) fn with_id(&self, digest: Digest) -> impl Iterator<Item = (Digest, Earlier)> {
        let start = digest.start();
        let at = |index: &u32| self.recent.get(*index as usize);
        let recent = successors(self.latest.get(&start).and_then(at), move |it| {
            at(&it.previous)
        });
        let recent = recent.map(Recent::parts);
        let recent = recent.filter(move |(own, _)| own.id() == digest.id());
        self.stored.with_id(digest).chain(recent)
    }

    /// The entries of this run, from this one on.
    pub(crate) fn recent_from(&self, first: usize) -> impl Iterator<Item = (Digest, Earlier)> {
        self.recent[first..].iter().map(Recent::parts)
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (Digest, Earlier)> {
        let stored = self.stored.0.iter().flat_map(|level| level.iter());
        stored.map(Recent::of_stored).chain(self.recent_from(0))
    }

    /// All entries, for the next run.
    pub(crate) fn stored(&self) -> Stored {
        let mut stored = self.stored.clone();
        stored.add(self.recent.iter().map(|it| it.entry).collect());
        stored
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use pasc_vm::seeded::SplitMix64;

    #[test]
    fn guessing_finds_what_a_binary_search_finds_even_in_uneven_entries() {
        let mut random = SplitMix64(1);
        for (count, shift) in [(0, 0), (1, 0), (40, 0), (5000, 0), (5000, 3), (5000, 56)] {
            let mut starts = Vec::from_iter((0..count).map(|_| random.word() >> shift));
            starts.sort_unstable();
            let entry = |start: &u64| std::array::from_fn(|at| start.to_be_bytes()[at % 8]);
            let level: Vec<Entry> = starts.iter().map(entry).collect();
            for start in starts
                .iter()
                .flat_map(|it| [*it, it + 1])
                .chain([0, u64::MAX])
            {
                assert_eq!(
                    first_from(&level, start),
                    starts.partition_point(|it| *it < start)
                );
            }
        }
    }
}
