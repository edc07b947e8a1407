//! Replays redo records. `gate/record.rs` has their layout.

use super::{RecoveryError, checked, word_at};
use crate::base::barrier::black_box;
use crate::gate::Gate;
use crate::gate::record::{RECORD_HEADER, RECORD_MAGIC};
use crate::memory::state::{PAGE_WORDS, StateCopy};
use crate::seam::rest;

/// Applies a record to each copy. After an error the copies may differ, and the gate is of no more use.
pub(crate) fn replay(
    gate: &mut impl Gate,
    record: &[u8],
    schema: u64,
) -> Result<(), RecoveryError> {
    gate.on_each_lane(|lane, copy, _| {
        let limit_words = lane.constants.limits.state_words;
        replay_copy(black_box(record), black_box(schema), copy, limit_words)
    })
}

/// The content of a record, if it is intact and is the next one for a state with this schema and epoch.
pub(super) fn following(bytes: &[u8], schema: u64, state: u64) -> Result<&[u8], RecoveryError> {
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
fn replay_copy(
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
        rest!("replay", |v: &mut crate::seam::Visitor| {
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
pub(super) fn each_run(
    content: &[u8],
    mut visit: impl FnMut(u64, &[u8]),
) -> Result<u64, RecoveryError> {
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
