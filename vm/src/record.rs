//! Redo records and snapshots: how a process's memory lies in files.
//!
//! A **redo record** holds what one commit wrote. A **snapshot** holds a whole state copy.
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
//! | snapshot, offset | bytes | content |
//! | --- | --- | --- |
//! | 0 | 4 | `PSCS` |
//! | 4 | 4 | version of the format |
//! | 8 | 8 | schema of the state ([`crate::program::Program::schema`]) |
//! | 16 | 8 | number of words |
//! | 24 | … | the words of the state ([`crate::state`]) |
//! | … | … | the types of the state ([`crate::upgrade::Schema`]), in the postcard encoding |
//! | last 4 | 4 | CRC-32 (IEEE) over all bytes before |
//!
//! All integers are little-endian. Bytes come from the first lane or copy, the CRC from the second
//! one's bytes, so a record or snapshot that one of them spoilt does not pass.

mod merge;

pub use merge::Merge;

use crate::delta::{Delta, PAGE_WORDS, Page};
use crate::fill::{append_many, make_room};
use crate::lane::Constants;
use crate::probe::{rest, touch};
use crate::program::Program;
use crate::state::{BOOKKEEPING, HASH_KEY, MUST_SYNC, ROOT, StateCopy};
use crate::upgrade::Schema;

/// What every redo record begins with.
pub const RECORD_MAGIC: [u8; 4] = *b"PSCR";
pub(crate) const RECORD_HEADER: usize = 40;
/// What every snapshot begins with.
pub const SNAPSHOT_MAGIC: [u8; 4] = *b"PSCS";
pub(crate) const SNAPSHOT_HEADER: usize = 24;
const CRC_BYTES: usize = 4;
/// A page takes no more: its number, which words were written, the words; then the record's CRC.
const PAGE_BYTES: usize = 16 + 8 * PAGE_WORDS as usize + CRC_BYTES;
/// The version of the snapshot format.
pub const SNAPSHOT_VERSION: u32 = 2;

/// Why a snapshot or record was refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RecoveryError {
    /// It is cut, or its CRC does not match.
    Damaged,
    /// It is of another version of the format.
    Version,
    /// The record is of a program with another state than the snapshot, or a snapshot of format 1 is of another program.
    Program,
    /// The record does not follow on what was restored so far: records are missing, or come twice.
    Gap {
        /// The epoch of the state so far.
        state: u64,
        /// The epoch that the record follows on.
        record: u64,
    },
    /// It does not fit into the limits.
    TooLarge,
    /// Snapshot and records end before the last commit whose outputs were released: the process
    /// would forget what it promised.
    Forgetful {
        /// The epoch that was reached.
        reached: u64,
        /// The epoch of the last commit whose outputs were released.
        released: u64,
    },
}

impl std::fmt::Display for RecoveryError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            RecoveryError::Damaged => f.write_str("the snapshot or record is damaged"),
            RecoveryError::Version => f.write_str("the snapshot has another version of the format"),
            RecoveryError::Program => {
                f.write_str("the snapshot or record is of a program with another state")
            }
            RecoveryError::Gap { state, record } => write!(
                f,
                "the record follows on epoch {record}, but the state is at epoch {state}"
            ),
            RecoveryError::TooLarge => f.write_str("the state exceeds the limit `state_words`"),
            RecoveryError::Forgetful { reached, released } => write!(
                f,
                "snapshot and records reach epoch {reached}, but outputs of epoch {released} were \
                 released: the process would forget what it promised"
            ),
        }
    }
}

impl std::error::Error for RecoveryError {}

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

/// Whether the CRC at the end of a record, snapshot or frame matches.
pub(crate) fn is_intact(bytes: &[u8]) -> bool {
    let parts = bytes.split_last_chunk::<CRC_BYTES>();
    parts.is_some_and(|(content, crc)| crate::crc::crc32(content) == u32::from_le_bytes(*crc))
}

/// The record's content, if its CRC matches.
fn checked(bytes: &[u8], magic: [u8; 4], header: usize) -> Result<&[u8], RecoveryError> {
    let damaged = RecoveryError::Damaged;
    let (content, crc) = bytes.split_last_chunk::<CRC_BYTES>().ok_or(damaged)?;
    let whole = content.len() >= header && content[..4] == magic;
    if !whole || crc32fast::hash(content) != u32::from_le_bytes(*crc) {
        return Err(damaged);
    }
    Ok(content)
}

pub(crate) fn word_at(bytes: &[u8], at: usize) -> Option<u64> {
    Some(u64::from_le_bytes(bytes.get(at..at + 8)?.try_into().ok()?))
}

/// The content of a record, if it is intact and is the next one for a state with this schema and epoch.
fn following(bytes: &[u8], schema: u64, state: u64) -> Result<&[u8], RecoveryError> {
    let content = checked(bytes, RECORD_MAGIC, RECORD_HEADER)?;
    let record = word_at(content, 8).ok_or(RecoveryError::Damaged)?;
    if record != state {
        return Err(RecoveryError::Gap { state, record });
    }
    if word_at(content, 32) != Some(schema) {
        return Err(RecoveryError::Program);
    }
    Ok(content)
}

