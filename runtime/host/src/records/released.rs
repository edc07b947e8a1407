//! Redo records for a peer that runs a release before `7fa589d`.

use super::{DAMAGED, RECORD_HEADER, combine, pages};
use crate::compact::RESIDUE;
use crate::guard::Damaged;
use pasc_vm::record::pages_start;
use std::hint::black_box;

/// Rewrites a record so that earlier releases can replay it. Returns `None` if they already can.
pub fn for_earlier_release(record: &[u8]) -> Result<Option<Vec<u8>>, Damaged> {
    if pages_start(record) == RECORD_HEADER && !pages(record).any(|page| page.clears()) {
        return Ok(None);
    }
    match (
        combine(&[record]),
        crc32fast::hash(black_box(record)),
        combine(black_box(&[record])),
    ) {
        (Some(first), RESIDUE, Some(second)) if first == second => Ok(Some(first)),
        _ => Err(DAMAGED),
    }
}
