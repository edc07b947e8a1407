//! The entries of maps and sets, and the list that links them in the order in which loops visit them.

use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::memory::{Memory, Role, at};
use crate::program::abi::ENTRY_KEY;
use crate::program::types::{Entries, Kind, TypeId, TypeTable};
use crate::seam::touch;
use crate::values;
use crate::values::halves::{high, low, pair, set_high, set_low, space, whole};
use std::cmp::Ordering;
use std::ops::Deref;

/// What an operation needs to know of a map's type.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MapType<'t> {
    pub(crate) types: &'t TypeTable,
    entries: &'t Entries,
}

impl Deref for MapType<'_> {
    type Target = Entries;

    #[inline]
    fn deref(&self) -> &Entries {
        touch(self.entries);
        self.entries
    }
}

impl<'t> MapType<'t> {
    /// The parts of a map or set type.
    #[inline]
    pub(crate) fn of(types: &'t TypeTable, ty: TypeId) -> Result<MapType<'t>, Stop> {
        let entries = types.layout(ty).and_then(|layout| layout.entries.as_ref());
        let entries = entries.ok_or(Trap::Code)?;
        Ok(MapType { types, entries })
    }

    /// The address of an entry's key.
    #[inline]
    pub(crate) fn key_of(self, entry: u64) -> u64 {
        at(entry, u64::from(ENTRY_KEY))
    }

    /// The key of an entry, in a register's representation.
    #[inline]
    pub(crate) fn key_at(self, memory: &Memory<impl Role>, entry: u64) -> Result<u64, Stop> {
        if self.key_kind == Kind::InPlace {
            Ok(self.key_of(entry))
        } else {
            memory.read(self.key_of(entry))
        }
    }

    /// The order of two keys.
    #[inline(always)]
    pub(crate) fn compare_keys(
        self,
        memory: &mut Memory<impl Role>,
        left: u64,
        right: u64,
    ) -> Result<Ordering, Stop> {
        values::compare_by_kind(memory, self.types, (self.key, self.key_kind), left, right)
    }

    /// The address of an entry's value.
    #[inline]
    pub(crate) fn value_of(self, entry: u64) -> u64 {
        at(self.key_of(entry), u64::from(self.key_words))
    }

    pub(crate) fn entry_words(self) -> u64 {
        self.value_of(0) + u64::from(self.value_words)
    }
}

/// The number of entries.
pub(crate) fn len(memory: &Memory<impl Role>, map: u64) -> Result<u64, Stop> {
    if map == 0 {
        Ok(0)
    } else {
        Ok(low(memory.read(map)?))
    }
}

/// The first entry, 0 if there is none.
pub(crate) fn first_entry(memory: &Memory<impl Role>, map: u64) -> Result<u64, Stop> {
    if map == 0 {
        Ok(0)
    } else {
        Ok(whole(low(memory.read(at(map, 1))?), space(map)))
    }
}

/// The entry after this one, 0 after the last.
pub(crate) fn next_entry(memory: &Memory<impl Role>, entry: u64) -> Result<u64, Stop> {
    Ok(whole(high(memory.read(at(entry, 1))?), space(entry)))
}

/// The entry before this one, 0 before the first.
pub(crate) fn previous_entry(memory: &Memory<impl Role>, entry: u64) -> Result<u64, Stop> {
    Ok(whole(low(memory.read(at(entry, 1))?), space(entry)))
}

/// The entry that comes so many steps after this one.
pub(super) fn nth_by_walking(
    memory: &mut Memory<impl Role>,
    mut entry: u64,
    steps: u64,
) -> Result<u64, Stop> {
    memory.charge(steps)?;
    for _ in 0..steps {
        entry = next_entry(memory, entry)?;
    }
    Ok(entry)
}

/// Makes two entries neighbours. In place of an entry, 0 stands for an end of the map.
#[inline]
fn join(memory: &mut Memory<impl Role>, map: u64, previous: u64, next: u64) -> Result<(), Stop> {
    match previous {
        0 => set_low(memory, at(map, 1), next)?,
        _ => set_high(memory, at(previous, 1), low(next))?,
    }
    match next {
        0 => set_high(memory, at(map, 1), low(previous)),
        _ => set_low(memory, at(next, 1), previous),
    }
}

/// Links a new entry after another, or first if that is 0.
pub(super) fn link_after(
    memory: &mut Memory<impl Role>,
    map: u64,
    previous: u64,
    entry: u64,
) -> Result<(), Stop> {
    let next = match previous {
        0 => first_entry(memory, map)?,
        _ => next_entry(memory, previous)?,
    };
    join(memory, map, previous, entry)?;
    join(memory, map, entry, next)
}

/// Links a new entry after all others.
#[inline(always)]
pub(super) fn link_last(memory: &mut Memory<impl Role>, map: u64, entry: u64) -> Result<(), Stop> {
    let ends = memory.read_written(at(map, 1))?;
    let last = high(ends);
    memory.write(at(entry, 1), pair(last, 0))?;
    if last == 0 {
        return memory.write(at(map, 1), pair(entry, low(entry)));
    }
    set_high(memory, at(last | space(map), 1), low(entry))?;
    memory.write(at(map, 1), pair(ends, low(entry)))
}

/// Takes an entry out of the list.
pub(super) fn unlink(memory: &mut Memory<impl Role>, map: u64, entry: u64) -> Result<(), Stop> {
    let links = memory.read(at(entry, 1))?;
    join(
        memory,
        map,
        whole(low(links), space(map)),
        whole(high(links), space(map)),
    )
}
