//! The instructions that save copies: moving values, and undoing writes to the arena.

use super::{Step, type_of};
use crate::base::error::Stop;
use crate::memory::{Role, at};
use crate::program::instructions::Word;
use crate::seam::touch;
use crate::values::map::{self, MapType};
use crate::values::{self, moves};

// Some of these are not inlined: their local variables would keep the threaded dispatcher from jumping to the next instruction.
impl<R: Role> Step<'_, '_, R> {
    pub(crate) fn seal(self, word: Word) -> Result<(), Stop> {
        self.copy(word)
    }

    #[inline(never)]
    pub(crate) fn detach(mut self, word: Word) -> Result<(), Stop> {
        let (types, place) = (self.types(), self.get(word.b()));
        let value = moves::detach(self.context.memory, types, type_of(word), place)?;
        self.set(word.a(), value)
    }

    pub(crate) fn adopt(self, word: Word) -> Result<(), Stop> {
        let (types, place, value) = (self.types(), self.get(word.a()), self.get(word.b()));
        moves::adopt(self.context.memory, types, type_of(word), place, value)
    }

    #[inline(never)]
    pub(crate) fn hold(mut self, word: Word) -> Result<(), Stop> {
        let (types, value) = (self.types(), self.get(word.b()));
        let place = moves::hold(self.context.memory, types, type_of(word), value)?;
        self.set(word.a(), place)
    }

    pub(crate) fn map_adopt(mut self, word: Word) -> Result<(), Stop> {
        let ty = MapType::of(self.types(), type_of(word))?;
        let (place, key, value) = (self.get(word.a()), self.get(word.b()), self.get(word.c()));
        let memory = &mut self.context.memory;
        let Some(content) = ty.value else {
            return map::find_or_insert(memory, ty, place, key).map(|_| ());
        };
        // The value may lie in an entry of this map.
        let value = moves::shallow_copy(memory, ty.types, content, value)?;
        let entry = self.entry_for(type_of(word), place, key)?;
        moves::adopt(
            self.context.memory,
            ty.types,
            content,
            ty.value_of(entry),
            value,
        )
    }

    pub(crate) fn map_entry(mut self, word: Word) -> Result<(), Stop> {
        let (map, key) = (self.get(word.b()), self.get(word.c()));
        let entry = self.find_entry(type_of(word), map, key)?;
        self.set(word.a(), entry)
    }

    pub(crate) fn track(self, _: Word) -> Result<(), Stop> {
        let work = &mut self.context.memory.work;
        touch(&work.attempts);
        if !work.attempts.is_empty() {
            work.local.track();
        }
        Ok(())
    }

    #[inline(never)]
    pub(crate) fn assign_kept(self, word: Word) -> Result<(), Stop> {
        let (types, ty) = (self.types(), type_of(word));
        let (place, value) = (self.get(word.a()), self.get(word.b()));
        let memory = &mut self.context.memory;
        let mut copy = values::own(memory, types, ty, value)?;
        if memory.work.appends_in_attempts {
            copy = values::kept::protect(memory, types, ty, copy)?;
        }
        if !types.is_in_place(ty) {
            return memory.write_kept(place, copy);
        }
        (0..u64::from(types.width(ty))).try_for_each(|offset| {
            let word = memory.read(at(copy, offset))?;
            memory.write_kept(at(place, offset), word)
        })
    }

    /// Frees what the handler has detached and not stored again.
    #[inline]
    pub(super) fn free_held(&mut self) -> Result<(), Stop> {
        if self.context.memory.work.local.held.len() == 0 {
            return Ok(());
        }
        let types = self.types();
        moves::free_held(self.context.memory, types, 0)
    }
}
