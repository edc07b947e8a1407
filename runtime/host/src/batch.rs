//! Batches: what a host writes to its log with one sync.
//!
//! | offset | bytes | content |
//! | --- | --- | --- |
//! | 0 | 4 | `PSCB` |
//! | 4 | 4 | length of the whole batch in bytes |
//! | 8 | 8 | number of the batch, one more than that of the previous one |
//! | 16 | … | entries: the number of a process in 4 bytes, then a redo record or a note about a connection |
//! | last 4 | 4 | CRC-32 over all bytes before |
//!
//! A note about a connection is `PSCO` (opened) or `PSCX` (closed), the length 16, and the connection's number in
//! 8 bytes. Integers are little-endian.
//!
//! The CRC is made from what is added, not from the batch: a bit that flips in the batch before it is written does not
//! get a matching CRC. [`Sealed::parse`] checks the records in it, too.
//!
//! A batch is written only once the one before it is on the disk. So each is a witness that all before it were
//! synced, and damage in the middle of a log is not taken for the end that a crash left.

use crc32fast::Hasher;
use pasc_vm::record::{RECORD_MAGIC, epoch_after};
use std::collections::BTreeSet;

const MAGIC: [u8; 4] = *b"PSCB";
const HEADER_BYTES: usize = 16;
/// So many batches in a row may be damaged until no later one is looked for.
const MAX_DAMAGED: u64 = 1 << 16;
const CRC_BYTES: usize = 4;
const OPENED: [u8; 4] = *b"PSCO";
const CLOSED: [u8; 4] = *b"PSCX";
const NOTE_BYTES: u32 = 16;
/// How much memory an emptied batch keeps.
const KEPT_BYTES: usize = 512 << 10;

/// An entry of a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Entry<'b> {
    /// A commit of the process.
    Record(&'b [u8]),
    /// A client connected to the process.
    Opened(u64),
    /// The process was told that a connection is closed.
    Closed(u64),
}

impl Entry<'_> {
    /// The epoch of the process after this entry, if it is a record.
    pub(crate) fn epoch(&self) -> Option<u64> {
        match self {
            Entry::Record(record) => epoch_after(record),
            Entry::Opened(_) | Entry::Closed(_) => None,
        }
    }
}

/// A batch that grows.
#[derive(Clone, Debug)]
pub struct Batch {
    bytes: Vec<u8>,
    /// Over everything that was added.
    hasher: Hasher,
}

impl Default for Batch {
    fn default() -> Batch {
        Batch {
            bytes: vec![0; HEADER_BYTES],
            hasher: Hasher::new(),
        }
    }
}

impl Batch {
    /// Adds an entry of a process.
    pub fn push(&mut self, process: usize, entry: Entry) {
        self.add(&(process as u32).to_le_bytes());
        let (magic, number) = match entry {
            Entry::Record(record) => return self.add(record),
            Entry::Opened(number) => (OPENED, number),
            Entry::Closed(number) => (CLOSED, number),
        };
        self.add(&magic);
        self.add(&NOTE_BYTES.to_le_bytes());
        self.add(&number.to_le_bytes());
    }

    fn add(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
        self.hasher.update(bytes);
    }

    /// Makes the log refuse this batch, because something that belongs in it was damaged in memory.
    pub fn spoil(&mut self) {
        self.add(&[0]);
    }

    /// Whether the last entry belongs to this process, and has the length and the CRC of this record.
    #[inline]
    pub fn ends_with(&self, process: usize, record: &[u8]) -> bool {
        let before = &self.bytes[..self.bytes.len().saturating_sub(record.len())];
        before.last_chunk() == Some(&(process as u32).to_le_bytes())
            && self.bytes.last_chunk::<8>() == record.last_chunk()
    }

    /// Whether nothing was added.
    pub fn is_empty(&self) -> bool {
        self.bytes.len() == HEADER_BYTES
    }

    /// How many bytes its entries take.
    pub fn length(&self) -> usize {
        self.bytes.len() - HEADER_BYTES
    }

    /// The CRC of its entries, which tells it from other batches.
    pub fn checksum(&self) -> u32 {
        self.hasher.clone().finalize()
    }

