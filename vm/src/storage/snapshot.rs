//! Snapshots: a whole copy of the state, with its types.
//!
//! | snapshot, offset | bytes | content |
//! | --- | --- | --- |
//! | 0 | 4 | `PSCS` |
//! | 4 | 4 | version of the format |
//! | 8 | 8 | schema of the state ([`crate::program::Program::schema`]) |
//! | 16 | 8 | number of words |
//! | 24 | … | the words of the state ([`crate::memory::state`]) |
//! | … | … | the types of the state and its lineage ([`Schema`]) |
//! | last 4 | 4 | CRC-32 (IEEE) over all bytes before |
//!
//! Integers are little-endian. The bytes come from the first copy and the CRC from the second, so a snapshot that one
//! copy spoilt is refused.

use super::schema::{Schema, types_of};
use super::stream::Image;
use super::{RecoveryError, checked, word_at};
use crate::base::barrier::black_box;
use crate::base::cores::on_each;
use crate::base::crc::crc32;
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::codec::frame::CRC_BYTES;
use crate::gate::Gate;
use crate::gate::agree::both;
use crate::lane::Lane;
use crate::memory::state::{HASH_KEY, PAGE_WORDS, StateCopy};
use crate::program::Program;
use crate::program::abi::ROOT;
use crate::program::types::{Field, Type};
use crate::seam::rest;

/// What every snapshot begins with.
pub const SNAPSHOT_MAGIC: [u8; 4] = *b"PSCS";
pub(crate) const SNAPSHOT_HEADER: usize = 24;
/// The version of the snapshot format.
pub const SNAPSHOT_VERSION: u32 = 3;
/// The version before, which is read unchanged: its lists begin in their first slot, and it has fewer types.
pub(super) const PREVIOUS_VERSION: u32 = 2;

/// Takes a snapshot, after comparing the copies and the lanes' programs.
pub(crate) fn take(gate: &impl Gate) -> Result<Vec<u8>, Stop> {
    gate.compare_copies()?;
    let bytes_of = |lane: &Lane, copy: &StateCopy| {
        let mut bytes = Vec::new();
        write_snapshot(
            &lane.constants.program,
            types_of(lane),
            black_box(copy),
            &mut bytes,
        );
        bytes
    };
    let (mut snapshot, replica) = match gate.parts() {
        ([lane], [copy]) => (bytes_of(lane, copy), None),
        ([a, b], [copy_a, copy_b]) => {
            on_each(|| bytes_of(a, copy_a), || Some(crc32(&bytes_of(b, copy_b))))
        }
        _ => return Err(Trap::State.into()),
    };
    let crc = replica.unwrap_or_else(|| crc32(&snapshot));
    snapshot.extend(crc.to_le_bytes());
    Ok(snapshot)
}

/// Reads each copy of the state from a snapshot, which may be of another version of the program.
pub(crate) fn restore(gate: &mut impl Gate, snapshot: &[u8]) -> Result<(), RecoveryError> {
    let restore = |lane: &mut Lane, copy: &mut StateCopy| {
        let (words, schema) = split_snapshot(black_box(snapshot))?;
        lane.constants.saved_types = schema.to_vec();
        let schema = Schema::from_bytes(schema).ok_or(RecoveryError::Damaged)?;
        *copy = read_snapshot(words, schema.width(), lane.constants.limits.state_words)?;
        Ok(())
    };
    match gate.parts_mut() {
        ([lane], [copy]) => restore(lane, copy),
        ([a, b], [copy_a, copy_b]) => {
            let (a, b) = both(snapshot.len(), || restore(a, copy_a), || restore(b, copy_b));
            a.and(b)
        }
        _ => Err(RecoveryError::Damaged),
    }
}

