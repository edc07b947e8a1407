//! Builds a state again without gaps. Merging free blocks cannot help if values that stay lie between them.

use super::convert::{Base, Source, Target, Unfit};
use super::schema::{Schema, types_of};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::lane::Lane;
use crate::memory::state::{CARRIED, StateCopy, TOP};
use crate::program::abi::ROOT;
use crate::program::conversion::Change;

/// A copy with the same values, in the next epoch.
pub(crate) fn defragmented(lane: &mut Lane, old: &StateCopy) -> Result<StateCopy, Stop> {
    let (types, record) = (
        lane.constants.program.types.clone(),
        lane.constants.program.state_record,
    );
    let mut new = StateCopy::new(types.width(record), [0; 2], 0);
    for word in CARRIED {
        new.words[word] = old.words()[word];
    }
    let schema = Schema::from_bytes(&types_of(lane)).ok_or(Trap::Constant)?;
    new.words[TOP as usize] += u64::from(schema.spare_words());
    let mut target = Target {
        types: &types,
        lane,
        base: Base::Growing(&mut new),
    };
    target.open_log();
    let root = (record, ROOT.into());
    match target.convert(&mut Source::new(&types, old), &Change::Same, root, root) {
        Ok(()) => target.apply_log()?,
        Err(Unfit::Stop(stop)) => return Err(stop),
        Err(Unfit::Value(_)) => return Err(Trap::State.into()),
    }
    new.set_epoch(old.epoch().wrapping_add(1));
    if old.has_checksums() {
        new.add_checksums();
    }
    Ok(new)
}
