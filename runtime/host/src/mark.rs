//! The mark: a small file that says where the log ends, and whether that is certain.
//!
//! Syncing it after each batch would double the cost of a write, so it usually is in the system's cache only. That is
//! enough if the host crashes. After a power cut, the mark on the disk may be behind, and a lost end of the log would
//! look like a write that was never acknowledged. So the mark of a running host names the cache that holds it, and the
//! version that the host syncs names none.
//!
//! | format | bytes | content |
//! | --- | --- | --- |
//! | 1, of a host that has stopped | 12 | the last synced batch in 8 bytes, and their CRC-32 |
//! | 2, of a running host | 28 | the same, then `PSM2`, the cache in 8 bytes or 0, and the CRC-32 of all before |

use crate::batch::word;
use crate::compact::RESIDUE;
use crate::disk::Disk;
use crate::log::{Log, MARK, mark};
use std::num::NonZeroU64;

const MAGIC: [u8; 4] = *b"PSM2";
const STOPPED_BYTES: usize = 12;
const RUNNING_BYTES: usize = 28;

/// Tells apart the runs of operating systems, each of which has its own cache of files.
pub type Cache = NonZeroU64;

/// The mark of a running host. `same` is a second copy of `last`; if they differ, the mark is unreadable, and not wrong.
pub(crate) fn running(last: u64, same: u64, cache: Option<Cache>) -> Vec<u8> {
    let mut bytes = last.to_le_bytes().to_vec();
    bytes.extend(&mark(same)[8..]);
    bytes.extend(MAGIC);
    bytes.extend(cache.map_or(0, Cache::get).to_le_bytes());
    bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
    bytes
}

/// The last batch that a mark knows to be synced, if it can be read.
pub(crate) fn synced(bytes: &[u8]) -> Option<u64> {
    word(bytes, 0).filter(|number| bytes.starts_with(&mark(*number)))
}

/// Whether nothing can have been acknowledged after the last batch of this log. `cache` is that of the present system.
pub fn is_end_certain(disk: &impl Disk, log: &Log, cache: Option<Cache>) -> bool {
    let bytes = disk.read(MARK).unwrap_or_default();
    // A crash may have come between a batch and its mark.
    let is_current = synced(&bytes).is_some_and(|synced| log.last() <= synced.saturating_add(1));
    let is_cached = bytes.len() == RUNNING_BYTES
        && crc32fast::hash(&bytes) == RESIDUE
        && cache.is_some_and(|cache| word(&bytes, 16) == Some(cache.get()));
    is_current && (bytes.len() == STOPPED_BYTES || is_cached)
}
