//! Maps.

use super::{Step, type_of};
use crate::base::error::{ErrorCode, Stop};
use crate::memory::Role;
use crate::program::isa::Word;
use crate::program::types::TypeId;
use crate::values;
use crate::values::map::{self, MapType};

impl<R: Role> Step<'_, '_, R> {
    /// The address of the value under the key, 0 if there is none.
    #[inline(always)]
    fn value_address(&mut self, word: Word) -> Result<u64, Stop> {
        let ty = MapType::of(self.types(), type_of(word))?;
        let (map, key) = (self.get(word.b()), self.get(word.c()));
        let entry = map::find(&mut self.context.memory, ty, map, key)?;
        Ok(if entry == 0 { 0 } else { ty.value_of(entry) })
    }

    #[inline(never)]
    pub(crate) fn map_find(mut self, word: Word) -> Result<(), Stop> {
        let address = self.value_address(word)?;
        self.set(word.a(), address)
    }

    #[inline(never)]
    pub(crate) fn map_at(mut self, word: Word) -> Result<(), Stop> {
        match self.value_address(word)? {
            0 => Err(Stop::Error(ErrorCode::MissingKey)),
            address => self.set(word.a(), address),
        }
    }

    pub(crate) fn map_put(self, word: Word) -> Result<(), Stop> {
        let ty = MapType::of(self.types(), type_of(word))?;
        let (place, key) = (self.get(word.a()), self.get(word.b()));
        let (entry, _) = map::find_or_insert(&mut self.context.memory, ty, place, key)?;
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
        let removed = map::remove(&mut self.context.memory, ty, place, key)?;
        self.set_bool(word.a(), removed)
    }

    pub(crate) fn map_len(mut self, word: Word) -> Result<(), Stop> {
        let entries = map::len(&self.context.memory, self.get(word.b()))?;
        self.set(word.a(), entries)
    }

    pub(crate) fn map_first(mut self, word: Word) -> Result<(), Stop> {
        let entry = map::first_entry(&self.context.memory, self.get(word.b()))?;
        self.set(word.a(), entry)
    }

    pub(crate) fn map_next(mut self, word: Word) -> Result<(), Stop> {
        let entry = map::next_entry(&self.context.memory, self.get(word.b()))?;
        self.set(word.a(), entry)
    }

    pub(crate) fn map_previous(mut self, word: Word) -> Result<(), Stop> {
        let entry = map::previous_entry(&self.context.memory, self.get(word.b()))?;
        self.set(word.a(), entry)
    }

    #[inline(never)]
    pub(crate) fn map_rank(mut self, word: Word) -> Result<(), Stop> {
        let ty = MapType::of(self.types(), TypeId(word.wide()))?;
        let (map, key) = (self.get(word.b()), self.get(word.c()));
        let rank = map::rank(&mut self.context.memory, ty, map, key, word.d().0 != 0)?;
        self.set(word.a(), rank)
    }

    #[inline(never)]
    pub(crate) fn map_nth(mut self, word: Word) -> Result<(), Stop> {
        let (map, rank) = (self.get(word.b()), self.get(word.c()));
        let entry = map::nth(&mut self.context.memory, map, rank)?;
        self.set(word.a(), entry)
    }

    #[inline(never)]
    pub(crate) fn map_sample(mut self, word: Word) -> Result<(), Stop> {
        let ty = MapType::of(self.types(), type_of(word))?;
        let (map, seed) = (self.get(word.b()), self.get(word.c()));
        let entry = map::sample(&mut self.context.memory, ty, map, seed)?;
        self.set(word.a(), entry)
    }
}
