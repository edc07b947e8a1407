//! Replays redo records. `gate/record.rs` has their layout.

use super::{RecoveryError, checked, word_at};
use crate::base::barrier::black_box;
use crate::gate::Gate;
use crate::gate::record::{RECORD_HEADER, RECORD_MAGIC, pages_start, version_of};
use crate::memory::state::{EPOCH, PAGE_WORDS, StateCopy};
use crate::seam::rest;

const ZEROS: &[u8] = &[0; 8 * PAGE_WORDS as usize];

/// Applies a record to each copy. After an error the copies may differ, and the gate is of no more use.
pub(crate) fn replay(
    gate: &mut impl Gate,
    record: &[u8],
    schema: u64,
) -> Result<(), RecoveryError> {
    gate.on_each_lane(|lane, copy, _| {
        let limit_words = lane.constants.limits.state_words;
        replay_copy(black_box(record), black_box(schema), copy, limit_words)?;
        if let Some((_, types)) = version_of(record) {
            lane.constants.saved_types = types.to_vec();
        }
        Ok(())
    })
}

/// The content of a record, if it is intact and is the next one for a state with this schema and epoch.
pub fn following(bytes: &[u8], schema: u64, state: u64) -> Result<&[u8], RecoveryError> {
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

/// The epoch that a record leads to.
pub fn epoch_after(record: &[u8]) -> Option<u64> {
    let page = [0, 8].map(|offset| word_at(record, RECORD_HEADER + offset));
    let has_several_commits = page == [Some(0), Some(1 << EPOCH)];
    word_at(
        record,
        if has_several_commits {
            RECORD_HEADER + 16
        } else {
            8
        },
    )?
    .checked_add(1)
}

/// Applies a record to a copy: everything or nothing.
pub(super) fn replay_copy(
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
    copy.advance_epoch(1);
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

/// Visits the consecutive words that a record without its CRC writes to each page. Returns the address after the highest one.
pub fn each_run(content: &[u8], mut visit: impl FnMut(u64, &[u8])) -> Result<u64, RecoveryError> {
    let damaged = RecoveryError::Damaged;
    let mut at = pages_start(content);
    let mut end = 0;
    while at < content.len() {
        let first = word_at(content, at).ok_or(damaged)?;
        let mask = word_at(content, at + 8).ok_or(damaged)?;
        let (first, cleared) = (first & u64::from(u32::MAX), first >> 32);
        let pages = first..first + cleared.max(1);
        if pages.end > (1 << 32) / PAGE_WORDS {
            return Err(damaged);
        }
        at += 16;
        for number in pages {
            let mut written = mask;
            while written != 0 {
                let place = written.trailing_zeros();
                let count = (written >> place).trailing_ones();
                let address = number * PAGE_WORDS + u64::from(place);
                let mut bytes = &ZEROS[..8 * count as usize];
                if cleared == 0 {
                    bytes = content.get(at..at + bytes.len()).ok_or(damaged)?;
                    at += bytes.len();
                }
                visit(address, bytes);
                end = end.max(address + u64::from(count));
                written &= u64::MAX.unbounded_shl(place + count);
            }
        }
    }
    Ok(end)
}
