//! Keeps the volatile changes of an `early` process out of the log until they have to be saved, if it has `defer_volatile`.
//!
//! An application behind a replicated log can repeat its work after a crash, so it declares its state volatile and
//! changes another variable at each checkpoint. Its records wait here until then. They all go into one batch, which
//! reaches the disk whole or not at all, so a word that a later record overwrites can be left out of the earlier ones.
//!
//! It is never the default: an application without such checkpoints would lose commands that its log has dropped.

use crate::batch::{Batch, Entry, Sealed};
use crate::config::Durability;
use crate::guard::Damaged;
use crate::records::{CRC_BYTES, Page};
use pasc_vm::record::needs_sync;
use pasc_vm::record::pages_start;
use std::collections::HashMap;
use std::hint::black_box;

/// Entries are saved once they take this much. It bounds both their memory and the pause for trimming them.
const MAX_BYTES: usize = 8 << 20;

/// The entries that wait, in order.
#[derive(Default)]
pub struct Deferred {
    entries: Batch,
    is_due: bool,
}

impl Deferred {
    /// Whether a record has to go through here. One that needs a sync does only if others wait before it.
    pub fn takes(&self, record: &[u8], durability: Durability) -> bool {
        durability == Durability::Early && !(needs_sync(record) && self.entries.is_empty())
    }

    /// Adds an entry of a process.
    pub fn push(&mut self, process: usize, entry: Entry) {
        self.entries.push(process, entry);
        self.is_due |= matches!(entry, Entry::Record(record) if needs_sync(record))
            || self.entries.length() > MAX_BYTES;
    }

    /// Whether the entries must now go into the current batch.
    pub fn is_due(&self) -> bool {
        self.is_due
    }

    /// Passes all entries to `save`, which must put them into one batch. After an error, that batch must not be written.
    ///
    /// Records are trimmed twice. Each gets the CRC of the first run and the bytes of the second, so the log refuses it
    /// after a fault in either. The entries are checked between the runs, so they cannot mislead both.
    pub fn drain(&mut self, mut save: impl FnMut(usize, Entry)) -> Result<(), Damaged> {
        const DAMAGED: Damaged = Damaged("a record that waited for the log");
        let bytes = self.entries.seal(0);
        let mut crcs = Vec::new();
        trim(Sealed { number: 0, bytes }, |record| {
            crcs.push(crc32fast::hash(record));
        });
        let sealed = Sealed::parse(black_box(bytes)).ok_or(DAMAGED)?;
        let mut records = Vec::new();
        trim(sealed, |record| records.push(record.to_vec()));
        for (process, entry) in sealed.entries() {
            if let Entry::Record(_) = entry {
                let (mut record, crc) = records.pop().zip(crcs.pop()).ok_or(DAMAGED)?;
                record.extend(crc.to_le_bytes());
                save(process, Entry::Record(&record));
            } else {
                save(process, entry);
            }
        }
        self.entries.clear_keeping(2 * MAX_BYTES);
        self.is_due = false;
        crcs.is_empty().then_some(()).ok_or(DAMAGED)
    }
}

/// Visits the records from the last to the first, each without its CRC and without the words that later ones write.
fn trim(batch: Sealed, mut visit: impl FnMut(&[u8])) {
    let entries: Vec<_> = batch.entries().collect();
    // For each process and page, the mask of the words that later records write.
    let mut later = HashMap::<(usize, u64), u64>::new();
    let mut trimmed = Vec::new();
    for (process, entry) in entries.into_iter().rev() {
        let Entry::Record(record) = entry else {
            continue;
        };
        let content = &record[..record.len().saturating_sub(CRC_BYTES)];
        let Some((header, mut pages)) = content.split_at_checked(pages_start(content)) else {
            continue;
        };
        trimmed.clear();
        trimmed.extend_from_slice(header);
        while let Some(page) = Page::take(&mut pages) {
            let overwritten = later.entry((process, page.number)).or_default();
            page.append_except(*overwritten, &mut trimmed);
            *overwritten |= if page.clears() { 0 } else { page.written };
        }
        let length = (trimmed.len() + CRC_BYTES) as u32;
        trimmed[4..8].copy_from_slice(&length.to_le_bytes());
        visit(&trimmed);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::records::RECORD_HEADER;

    /// A record with these pages: number, mask and words.
    fn record(needs_sync: bool, pages: &[(u64, u64, &[u64])]) -> Vec<u8> {
        let mut record = vec![0; RECORD_HEADER];
        record[..4].copy_from_slice(&pasc_vm::record::RECORD_MAGIC);
        record[28] = u8::from(needs_sync);
        for (number, mask, words) in pages {
            let all = [number, mask].into_iter().chain(*words);
            record.extend(all.flat_map(|word| word.to_le_bytes()));
        }
        let length = (record.len() + CRC_BYTES) as u32;
        record[4..8].copy_from_slice(&length.to_le_bytes());
        record.extend(crc32fast::hash(&record).to_le_bytes());
        record
    }

    #[test]
    fn only_the_last_value_of_each_word_is_saved() {
        let first = record(false, &[(1, 0b1101, &[1, 2, 3]), (2, 1, &[4])]);
        let other = record(false, &[(1, 0b1, &[5])]);
        let last = record(true, &[(2, 0b11, &[6, 7]), (1, 0b110, &[8, 9])]);
        let mut deferred = Deferred::default();
        assert!(!deferred.takes(&first, Durability::Synced));
        assert!(!deferred.takes(&last, Durability::Early));
        deferred.push(0, Entry::Record(&first));
        deferred.push(0, Entry::Closed(7));
        deferred.push(1, Entry::Record(&other));
        assert!(deferred.takes(&last, Durability::Early) && !deferred.is_due());
        deferred.push(0, Entry::Record(&last));
        assert!(deferred.is_due());

        let mut batch = Batch::default();
        deferred.drain(|of, entry| batch.push(of, entry)).unwrap();
        let trimmed = record(false, &[(1, 0b1001, &[1, 3])]);
        let expected = [
            (0, Entry::Record(&trimmed)),
            (0, Entry::Closed(7)),
            (1, Entry::Record(&other)),
            (0, Entry::Record(&last)),
        ];
        assert!(Sealed::parse(batch.seal(1)).unwrap().entries().eq(expected));
        assert!(!deferred.is_due() && !deferred.takes(&last, Durability::Early));
    }

    #[test]
    fn a_damaged_record_does_not_get_a_new_crc() {
        let intact = record(false, &[(1, 0b11, &[1, 2])]);
        for bit in 0..8 * intact.len() {
            let mut damaged = intact.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            let mut deferred = Deferred::default();
            deferred.push(0, Entry::Record(&damaged));
            deferred.push(0, Entry::Record(&intact));
            assert!(deferred.drain(|_, _| {}).is_err(), "bit {bit}");
        }
    }

    #[test]
    fn entries_do_not_pile_up() {
        let volatile = record(false, &[(1, u64::MAX, &[0; 64])]);
        let mut deferred = Deferred::default();
        for _ in 0..=MAX_BYTES / volatile.len() {
            deferred.push(0, Entry::Record(&volatile));
        }
        assert!(deferred.is_due());
    }
}
