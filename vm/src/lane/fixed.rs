//! Builds the parameters and the prebuilt constants in a lane's fixed area.

use crate::base::error::Stop;
use crate::base::limits::Limits;
use crate::base::trap::Trap;
use crate::codec::wire;
use crate::memory::state::StateCopy;
use crate::memory::work::Work;
use crate::memory::{Memory, Single};
use crate::program::{FIXED_START, Program};
use crate::values::host;

// The host's limits are for handlers, so they do not apply to constants. These only stop a forged program file: the
// compiler stays far below them.
const CONSTANT_WORDS: u64 = 1 << 25;
const CONSTANT_INSTRUCTIONS: u64 = 1 << 32;

/// Decodes `params`, builds the constants, and makes both read-only. Maps are hashed with the key of `state`.
pub(super) fn fill(
    mut work: Work,
    program: &Program,
    params: &[u8],
    limits: &Limits,
    state: &StateCopy,
) -> Result<Work, Stop> {
    let types = &program.types;
    let settable = program.settable_record().ok_or(Trap::Constant)?;
    let memory = Memory::<Single>::new(&mut work, limits, state, state);
    let record = wire::decode_body(memory, types, settable, params)?;
    let mut words = read_words(memory, record, types.width(settable))?;
    work.local.freeze();

    let limits = Limits {
        temporary_words: CONSTANT_WORDS,
        ..*limits
    };
    let mut work = Work::new(work.local, work.delta, CONSTANT_INSTRUCTIONS);
    let memory = Memory::<Single>::new(&mut work, &limits, state, state);
    for (field, default) in program.prebuilt() {
        let width = types.width(field.ty);
        let place = memory.alloc_arena(u64::from(width).max(1))?;
        host::write(memory, types, field.ty, place, &default.value)?;
        words.extend(read_words(memory, place, width)?);
    }
    work.local.words_mut()[FIXED_START as usize..][..words.len()].copy_from_slice(&words);
    work.local.freeze();
    Ok(work)
}

fn read_words(memory: &Memory<Single>, start: u64, count: u32) -> Result<Vec<u64>, Stop> {
    (0..u64::from(count))
        .map(|word| memory.read(start + word))
        .collect()
}
