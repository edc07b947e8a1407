//! One entry for each record that has counted: its digest, and the number of its file.

use crate::read::digest::{DIGEST_BYTES, Digest};
use std::collections::HashMap;
use std::iter::successors;
use std::sync::Arc;

/// The number takes three bytes, big-endian.
pub(crate) const ENTRY_BYTES: usize = DIGEST_BYTES + 3;
pub(crate) const MAX_FILES: usize = 1 << 24;
pub(crate) const MAX_RECENT: usize = u32::MAX as usize;

pub(crate) type Entry = [u8; ENTRY_BYTES];

/// Where a record has counted. The line is 0 for an earlier run.
#[derive(Clone, Copy)]
pub(crate) struct Earlier {
    pub(crate) file: u32,
    pub(crate) line: u32,
}

/// Those of the state are sorted, so they need no index. Those of this run have one.
#[derive(Default)]
pub(crate) struct Entries {
    stored: Arc<Vec<Entry>>,
    recent: Vec<Recent>,
    /// The last recent entry with each start of an id.
    latest: HashMap<u64, u32, foldhash::fast::RandomState>,
    /// How many of them it covers.
    indexed: usize,
}

struct Recent {
    entry: Entry,
    line: u32,
    /// The one before it with the same start, or a number beyond all.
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

impl Entries {
    pub(crate) fn new(stored: Arc<Vec<Entry>>) -> Entries {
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
        let first = self
            .stored
            .partition_point(|it| digest_of(it).start() < start);
        let stored = self.stored[first..].iter().map(Recent::of_stored);
        stored
            .take_while(move |(own, _)| own.start() == start)
            .chain(recent.map(Recent::parts))
            .filter(move |(own, _)| own.id() == digest.id())
    }

    /// The entries of this run, from this one on.
    pub(crate) fn recent_from(&self, first: usize) -> impl Iterator<Item = (Digest, Earlier)> {
        self.recent[first..].iter().map(Recent::parts)
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = (Digest, Earlier)> {
        let stored = self.stored.iter().map(Recent::of_stored);
        stored.chain(self.recent_from(0))
    }

    /// Gives all entries in their order, in pieces.
    pub(crate) fn each_sorted<E>(
        &self,
        mut take: impl FnMut(&[Entry]) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut recent = Vec::from_iter(self.recent.iter().map(|it| it.entry));
        recent.sort_unstable_by_key(|it| (digest_of(it).start(), *it));
        let (mut left, mut right) = (&self.stored[..], &recent[..]);
        while let Some(next) = right.first() {
            let (piece, rest) = left.split_at(left.partition_point(|it| it <= next));
            take(piece)?;
            (left, right) = (right, rest);
        }
        take(left)
    }
}
