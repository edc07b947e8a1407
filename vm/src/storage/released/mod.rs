//! Reads what the first release stored: state snapshots of format 1 with their records, and the timers of its binary traces.
//! `docs/operating/upgrading-pasc.md` lists the formats of each release.
//!
//! Each reader turns old bytes into today's when they are loaded, so the rest of the machine knows one format only.
//! Nothing writes an old format.

pub(crate) mod state;
mod timer;

pub use timer::firing;

use crate::base::barrier::black_box;
use crate::codec::frame::CRC_BYTES;

/// Gives a snapshot, record or order another header and a trailer, under a new CRC. `None` if the old CRC is wrong.
///
/// The old CRC is checked last, and against the copy. So a bit that flips meanwhile spoils one of the two CRCs.
fn reframe(old: &[u8], old_header_bytes: usize, header: &[u8], trailer: &[u8]) -> Option<Vec<u8>> {
    let (content, crc) = old.split_last_chunk::<CRC_BYTES>()?;
    let (old_header, body) = content.split_at_checked(old_header_bytes)?;
    let mut new = [header, body, trailer, &[0; CRC_BYTES]].concat();
    let (content, new_crc) = new.split_last_chunk_mut::<CRC_BYTES>()?;
    *new_crc = crc32fast::hash(content).to_le_bytes();
    let mut check = crc32fast::Hasher::new();
    check.update(old_header);
    check.update(&black_box(&new)[header.len()..][..body.len()]);
    (check.finalize().to_le_bytes() == *crc).then_some(new)
}