/// Applies a record to a copy: everything or nothing.
pub(crate) fn replay(
    bytes: &[u8],
    schema: u64,
    copy: &mut StateCopy,
    limit_words: u64,
) -> Result<(), RecoveryError> {
    let content = following(bytes, schema, copy.epoch())?;
    let end = each_word(content, |_, _| {})?;
    if end > limit_words || !copy.reserve(end as usize) {
        return Err(RecoveryError::TooLarge);
    }
    let words = copy.words_mut();
    each_word(content, |address, word| {
        #[cfg_attr(
            not(pasc_probe),
            expect(unused_mut, reason = "a fault can change them")
        )]
        let (mut place, mut word) = (address as usize, word);
        rest!("replay", |v: &mut crate::probe::Visitor| {
            v.local("replay.address", &mut place);
            v.local("replay.word", &mut word);
        });
        if let Some(place) = words.get_mut(place) {
            *place = word;
        }
    })?;
    copy.advance_epoch();
    Ok(())
}

/// Visits every address and word of a record. Returns the address after the highest one.
fn each_word(content: &[u8], mut visit: impl FnMut(u64, u64)) -> Result<u64, RecoveryError> {
    each_run(content, |start, bytes| {
        for (address, word) in (start..).zip(bytes.as_chunks().0) {
            visit(address, u64::from_le_bytes(*word));
        }
    })
}

/// Like [`each_word`], but visits consecutive words of a page together, as bytes.
fn each_run(content: &[u8], mut visit: impl FnMut(u64, &[u8])) -> Result<u64, RecoveryError> {
    let damaged = RecoveryError::Damaged;
    let mut at = RECORD_HEADER;
    let mut end = 0;
    while at < content.len() {
        let number = word_at(content, at).ok_or(damaged)?;
        let mut written = word_at(content, at + 8).ok_or(damaged)?;
        if number > u64::from(u32::MAX) / PAGE_WORDS {
            return Err(damaged);
        }
        at += 16;
        while written != 0 {
            let first = written.trailing_zeros();
            let count = (written >> first).trailing_ones();
            let address = number * PAGE_WORDS + u64::from(first);
            let bytes = content.get(at..at + 8 * count as usize).ok_or(damaged)?;
            visit(address, bytes);
            end = end.max(address + u64::from(count));
            at += bytes.len();
            written &= u64::MAX.unbounded_shl(first + count);
        }
    }
    Ok(end)
}

/// Appends the snapshot of a copy without its CRC.
pub(crate) fn write_snapshot(program: &Program, copy: &StateCopy, out: &mut Vec<u8>) {
    let (words, schema) = (copy.words(), Schema::of(program).to_bytes());
    out.reserve(SNAPSHOT_HEADER + 8 * words.len() + schema.len() + CRC_BYTES);
    out.extend(SNAPSHOT_MAGIC);
    out.extend(SNAPSHOT_VERSION.to_le_bytes());
    out.extend(program.schema().to_le_bytes());
    out.extend((words.len() as u64).to_le_bytes());
    for word in words {
        #[cfg_attr(not(pasc_probe), expect(unused_mut, reason = "a fault can change it"))]
        let mut word = *word;
        rest!("snapshot", |v: &mut crate::probe::Visitor| {
            v.local("snapshot.word", &mut word);
        });
        out.extend(word.to_le_bytes());
    }
    out.extend(schema);
}

/// A snapshot of these words, for who takes states apart and puts them together again.
pub fn snapshot_of(program: &Program, words: &[u64]) -> Vec<u8> {
    let mut out = Vec::new();
    let words = words.to_vec();
    write_snapshot(program, &StateCopy { words }, &mut out);
    out.extend(crc32fast::hash(&out).to_le_bytes());
    out
}

/// The parts of a snapshot whose CRC matches: its words, and the types of the state.
pub(crate) fn split_snapshot(bytes: &[u8]) -> Result<(&[u8], &[u8]), RecoveryError> {
    let damaged = RecoveryError::Damaged;
    let content = checked(bytes, SNAPSHOT_MAGIC, SNAPSHOT_HEADER)?;
    if word_at(content, 0).ok_or(damaged)? >> 32 != u64::from(SNAPSHOT_VERSION) {
        return Err(RecoveryError::Version);
    }
    let count = usize::try_from(word_at(content, 16).ok_or(damaged)?).map_err(|_| damaged)?;
    let length = count.checked_mul(8).ok_or(damaged)?;
    let data = &content[SNAPSHOT_HEADER..];
    data.split_at_checked(length).ok_or(damaged)
}

/// The identity of the types in a snapshot. Does not check its CRC.
pub(crate) fn schema(snapshot: &[u8]) -> Option<u64> {
    word_at(snapshot, 8)
}

/// The hash key of the state in a snapshot whose CRC matches.
pub(crate) fn hash_key(snapshot: &[u8]) -> Option<[u64; 2]> {
    let at = SNAPSHOT_HEADER + 8 * HASH_KEY as usize;
    Some([word_at(snapshot, at)?, word_at(snapshot, at + 8)?])
}

/// The copy in the words of a snapshot whose variables take `width` words.
pub(crate) fn read_snapshot(
    words: &[u8],
    width: u32,
    limit_words: u64,
) -> Result<StateCopy, RecoveryError> {
    let count = words.len() as u64 / 8;
    if count < u64::from(ROOT + width) {
        return Err(RecoveryError::Damaged);
    }
    if count > limit_words.next_multiple_of(PAGE_WORDS) {
        return Err(RecoveryError::TooLarge);
    }
    let words = words.as_chunks::<8>().0.iter().map(|bytes| {
        #[cfg_attr(not(pasc_probe), expect(unused_mut, reason = "a fault can change it"))]
        let mut word = u64::from_le_bytes(*bytes);
        rest!("restore", |v: &mut crate::probe::Visitor| {
            v.local("restore.word", &mut word);
        });
        word
    });
    Ok(StateCopy::from_words(words.collect()))
}
