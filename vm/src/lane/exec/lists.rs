//! Lists.

use super::{Step, type_of};
use crate::base::error::{ErrorCode, Stop};
use crate::memory::{Role, at};
use crate::program::instructions::Word;
use crate::values::list::{self, ListType};

impl<R: Role> Step<'_, '_, R> {
    pub(crate) fn list_len(mut self, word: Word) -> Result<(), Stop> {
        let length = list::len(self.context.memory, self.get(word.b()))?;
        self.set(word.a(), length)
    }

    pub(crate) fn list_at(mut self, word: Word) -> Result<(), Stop> {
        let ty = ListType::of(self.types(), type_of(word))?;
        let (list, index) = (self.get(word.b()), self.get(word.c()));
        let address = list::element(self.context.memory, ty, list, index)?;
        self.set(word.a(), address)
    }

    pub(crate) fn list_load(mut self, word: Word) -> Result<(), Stop> {
        let list = self.get(word.b());
        let value = self.element_word(word, list)?;
        self.set(word.a(), value)
    }

    pub(crate) fn list_load_in(mut self, word: Word) -> Result<(), Stop> {
        let list = self.context.memory.read(self.get(word.b()))?;
        let value = self.element_word(word, list)?;
        self.set(word.a(), value)
    }

    fn element_word(&self, word: Word, list: u64) -> Result<u64, Stop> {
        let memory = &self.context.memory;
        let element = list::element_by_stride(memory, word.e().into(), list, self.get(word.c()))?;
        memory.read(at(element, u64::from(word.d().0)))
    }

    pub(crate) fn list_store_in(self, word: Word) -> Result<(), Stop> {
        let (place, index) = (self.get(word.a()), self.get(word.b()));
        let src = self.get(word.c());
        let memory = &mut self.context.memory;
        let list = memory.read(place)?;
        let element = list::element_by_stride(memory, word.e().into(), list, index)?;
        memory.write(at(element, u64::from(word.d().0)), src)
    }

    pub(crate) fn list_push(self, word: Word) -> Result<(), Stop> {
        let ty = ListType::of(self.types(), type_of(word))?;
        let (place, value) = (self.get(word.a()), self.get(word.b()));
        list::push(self.context.memory, ty, place, value)
    }

    pub(crate) fn list_borrow(self, word: Word) -> Result<(), Stop> {
        let ty = ListType::of(self.types(), type_of(word))?;
        let (place, value) = (self.get(word.a()), self.get(word.b()));
        list::borrow(self.context.memory, ty, place, value)
    }

    #[inline(never)]
    pub(crate) fn list_extend(self, word: Word) -> Result<(), Stop> {
        let ty = ListType::of(self.types(), type_of(word))?;
        let (place, list) = (self.get(word.a()), self.get(word.b()));
        list::extend(self.context.memory, ty, place, list)
    }

    pub(crate) fn list_insert(self, word: Word) -> Result<(), Stop> {
        let ty = ListType::of(self.types(), type_of(word))?;
        let (place, index) = (self.get(word.a()), self.get(word.b()));
        let value = self.get(word.c());
        list::insert(self.context.memory, ty, place, index, value)
    }

    pub(crate) fn list_remove(self, word: Word) -> Result<(), Stop> {
        let ty = ListType::of(self.types(), type_of(word))?;
        let (place, index) = (self.get(word.a()), self.get(word.b()));
        list::remove(self.context.memory, ty, place, index)
    }

    pub(crate) fn list_truncate(self, word: Word) -> Result<(), Stop> {
        let ty = ListType::of(self.types(), type_of(word))?;
        let length = self.int(word.b());
        if length < 0 {
            return Err(Stop::error(ErrorCode::IndexOutOfRange));
        }
        let place = self.get(word.a());
        list::truncate(self.context.memory, ty, place, length.cast_unsigned())
    }

    pub(crate) fn list_concat(mut self, word: Word) -> Result<(), Stop> {
        let ty = ListType::of(self.types(), type_of(word))?;
        let (left, right) = (self.get(word.b()), self.get(word.c()));
        let joined = list::concat(self.context.memory, ty, left, right)?;
        self.set(word.a(), joined)
    }

    pub(crate) fn list_join(mut self, word: Word) -> Result<(), Stop> {
        let ty = ListType::of(self.types(), type_of(word))?;
        let (list, separator) = (self.get(word.b()), self.get(word.c()));
        let joined = list::join(self.context.memory, ty, list, separator)?;
        self.set(word.a(), joined)
    }
}
