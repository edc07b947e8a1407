//! Applies redo records directly to the bytes of a snapshot. The result is the snapshot that the process would have
//! written after these records, but it takes no process and only one copy of the state.
//!
//! A merge is not hardened. To detect faults, merge twice and compare the CRCs.

use super::redo::{each_run, epoch_after, following};
use super::snapshot::{SNAPSHOT_HEADER, split_snapshot};
use super::stream::{Reader, in_memory, is_sparse};
use super::{RecoveryError, word_at};
use crate::codec::frame::CRC_BYTES;
use crate::gate::record::version_of;
use crate::memory::state::{EPOCH, PAGE_WORDS};

/// Offsets in a snapshot.
const SCHEMA_AT: usize = 8;
const COUNT_AT: usize = 16;
const EPOCH_AT: usize = SNAPSHOT_HEADER + 8 * EPOCH as usize;

/// A snapshot that records are being applied to.
pub struct Merge {
    /// The header and the words.
    bytes: Vec<u8>,
    types: Vec<u8>,
    schema: u64,
    epoch: u64,
    limit_words: u64,
}

impl Merge {
    /// Starts from a snapshot. The state may grow to `limit_words`.
    pub fn new(mut snapshot: Vec<u8>, limit_words: u64) -> Result<Merge, RecoveryError> {
        if is_sparse(&snapshot) {
            in_memory(&std::mem::take(&mut snapshot), |input| {
                Reader::new(input)?.expand(&mut snapshot)
            })?;
        }
        let types = split_snapshot(&snapshot)?.1.to_vec();
        snapshot.truncate(snapshot.len() - CRC_BYTES - types.len());
        Ok(Merge {
            schema: word_at(&snapshot, SCHEMA_AT).ok_or(RecoveryError::Damaged)?,
            epoch: word_at(&snapshot, EPOCH_AT).ok_or(RecoveryError::Damaged)?,
            bytes: snapshot,
            types,
            limit_words,
        })
    }

    /// Applies the next record, or skips it if the snapshot already contains it. After an error, discard the merge.
    pub fn apply(&mut self, record: &[u8]) -> Result<(), RecoveryError> {
        let content = match following(record, self.schema, self.epoch) {
            Err(RecoveryError::Gap { state, record }) if record < state => return Ok(()),
            content => content?,
        };
        if let Some((schema, types)) = version_of(content) {
            (self.schema, self.types) = (schema, types.to_vec());
            self.set(SCHEMA_AT, schema);
        }
        let mut fits = true;
        each_run(content, |address, run| {
            let at = SNAPSHOT_HEADER + 8 * address as usize;
            let end = at + run.len();
            if end <= self.bytes.len() || self.grow(address + run.len() as u64 / 8) {
                self.bytes[at..end].copy_from_slice(run);
            } else {
                fits = false;
            }
        })?;
        self.epoch = epoch_after(record).ok_or(RecoveryError::Damaged)?;
        fits.then_some(()).ok_or(RecoveryError::TooLarge)
    }

    /// Returns the new snapshot.
    pub fn finish(mut self) -> Vec<u8> {
        self.set(EPOCH_AT, self.epoch);
        self.set(COUNT_AT, (self.bytes.len() - SNAPSHOT_HEADER) as u64 / 8);
        self.bytes.extend(self.types);
        let crc = crc32fast::hash(&self.bytes);
        self.bytes.extend(crc.to_le_bytes());
        self.bytes
    }

    fn set(&mut self, at: usize, word: u64) {
        self.bytes[at..at + 8].copy_from_slice(&word.to_le_bytes());
    }

    /// Makes room for this many words. Returns false if they exceed the limit or the available memory.
    #[cold]
    fn grow(&mut self, words: u64) -> bool {
        let length = SNAPSHOT_HEADER + 8 * words.next_multiple_of(PAGE_WORDS) as usize;
        let more = length - self.bytes.len();
        let fits = words <= self.limit_words && self.bytes.try_reserve(more).is_ok();
        if fits {
            self.bytes.resize(length, 0);
        }
        fits
    }
}
