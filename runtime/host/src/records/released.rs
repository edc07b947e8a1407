//! Redo records for a peer that runs a release before `7fa589d`.

use super::{DAMAGED, RECORD_HEADER, combine, pages};
use crate::compact::RESIDUE;
use crate::guard::{Damaged, twice};
use pasc_vm::record::pages_start;

/// Rewrites a record so that earlier releases can replay it. Returns `None` if they already can.
pub fn for_earlier_release(record: &[u8]) -> Result<Option<Vec<u8>>, Damaged> {
    if pages_start(record) == RECORD_HEADER && !pages(record).any(|page| page.clears()) {
        return Ok(None);
    }
    let [rewritten, _] = twice(DAMAGED.0, |_| {
        combine(&[record])
            .filter(|_| crc32fast::hash(record) == RESIDUE)
            .ok_or(DAMAGED)
    })?;
    Ok(Some(rewritten))
}