    pub(crate) fn has_entries_of(&self, other: &Batch) -> bool {
        self.bytes == other.bytes
    }

    /// Makes it ready to be written.
    pub fn seal(&mut self, number: u64) -> &[u8] {
        let header = header(number, self.length());
        self.bytes[..HEADER_BYTES].copy_from_slice(&header);
        let mut hasher = Hasher::new();
        hasher.update(&self.bytes[..HEADER_BYTES]);
        hasher.combine(&self.hasher);
        self.bytes.extend(hasher.finalize().to_le_bytes());
        &self.bytes
    }

    /// Empties it, to be filled again.
    pub fn clear(&mut self) {
        self.clear_keeping(KEPT_BYTES);
    }

    /// Like [`Batch::clear`], but keeps up to this much memory.
    pub(crate) fn clear_keeping(&mut self, bytes: usize) {
        self.bytes.truncate(HEADER_BYTES);
        self.bytes.shrink_to(bytes);
        self.hasher.reset();
    }
}

/// The header of a batch whose entries take `length` bytes.
fn header(number: u64, length: usize) -> [u8; HEADER_BYTES] {
    let mut header = [0; HEADER_BYTES];
    header[..4].copy_from_slice(&MAGIC);
    header[4..8].copy_from_slice(&((HEADER_BYTES + length + CRC_BYTES) as u32).to_le_bytes());
    header[8..].copy_from_slice(&number.to_le_bytes());
    header
}

/// The [`Batch::checksum`] of a stored batch that ends with `crc`, and whose entries take `length` bytes.
pub fn stored_checksum(number: u64, length: usize, crc: [u8; CRC_BYTES]) -> u32 {
    // A CRC is linear, so the header's share can be taken out again.
    let mut share = Hasher::new();
    share.update(&header(number, length));
    share.combine(&Hasher::new_with_initial_len(0, length as u64));
    u32::from_le_bytes(crc) ^ share.finalize()
}

/// A whole batch that was read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Sealed<'b> {
    /// Its number.
    pub number: u64,
    /// All its bytes.
    pub bytes: &'b [u8],
}

impl<'b> Sealed<'b> {
    /// The batch at the beginning of these bytes, if it is whole and undamaged.
    pub fn parse(bytes: &'b [u8]) -> Option<Sealed<'b>> {
        let length = u32::from_le_bytes(*bytes.get(4..)?.first_chunk()?) as usize;
        let bytes = bytes.get(..length).filter(|_| bytes.starts_with(&MAGIC))?;
        let (content, crc) = bytes.split_last_chunk::<CRC_BYTES>()?;
        if content.len() < HEADER_BYTES || crc32fast::hash(content) != u32::from_le_bytes(*crc) {
            return None;
        }
        let number = word(bytes, 8)?;
        let batch = Sealed { number, bytes };
        batch.is_whole().then_some(batch)
    }

    /// A batch after this number that begins anywhere in these bytes.
    pub(crate) fn find(bytes: &'b [u8], after: u64) -> Option<Sealed<'b>> {
        let mut starts = memchr::memmem::find_iter(bytes, &MAGIC).filter(|start| {
            let number = word(bytes, start + 8).unwrap_or(0);
            (1..MAX_DAMAGED).contains(&number.wrapping_sub(after))
        });
        starts.find_map(|start| Sealed::parse(&bytes[start..]))
    }

    /// Whether the entries fill it, and all records are intact.
    fn is_whole(&self) -> bool {
        let mut entries = self.entries();
        let is_intact = |entry| match entry {
            Entry::Record(record) => is_intact(record),
            Entry::Opened(_) | Entry::Closed(_) => true,
        };
        entries.by_ref().all(|(_, entry)| is_intact(entry)) && entries.rest.is_empty()
    }

    /// Brings the epoch of each process, and the open connections, up to date.
    pub(crate) fn track(&self, epochs: &mut [u64], connections: &mut BTreeSet<(usize, u64)>) {
        for (process, entry) in self.entries() {
            match (entry, epochs.get_mut(process)) {
                (Entry::Opened(number), _) => _ = connections.insert((process, number)),
                (Entry::Closed(number), _) => _ = connections.remove(&(process, number)),
                (Entry::Record(_), Some(epoch)) => *epoch = entry.epoch().unwrap_or(0),
                (Entry::Record(_), None) => {}
            }
        }
    }

    /// The entries, each with the number of its process.
    pub(crate) fn entries(&self) -> Entries<'b> {
        let end = self.bytes.len() - CRC_BYTES;
        Entries {
            rest: &self.bytes[HEADER_BYTES..end],
        }
    }
}

/// The entries of a batch.
#[derive(Clone, Debug)]
pub struct Entries<'b> {
    rest: &'b [u8],
}

