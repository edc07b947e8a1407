//! Redo records: what one commit wrote. The gate emits them, and `storage/` replays them.
//!
//! | redo record, offset | bytes | content |
//! | --- | --- | --- |
//! | 0 | 4 | `PSCR` |
//! | 4 | 4 | length of the whole record in bytes |
//! | 8 | 8 | epoch of the state before the commit |
//! | 16 | 8 | ordinal of the input |
//! | 24 | 4 | CRC of the input record |
//! | 28 | 4 | 1 if the record must be synced before outputs leave, else 0 |
//! | 32 | 8 | schema of the state ([`crate::program::Program::schema`]) |
//! | 40 | … | pages: number in 4 bytes, 4 zero bytes, mask of the words written in 8, then these words in 8 each |
//! | last 4 | 4 | CRC-32 (IEEE) over all bytes before |
//!
//! Integers are little-endian. The bytes come from the first lane and the CRC from the second, so a record that one
//! lane spoilt is refused.
//!
//! Hosts make two further kinds. A count in place of the zero bytes clears the masked words of that many pages, and no words follow.
//! A record that stands for several commits begins with a page that sets only the epoch, to the one before the last commit.
//!
//! A *version record* also replaces the types and the lineage of the state. Before its pages, it has a word of all ones, the length of
//! what follows, the new schema, and the bytes that follow the words in a snapshot.

use crate::base::fill::{append_many, make_room};
use crate::codec::frame::CRC_BYTES;
use crate::lane::{Constants, Lane};
use crate::memory::delta::{Delta, Page};
use crate::memory::state::{BOOKKEEPING, PAGE_WORDS, StateCopy};
use crate::program::abi::MUST_SYNC;
use crate::seam::touch;

/// What every redo record begins with.
pub const RECORD_MAGIC: [u8; 4] = *b"PSCR";
pub(crate) const RECORD_HEADER: usize = 40;
/// A page takes no more: its number, which words were written, the words; then the record's CRC.
const PAGE_BYTES: usize = 16 + 8 * PAGE_WORDS as usize + CRC_BYTES;

/// Whether the record must be on the disk before outputs of its commit, or of later ones, leave. The others
/// change only volatile variables and what the machine notes of every message, so a power failure may take them.
pub fn needs_sync(record: &[u8]) -> bool {
    record.get(28..32) != Some(&[0; 4])
}

/// Whether a log changes more of the state than what the machine notes of every message, and more than volatile
/// variables.
fn changes_state(constants: &Constants, delta: &Delta, copy: &StateCopy) -> bool {
    touch(&constants.marks);
    if constants.marks && delta.get(u64::from(MUST_SYNC)).is_none() {
        return false;
    }
    let changes = |page: &Page| {
        let notes = if page.number == 0 { BOOKKEEPING } else { 0 };
        let start = page.number as usize * PAGE_WORDS as usize;
        let mut written = page.written & !notes;
        while written != 0 {
            let word = written.trailing_zeros() as usize;
            let Some(before) = copy.words().get(start + word) else {
                return true;
            };
            touch(before);
            if *before != page.words[word] {
                return true;
            }
            written &= written - 1;
        }
        false
    };
    delta.pages().any(changes)
}

/// Appends the record of a log, which is about to be applied to the copy, without its CRC.
pub(crate) fn write_record(
    constants: &Constants,
    delta: &Delta,
    copy: &StateCopy,
    out: &mut Vec<u8>,
) {
    let poison = delta.poison as u8;
    make_room(out, RECORD_HEADER + CRC_BYTES, poison);
    let start = out.len();
    let (stamp, epoch) = (delta.stamp(), delta.epoch());
    out.extend(RECORD_MAGIC);
    out.extend([0; 4]);
    out.extend(epoch.to_le_bytes());
    out.extend(stamp.ordinal.to_le_bytes());
    out.extend(stamp.crc.to_le_bytes());
    out.extend(u32::from(changes_state(constants, delta, copy)).to_le_bytes());
    out.extend(constants.program.schema().to_le_bytes());
    for page in delta.pages() {
        make_room(out, PAGE_BYTES, poison);
        out.extend(u64::from(page.number).to_le_bytes());
        out.extend(page.written.to_le_bytes());
        if page.is_full() {
            append_many(&page.words, out);
        } else {
            page.each_word(|_, word| out.extend(word.to_le_bytes()));
        }
    }
    let length = (out.len() - start + CRC_BYTES) as u32;
    out[start + 4..start + 8].copy_from_slice(&length.to_le_bytes());
}

/// The version record with the log of a lane.
pub(crate) fn write_version_record(lane: &Lane, old_schema: u64, types: &[u8]) -> Vec<u8> {
    let (delta, must_sync) = (&lane.work.delta, 1 << 32);
    let header = [
        0,
        delta.epoch(),
        0,
        must_sync,
        old_schema,
        u64::MAX,
        8 + types.len() as u64,
        lane.constants.program.schema(),
    ];
    let mut record = [bytemuck::cast_slice(&header), types].concat();
    for page in delta.pages() {
        record.extend(u64::from(page.number).to_le_bytes());
        record.extend(page.written.to_le_bytes());
        page.each_word(|_, word| record.extend(word.to_le_bytes()));
    }
    let length = (record.len() + CRC_BYTES) as u32;
    record[..8].copy_from_slice([RECORD_MAGIC, length.to_le_bytes()].as_flattened());
    record.extend(crc32fast::hash(&record).to_le_bytes());
    record
}

/// The new schema and types in a version record.
#[inline]
pub fn version_of(record: &[u8]) -> Option<(u64, &[u8])> {
    let (length, rest) = record
        .get(RECORD_HEADER..)?
        .strip_prefix(&[0xff; 8])?
        .split_first_chunk()?;
    let (schema, types) = rest
        .get(..usize::try_from(u64::from_le_bytes(*length)).ok()?)?
        .split_first_chunk()?;
    Some((u64::from_le_bytes(*schema), types))
}

/// The offset of the first page.
#[inline]
pub fn pages_start(record: &[u8]) -> usize {
    RECORD_HEADER + version_of(record).map_or(0, |(_, types)| 24 + types.len())
}

/// Whether the CRC at the end of a record, snapshot or frame matches.
pub(crate) fn is_intact(bytes: &[u8]) -> bool {
    let parts = bytes.split_last_chunk::<CRC_BYTES>();
    parts.is_some_and(|(content, crc)| crate::base::crc::crc32(content) == u32::from_le_bytes(*crc))
}
