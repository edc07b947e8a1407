//! Snapshots of format 1, and their redo records. The words of the state are laid out as they are today.
//!
//! These files do not hold the types of the state. They name their program by a hash of its code, which today's compiler
//! does not reproduce. So the types are taken from the program that opens them, and [`LayoutCheck`] tests that the
//! words fit.

use super::reframe;
use crate::base::error::Stop;
use crate::codec::frame::CRC_BYTES;
use crate::codec::input::Input;
use crate::gate::record::RECORD_HEADER;
use crate::lane::options::Options;
use crate::lane::{Lane, LaneParts};
use crate::memory::state::{StateCopy, TOP};
use crate::memory::{Memory, Single, heap};
use crate::program::Program;
use crate::program::abi::ROOT;
use crate::storage::schema::Schema;
use crate::storage::snapshot::{SNAPSHOT_HEADER, SNAPSHOT_MAGIC, SNAPSHOT_VERSION};
use crate::storage::{RecoveryError, word_at};
use crate::values;
use crate::values::host::reading_fuel;

const VERSION: u32 = 1;
/// The header of a record ends with its number of pages, and has no schema.
const OLD_RECORD_HEADER: usize = 32;
const PAGES_AT: usize = 28;
/// Freeing a value takes less than this many times the fuel of reading it.
const FREEING_COST: u64 = 256;

/// Whether the bytes begin like a snapshot of format 1.
pub(crate) fn is_snapshot(bytes: &[u8]) -> bool {
    bytes.starts_with(&[SNAPSHOT_MAGIC, VERSION.to_le_bytes()].concat())
}

/// Converts a snapshot of format 1 that the program wrote.
pub(crate) fn snapshot(program: &Program, old: &[u8]) -> Result<Vec<u8>, RecoveryError> {
    let words = word_at(old, 16).ok_or(RecoveryError::Damaged)?;
    let length = old.len().checked_sub(SNAPSHOT_HEADER + CRC_BYTES);
    if length.map(|length| length as u64) != words.checked_mul(8) {
        return Err(RecoveryError::Damaged);
    }
    let mut header = [SNAPSHOT_MAGIC, SNAPSHOT_VERSION.to_le_bytes()].concat();
    header.extend(program.schema().to_le_bytes());
    header.extend(words.to_le_bytes());
    let types = Schema::of(program).to_bytes();
    reframe(old, SNAPSHOT_HEADER, &header, &types).ok_or(RecoveryError::Damaged)
}

/// Converts a record of the old format; `None` if it is not one, or is damaged. A host may have appended today's
/// records to an old log. Those have the schema where an old record has the number of its first page.
pub(crate) fn record(old: &[u8], schema: u64) -> Option<Vec<u8>> {
    if word_at(old, OLD_RECORD_HEADER) == Some(schema) || !has_its_pages(old) {
        return None;
    }
    let length = u32::try_from(old.len() + RECORD_HEADER - OLD_RECORD_HEADER).ok()?;
    let mut header = old.get(..PAGES_AT)?.to_vec();
    header[4..8].copy_from_slice(&length.to_le_bytes());
    // Every old record had to be synced.
    header.extend(1u32.to_le_bytes());
    header.extend(schema.to_le_bytes());
    reframe(old, OLD_RECORD_HEADER, &header, &[])
}

/// Whether exactly as many pages follow the header as it says.
fn has_its_pages(record: &[u8]) -> bool {
    let pages = word_at(record, PAGES_AT - 4).map_or(0, |word| word >> 32);
    let end = (0..pages).try_fold(OLD_RECORD_HEADER, |at, _| {
        let written = word_at(record, at + 8)?;
        Some(at + 16 + 8 * written.count_ones() as usize)
    });
    end.is_some_and(|end| end + CRC_BYTES == record.len())
}

/// Tests whether words are a state of a program: freeing all its variables must leave the whole heap free.
/// The state of another program fails this test, unless its variables have the same sizes in the same places.
pub(crate) struct LayoutCheck {
    /// Its log takes the writes and is never applied.
    lane: Box<Lane>,
}

impl LayoutCheck {
    pub(crate) fn new(program: &Program, options: &Options) -> Result<LayoutCheck, Stop> {
        let options = &options.clone().sealed();
        let lane = Box::new(Lane::new(&LaneParts { program, options }, 0)?.0);
        Ok(LayoutCheck { lane })
    }

    pub(crate) fn passes(mut self, copy: &StateCopy) -> bool {
        self.is_all_freed(copy) == Ok(true)
    }

    fn is_all_freed(&mut self, copy: &StateCopy) -> Result<bool, Stop> {
        let lane = &mut *self.lane;
        lane.enter(&Input::new(0, 0, &[]), copy);
        let (program, limits) = (&lane.constants.program, &lane.constants.limits);
        let (types, state) = (&program.types, program.state_record);
        lane.work
            .refuel(reading_fuel(types, copy).saturating_mul(FREEING_COST));
        let memory = Memory::<Single>::new(&mut lane.work, limits, copy, copy);
        values::release(memory, types, state, u64::from(ROOT))?;
        let heap_start = u64::from(ROOT) + u64::from(types.width(state));
        Ok(memory.read(TOP)?.checked_sub(heap_start) == Some(heap::free_words(memory)?))
    }
}
