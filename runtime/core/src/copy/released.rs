//! Sends a state to a receiver from before `7fa589d`, which reads neither sparse snapshots nor records that clear pages.

use super::wire::{self, PieceWriter};
use crate::storage::cut::Content;
use pasc_host::records::released::for_earlier_release;
use pasc_vm::record::stream::Reader;
use std::io::{self, Write};

/// Checks a snapshot, and returns the length that [`send_snapshot`] gives it.
pub(super) fn snapshot_length(snapshot: &mut Box<dyn Content>) -> io::Result<u64> {
    const HEADER_AND_CRC_BYTES: usize = 28;
    let reader = Reader::new(snapshot)?;
    let length = HEADER_AND_CRC_BYTES + 8 * reader.head.words + reader.finish()?.types.len();
    snapshot.rewind().map(|()| length as u64)
}

pub(super) fn send_snapshot(
    snapshot: &mut Box<dyn Content>,
    out: &mut impl Write,
) -> io::Result<()> {
    Reader::new(snapshot)?.expand(&mut PieceWriter(out))
}

pub(super) fn send_record(record: &[u8], out: &mut impl Write) -> io::Result<()> {
    wire::write_piece(
        for_earlier_release(record)?.as_deref().unwrap_or(record),
        out,
    )
}
