//! Rewrites redo records; [`pasc_vm::record`] has their layout.
//!
//! The new ones get new CRCs. So each rewrite runs twice, and checks its input after the first run.

use crate::batch::{Batch, Entry, Sealed, word};
use crate::compact::EPOCH;
use crate::guard::{Damaged, both};
use pasc_vm::record::{each_run, epoch_after, needs_sync, pages_start};
use std::collections::BTreeMap;

pub const RECORD_HEADER: usize = 40;
const PAGE_HEADER: usize = 16;
pub const CRC_BYTES: usize = 4;
const DAMAGED: Damaged = Damaged("a redo record");

/// What a record writes to one page of the state.
pub(crate) struct Page<'r> {
    pub(crate) number: u64,
    /// One bit for each of the words.
    pub(crate) written: u64,
    words: &'r [u8],
}

impl<'r> Page<'r> {
    /// Takes the first page off the pages of a record.
    pub(crate) fn take(pages: &mut &'r [u8]) -> Option<Page<'r>> {
        let (number, written) = (word(pages, 0)?, word(pages, 8)?);
        let length = if number >> 32 == 0 {
            8 * written.count_ones() as usize
        } else {
            0
        };
        let (words, rest) = pages[PAGE_HEADER..].split_at_checked(length)?;
        *pages = rest;
        Some(Page {
            number,
            written,
            words,
        })
    }

    /// Whether it clears words, perhaps of several pages.
    pub(crate) fn clears(&self) -> bool {
        self.number >> 32 != 0
    }

    /// Appends the page to a record without the words in a mask, unless none is left.
    pub(crate) fn append_except(&self, mask: u64, record: &mut Vec<u8>) {
        let kept = self.written & !mask;
        if kept == 0 {
            return;
        }
        record.extend(self.number.to_le_bytes());
        record.extend(kept.to_le_bytes());
        if kept == self.written {
            return record.extend_from_slice(self.words);
        }
        let mut left = self.written;
        for word in self.words.as_chunks::<8>().0 {
            if kept >> left.trailing_zeros() & 1 == 1 {
                record.extend_from_slice(word);
            }
            left &= left - 1;
        }
    }
}

fn pages(record: &[u8]) -> impl Iterator<Item = Page<'_>> {
    let mut rest = record.get(pages_start(record)..).unwrap_or_default();
    std::iter::from_fn(move || Page::take(&mut rest))
}

/// One record with the effect of several in a row. It spells out the words that they clear.
fn combine(records: &[&[u8]]) -> Option<Vec<u8>> {
    let mut written = BTreeMap::<u64, (u64, Box<[u8; 512]>)>::new();
    for record in records {
        let add = |address: u64, run: &[u8]| {
            let (mask, bytes) = written
                .entry(address / 64)
                .or_insert_with(|| (0, Box::new([0; 512])));
            *mask |= u64::MAX >> (64 - run.len() / 8) << (address % 64);
            bytes[8 * (address % 64) as usize..][..run.len()].copy_from_slice(run);
        };
        each_run(record.split_last_chunk::<CRC_BYTES>()?.0, add).ok()?;
    }
    written
        .entry(0)
        .and_modify(|(mask, _)| *mask &= !(1 << EPOCH));
    let mut combined = records.first()?.get(..RECORD_HEADER)?.to_vec();
    combined.extend(
        [0, 1 << EPOCH, epoch_after(records.last()?)? - 1]
            .map(u64::to_le_bytes)
            .as_flattened(),
    );
    for (number, (mask, bytes)) in written {
        Page {
            number,
            written: u64::MAX,
            words: &*bytes,
        }
        .append_except(!mask, &mut combined);
    }
    let length = (combined.len() + CRC_BYTES) as u32;
    combined[4..8].copy_from_slice(&length.to_le_bytes());
    combined.extend(crc32fast::hash(&combined).to_le_bytes());
    Some(combined)
}

/// Combines the consecutive records of each process that need no sync. A batch is saved whole or not at all, so recovery cannot tell.
pub fn squash(mut batch: Batch) -> Result<Batch, Damaged> {
    let bytes = batch.seal(0);
    match both(|_| squash_once(Sealed::parse(bytes)?)) {
        [Some(first), Some(second)] if first.has_entries_of(&second) => Ok(first),
        _ => Err(DAMAGED),
    }
}

fn squash_once(batch: Sealed) -> Option<Batch> {
    let (mut squashed, mut records) = (Batch::default(), BTreeMap::<usize, Vec<&[u8]>>::new());
    for (process, entry) in batch.entries() {
        match entry {
            Entry::Record(record) => records.entry(process).or_default().push(record),
            note => squashed.push(process, note),
        }
    }
    let is_lazy = |record: &[u8]| !needs_sync(record) && !pages(record).any(|page| page.clears());
    for (process, records) in records {
        for run in records.chunk_by(|one, next| {
            is_lazy(one) && is_lazy(next) && epoch_after(one) == word(next, 8)
        }) {
            match run {
                [only] => squashed.push(process, Entry::Record(only)),
                _ => squashed.push(process, Entry::Record(&combine(run)?)),
            }
        }
    }

    Some(squashed)
}
