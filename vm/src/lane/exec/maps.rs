//! Maps.

use super::{Step, type_of};
use crate::base::error::{ErrorCode, Stop};
use crate::memory::{Memory, Role};
use crate::program::instructions::Word;
use crate::program::types::{TypeId, TypeTable};
use crate::values;
use crate::values::map::{self, MapType};

impl<R: Role> Step<'_, '_, R> {
    /// The entry with the key, 0 if there is none.
    #[inline(always)]
    pub(super) fn find_entry(&mut self, ty: TypeId, map: u64, key: u64) -> Result<u64, Stop> {
        let (types, memory) = (self.types(), &mut self.context.memory);
        match memory.work.local.recent.get(ty.0 as usize, map, key) {
            Some(entry) => Ok(entry),
            None => find_and_remember(memory, types, ty, map, key),
        }
    }

    /// The entry with the key in the map in a place, which gets one if it has none.
    #[inline(always)]
    pub(super) fn entry_for(&mut self, ty: TypeId, place: u64, key: u64) -> Result<u64, Stop> {
        let (types, memory) = (self.types(), &mut self.context.memory);
        let map = memory.read(place)?;
        if let Some(entry) = memory.work.local.recent.get(ty.0 as usize, map, key) {
            return Ok(entry);
        }
        let parts = MapType::of(types, ty)?;
        let (entry, _) = map::find_or_insert(memory, parts, place, key)?;
        remember(memory, parts, ty, (map, key), entry)
    }

    /// The address of the value under the key, 0 if there is none.
    #[inline(always)]
    fn value_address(&mut self, word: Word) -> Result<u64, Stop> {
        let (map, key) = (self.get(word.b()), self.get(word.c()));
        match self.find_entry(type_of(word), map, key)? {
            0 => Ok(0),
            entry => Ok(MapType::of(self.types(), type_of(word))?.value_of(entry)),
        }
    }

    pub(crate) fn map_find(mut self, word: Word) -> Result<(), Stop> {
        let address = self.value_address(word)?;
        self.set(word.a(), address)
    }

    pub(crate) fn map_at(mut self, word: Word) -> Result<(), Stop> {
        match self.value_address(word)? {
            0 => Err(ErrorCode::MissingKey.into()),
            address => self.set(word.a(), address),
        }
    }

    #[inline(never)]
    pub(crate) fn map_put(mut self, word: Word) -> Result<(), Stop> {
        let (place, key) = (self.get(word.a()), self.get(word.b()));
        let entry = self.entry_for(type_of(word), place, key)?;
        let ty = MapType::of(self.types(), type_of(word))?;
        let value = self.get(word.c());
        let memory = &mut self.context.memory;
        match ty.value {
            Some(content) => values::assign(memory, ty.types, content, ty.value_of(entry), value),
            None => Ok(()),
        }
    }

    pub(crate) fn map_remove(mut self, word: Word) -> Result<(), Stop> {
        let ty = MapType::of(self.types(), type_of(word))?;
        let (place, key) = (self.get(word.b()), self.get(word.c()));
        let removed = map::remove(self.context.memory, ty, place, key)?;
        self.set_bool(word.a(), removed)
    }

    pub(crate) fn map_len(mut self, word: Word) -> Result<(), Stop> {
        let entries = map::len(self.context.memory, self.get(word.b()))?;
        self.set(word.a(), entries)
    }

    pub(crate) fn map_first(mut self, word: Word) -> Result<(), Stop> {
        let entry = map::first_entry(self.context.memory, self.get(word.b()))?;
        self.set(word.a(), entry)
    }

    pub(crate) fn map_next(mut self, word: Word) -> Result<(), Stop> {
        let entry = map::next_entry(self.context.memory, self.get(word.b()))?;
        self.set(word.a(), entry)
    }

    pub(crate) fn map_previous(mut self, word: Word) -> Result<(), Stop> {
        let entry = map::previous_entry(self.context.memory, self.get(word.b()))?;
        self.set(word.a(), entry)
    }

    #[inline(never)]
    pub(crate) fn map_rank(mut self, word: Word) -> Result<(), Stop> {
        let ty = MapType::of(self.types(), TypeId(word.wide()))?;
        let (map, key) = (self.get(word.b()), self.get(word.c()));
        let rank = map::rank(self.context.memory, ty, map, key, word.d().0 != 0)?;
        self.set(word.a(), rank)
    }

    #[inline(never)]
    pub(crate) fn map_nth(mut self, word: Word) -> Result<(), Stop> {
        let (map, rank) = (self.get(word.b()), self.get(word.c()));
        let entry = map::nth(self.context.memory, map, rank)?;
        self.set(word.a(), entry)
    }

    #[inline(never)]
    pub(crate) fn map_sample(mut self, word: Word) -> Result<(), Stop> {
        let ty = MapType::of(self.types(), type_of(word))?;
        let (map, seed) = (self.get(word.b()), self.get(word.c()));
        let entry = map::sample(self.context.memory, ty, map, seed)?;
        self.set(word.a(), entry)
    }
}

#[inline(never)]
fn find_and_remember(
    memory: &mut Memory<impl Role>,
    types: &TypeTable,
    ty: TypeId,
    map: u64,
    key: u64,
) -> Result<u64, Stop> {
    let parts = MapType::of(types, ty)?;
    match map::find(memory, parts, map, key)? {
        0 => Ok(0),
        entry => remember(memory, parts, ty, (map, key), entry),
    }
}

/// Remembers the entry, if the word of its key keeps its meaning. Gives the entry.
#[inline(always)]
fn remember(
    memory: &mut Memory<impl Role>,
    parts: MapType,
    ty: TypeId,
    (map, key): (u64, u64),
    entry: u64,
) -> Result<u64, Stop> {
    if map::keeps_meaning(memory, parts, key)? {
        memory.work.local.recent.set(ty.0 as usize, map, key, entry);
    }
    Ok(entry)
}