impl<'b> Iterator for Entries<'b> {
    type Item = (usize, Entry<'b>);

    fn next(&mut self) -> Option<(usize, Entry<'b>)> {
        let (process, rest) = self.rest.split_first_chunk::<4>()?;
        let length = u32::from_le_bytes(*rest.get(4..)?.first_chunk()?) as usize;
        let (item, rest) = rest.split_at_checked(length)?;
        self.rest = rest;
        let entry = match *item.first_chunk::<4>()? {
            RECORD_MAGIC => Entry::Record(item),
            OPENED => Entry::Opened(word(item, 8)?),
            CLOSED => Entry::Closed(word(item, 8)?),
            _ => return None,
        };
        Some((u32::from_le_bytes(*process) as usize, entry))
    }
}

/// Whether the CRC at the end of a record matches.
pub fn is_intact(bytes: &[u8]) -> bool {
    let parts = bytes.split_last_chunk::<CRC_BYTES>();
    parts.is_some_and(|(content, crc)| crc32fast::hash(content) == u32::from_le_bytes(*crc))
}

pub fn word(bytes: &[u8], at: usize) -> Option<u64> {
    Some(u64::from_le_bytes(*bytes.get(at..)?.first_chunk()?))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    fn record(length: u32) -> Vec<u8> {
        let mut record = vec![7; length as usize];
        record[..4].copy_from_slice(&RECORD_MAGIC);
        record[4..8].copy_from_slice(&length.to_le_bytes());
        let end = record.len() - 4;
        let crc = crc32fast::hash(&record[..end]);
        record[end..].copy_from_slice(&crc.to_le_bytes());
        record
    }

    #[test]
    fn entries_read_back_as_they_were_added() {
        let record = record(50);
        let entries = [
            (3, Entry::Record(&record)),
            (0, Entry::Opened(1 << 40)),
            (1, Entry::Closed(9)),
        ];
        let mut batch = Batch::default();
        entries
            .iter()
            .for_each(|(of, entry)| batch.push(*of, *entry));
        let bytes = batch.seal(5).to_vec();
        let sealed = Sealed::parse(&bytes).unwrap();
        assert_eq!(sealed.number, 5);
        assert!(sealed.entries().eq(entries));
        batch.clear();
        assert!(batch.is_empty());
    }

    #[test]
    fn every_flipped_bit_and_every_cut_is_noticed() {
        let mut batch = Batch::default();
        batch.push(0, Entry::Record(&record(40)));
        let bytes = batch.seal(1).to_vec();
        for bit in 0..8 * bytes.len() {
            let mut flipped = bytes.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(Sealed::parse(&flipped), None, "bit {bit}");
        }
        for length in 0..bytes.len() {
            assert_eq!(Sealed::parse(&bytes[..length]), None, "length {length}");
        }
        let damaged = [&record(40)[..39], b"x"].concat();
        let mut batch = Batch::default();
        batch.push(0, Entry::Record(&damaged));
        assert_eq!(Sealed::parse(batch.seal(1)), None, "a damaged record");
        let mut batch = Batch::default();
        batch.push(0, Entry::Record(&record(40)));
        batch.bytes[30] ^= 1;
        assert_eq!(
            Sealed::parse(batch.seal(1)),
            None,
            "damaged before it was sealed"
        );
        let behind = [b"PSCB and more", &bytes[..]].concat();
        assert_eq!(Sealed::find(&behind, 0).unwrap().number, 1);
        assert_eq!(Sealed::find(&behind, 1), None);
    }
}