/// Appends the snapshot of a copy without its CRC.
fn write_snapshot(program: &Program, schema: Vec<u8>, copy: &StateCopy, out: &mut Vec<u8>) {
    let words = copy.words();
    out.reserve(SNAPSHOT_HEADER + 8 * words.len() + schema.len() + CRC_BYTES);
    out.extend(SNAPSHOT_MAGIC);
    out.extend(SNAPSHOT_VERSION.to_le_bytes());
    out.extend(program.schema().to_le_bytes());
    out.extend((words.len() as u64).to_le_bytes());
    for word in words {
        #[cfg_attr(not(pasc_probe), expect(unused_mut, reason = "a fault can change it"))]
        let mut word = *word;
        rest!("snapshot", |v: &mut crate::seam::Visitor| {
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
    write_snapshot(
        program,
        Schema::of(program).to_bytes(),
        &StateCopy::of(words),
        &mut out,
    );
    out.extend(crc32fast::hash(&out).to_le_bytes());
    out
}

/// The parts of a snapshot whose CRC matches: its words, and the types of the state.
pub(crate) fn split_snapshot(bytes: &[u8]) -> Result<(&[u8], &[u8]), RecoveryError> {
    let damaged = RecoveryError::Damaged;
    let content = checked(bytes, SNAPSHOT_MAGIC, SNAPSHOT_HEADER)?;
    let version = (word_at(content, 0).ok_or(damaged)? >> 32) as u32;
    if !(PREVIOUS_VERSION..=SNAPSHOT_VERSION).contains(&version) {
        return Err(RecoveryError::Version);
    }
    let count = usize::try_from(word_at(content, 16).ok_or(damaged)?).map_err(|_| damaged)?;
    let length = count.checked_mul(8).ok_or(damaged)?;
    let data = &content[SNAPSHOT_HEADER..];
    data.split_at_checked(length).ok_or(damaged)
}

/// The value of a variable of the type `bytes`, if the state in a snapshot has one with this name. Does not check the CRC.
pub fn bytes_variable<'s>(snapshot: &'s [u8], name: &str) -> Option<&'s [u8]> {
    let count = usize::try_from(word_at(snapshot, 16)?).ok()?;
    let data = snapshot.get(SNAPSHOT_HEADER..snapshot.len().checked_sub(CRC_BYTES)?)?;
    let (words, types) = data.split_at_checked(count.checked_mul(8)?)?;
    find_bytes(words, types, name)
}

pub(crate) fn find_bytes<'w>(words: &'w [u8], types: &[u8], name: &str) -> Option<&'w [u8]> {
    let Schema { types, state, .. } = Schema::from_bytes(types)?;
    let is_wanted = |field: &Field| field.name == name && types.get(field.ty) == Some(&Type::Bytes);
    let index = types.fields(state).iter().position(is_wanted)?;
    let block = word_at(
        words,
        8 * (ROOT + types.field_offset(state, index)) as usize,
    )?;
    // The empty value refers to word 0, which reads as the header of an empty block.
    let block = words.get(usize::try_from(block).ok()?.checked_mul(8)?..)?;
    block.get(8..8 + word_at(block, 0)? as u32 as usize)
}

/// The hash key of the state in a snapshot whose CRC matches.
pub(crate) fn hash_key(snapshot: &[u8]) -> Option<[u64; 2]> {
    let at = SNAPSHOT_HEADER + 8 * HASH_KEY as usize;
    Some([word_at(snapshot, at)?, word_at(snapshot, at + 8)?])
}

/// Makes an image the first copy of the state, and clones it for the second. The last one must have the image's checksum.
pub(crate) fn restore_image(
    gate: &mut impl Gate,
    Image { head, words, tail }: Image,
) -> Result<(), RecoveryError> {
    let schema = Schema::from_bytes(&tail.types).ok_or(RecoveryError::Damaged)?;
    let (lanes, copies) = gate.parts_mut();
    check_length(
        words.len() as u64,
        schema.width(),
        lanes[0].constants.limits.state_words,
    )?;
    lanes
        .iter_mut()
        .for_each(|lane| lane.constants.saved_types = tail.types.clone());
    copies[0] = StateCopy::from_words(words);
    if let [first, second] = copies {
        *second = first.clone();
    }
    let last = copies
        .last()
        .and_then(|copy| copy.words().get(..head.words));
    let is_intact = last.is_some_and(|words| head.checksum(words, &tail.types) == tail.checksum);
    is_intact.then_some(()).ok_or(RecoveryError::Damaged)
}

fn check_length(words: u64, width: u32, limit_words: u64) -> Result<(), RecoveryError> {
    if words < u64::from(ROOT + width) {
        return Err(RecoveryError::Damaged);
    }
    if words > limit_words.next_multiple_of(PAGE_WORDS) {
        return Err(RecoveryError::TooLarge);
    }
    Ok(())
}

/// The copy in the words of a snapshot whose variables take `width` words.
fn read_snapshot(words: &[u8], width: u32, limit_words: u64) -> Result<StateCopy, RecoveryError> {
    check_length(words.len() as u64 / 8, width, limit_words)?;
    let words = words.as_chunks::<8>().0.iter().map(|bytes| {
        #[cfg_attr(not(pasc_probe), expect(unused_mut, reason = "a fault can change it"))]
        let mut word = u64::from_le_bytes(*bytes);
        rest!("restore", |v: &mut crate::seam::Visitor| {
            v.local("restore.word", &mut word);
        });
        word
    });
    Ok(StateCopy::from_words(words.collect()))
}
