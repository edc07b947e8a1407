//! Copies values from the state of one version of a program into the memory of a lane that runs another.

use super::upgrade::WAYS_BACK;
use crate::base::error::{ErrorCode, Stop};
use crate::base::limits::Limits;
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::gate::words_needed;
use crate::lane::Lane;
use crate::memory::delta::Delta;
use crate::memory::local::LocalMemory;
use crate::memory::state::StateCopy;
use crate::memory::work::Work;
use crate::memory::{LANE, Memory, Single, at, heap};
use crate::program::abi::header;
use crate::program::conversion::{Change, Origin};
use crate::program::host_value::Value;
use crate::program::types::{Kind, Type, TypeId, TypeTable};
use crate::values::host::{self, reading_fuel};
use crate::values::list::{self, ListType};
use crate::values::map::{self, Index, MapType};
use crate::values::{bytes, release, value_at};

/// A log that may be applied at any time is applied once it has this many pages.
const MAX_PAGES: usize = 256;

/// The type and the address of a value.
pub(super) type Place = (TypeId, u64);

/// Why a conversion has ended.
pub(crate) enum Unfit {
    Stop(Stop),
    /// The new type cannot hold a value. Once the variable's name is before it, this is a sentence.
    Value(Box<str>),
}

impl<T: Into<Stop>> From<T> for Unfit {
    fn from(stop: T) -> Unfit {
        Unfit::Stop(stop.into())
    }
}

/// The place of a part of a record, tuple, option or enum.
pub(super) fn field(types: &TypeTable, (ty, base): Place, index: usize) -> Result<Place, Stop> {
    let slot = types.walk(ty).get(index).ok_or(Trap::Code)?;
    Ok((slot.ty, at(base, slot.offset.into())))
}

/// A state that is only read.
pub(super) struct Source<'s> {
    pub(super) types: &'s TypeTable,
    copy: &'s StateCopy,
    pub(super) work: Work,
    limits: Limits,
}

impl<'s> Source<'s> {
    pub(super) fn new(types: &'s TypeTable, copy: &'s StateCopy) -> Source<'s> {
        let work = Work::new(
            LocalMemory::new(vec![0], 0),
            Delta::new(0),
            reading_fuel(types, copy),
        );
        Source {
            types,
            copy,
            work,
            limits: Limits::default(),
        }
    }

    #[inline]
    pub(super) fn memory(&mut self) -> &mut Memory<'_, Single> {
        Memory::new(&mut self.work, &self.limits, self.copy, self.copy)
    }

    pub(super) fn value(&mut self, (ty, address): Place) -> Result<Value, Stop> {
        let (types, memory) = (self.types, self.memory());
        host::read(memory, types, ty, value_at(memory, types, ty, address)?)
    }

    #[inline]
    pub(super) fn word(&mut self, address: u64) -> Result<u64, Stop> {
        self.memory().read_copies(address)
    }

    #[inline]
    pub(super) fn words(&self, address: u64, count: u64) -> Result<&'s [u64], Stop> {
        let words = self
            .copy
            .words()
            .get(address as usize..)
            .and_then(|it| it.get(..count as usize));
        words.ok_or(Trap::Address.into())
    }
}

/// The state under the log of a lane.
pub(super) enum Base<'b> {
    /// Everything stays in the log.
    Fixed(&'b StateCopy),
    /// The log is applied whenever it has grown, so it needs little memory.
    Growing(&'b mut StateCopy),
}

/// Where values are written.
pub(super) struct Target<'t> {
    pub(super) types: &'t TypeTable,
    pub(super) lane: &'t mut Lane,
    pub(super) base: Base<'t>,
}

impl Target<'_> {
    #[inline]
    pub(super) fn memory(&mut self) -> &mut Memory<'_, Single> {
        let copy = match &self.base {
            Base::Fixed(copy) => *copy,
            Base::Growing(copy) => copy,
        };
        self.lane.memory(copy, copy)
    }

    pub(super) fn open_log(&mut self) {
        if let Base::Growing(copy) = &self.base {
            self.lane.enter(&Input::new(0, 0, &[]), copy);
            self.lane.work.refuel(u64::MAX);
        }
    }

    pub(super) fn apply_log(&mut self) -> Result<(), Stop> {
        if let Base::Growing(copy) = &mut self.base {
            if !copy.reserve(words_needed(self.lane, copy)?) {
                return Err(Stop::error(ErrorCode::OutOfMemory));
            }
            let stamp = self.lane.stamp();
            self.lane.work.delta.apply(stamp, copy)?;
            self.open_log();
        }
        Ok(())
    }

    /// Applying the log empties the arena, so that waits while a key is being built there.
    #[inline]
    pub(super) fn begin_element(&mut self, place: u64) -> Result<(), Stop> {
        if self.lane.work.delta.used >= MAX_PAGES && place & LANE == 0 {
            self.apply_log()?;
        }
        self.memory().charge(1)
    }

    /// Frees a value of the state, and sets its words to 0.
    pub(super) fn clear(&mut self, (ty, address): Place) -> Result<(), Stop> {
        let (types, memory) = (self.types, self.memory());
        release(memory, types, ty, address)?;
        memory.write_zeros(address, types.width(ty).into())
    }

    /// Fills a place whose words are 0.
    pub(super) fn write(&mut self, value: &Value, (ty, address): Place) -> Result<(), Stop> {
        let types = self.types;
        host::write(self.memory(), types, ty, address, value)
    }

    /// Fills a place whose words are 0 with a value of another state.
    pub(super) fn convert(
        &mut self,
        old: &mut Source,
        change: &Change,
        from: Place,
        to: Place,
    ) -> Result<(), Unfit> {
        let types = self.types;
        match (change, types.kind(to.0).ok_or(Trap::Code)?) {
            (Change::Wrap(inner), _) => {
                self.memory().write(to.1, 1)?;
                self.convert(old, inner, from, field(types, to, 1)?)
            }
            (Change::Unwrap(_), _) if old.word(from.1)? == 0 => {
                Err(lacks("`none`", &types.name(to.0)))
            }
            (Change::Unwrap(inner), _) => self.convert(old, inner, field(old.types, from, 1)?, to),
            (Change::First, _) => self.convert(old, &Change::Same, field(old.types, from, 0)?, to),
            (_, Kind::Int | Kind::Bool | Kind::Float) => {
                Ok(self.memory().write(to.1, old.word(from.1)?)?)
            }
            (_, Kind::Bytes | Kind::Text | Kind::Address) => Ok(self.string(old, from.1, to.1)?),
            (_, Kind::Container | Kind::InPlace) => self.compound(old, change, from, to),
        }
    }

    fn compound(
        &mut self,
        old: &mut Source,
        change: &Change,
        from: Place,
        to: Place,
    ) -> Result<(), Unfit> {
        let (types, inner) = (
            self.types,
            if let Change::Each(inner) = change {
                inner
            } else {
                &Change::Same
            },
        );
        match types.get(to.0).ok_or(Trap::Code)? {
            Type::Record { .. } | Type::Tuple { .. } => self.fields(old, change, from, to),
            Type::Enum { .. } => self.variant(old, change, from, to),
            _ if old.word(from.1)? == 0 => Ok(()),
            Type::Option { .. } => {
                self.memory().write(to.1, 1)?;
                self.convert(old, inner, field(old.types, from, 1)?, field(types, to, 1)?)
            }
            Type::List { element } => self.list(old, inner, from, (*element, to.1)),
            _ => self.map(old, change, from, to),
        }
    }

    fn string(&mut self, old: &mut Source, from: u64, to: u64) -> Result<(), Stop> {
        let string = old.word(from)?;
        let length = bytes::len(old.memory(), string)?;
        let (words, memory) = (old.words(at(string, 1), length.div_ceil(8))?, self.memory());
        memory.charge(words.len() as u64)?;
        if length == 0 {
            return Ok(());
        } else if to & LANE != 0 {
            let copy = bytes::new(memory, &bytemuck::cast_slice(words)[..length as usize])?;
            return bytes::assign(memory, to, copy);
        }
        let (block, size) = heap::alloc(memory, to, 1 + words.len() as u64)?;
        memory.write(to, block)?;
        memory.write(block, header(length, size - 1))?;
        memory.write_words(at(block, 1), words)
    }

    fn fields(
        &mut self,
        old: &mut Source,
        change: &Change,
        from: Place,
        to: Place,
    ) -> Result<(), Unfit> {
        let (origins, unused) = match change {
            Change::Fields { from, unused, .. } => (from.as_slice(), unused.as_slice()),
            _ => Default::default(),
        };
        for (index, default) in unused {
            if old.value(field(old.types, from, *index)?)? != *default {
                let (name, record) = (
                    &old.types.fields(from.0)[*index].name,
                    old.types.name(from.0),
                );
                return Err(Unfit::Value(format!("has data in the field `{name}` of `{record}`, which going back would discard; {WAYS_BACK}").into()));
            }
        }
        for (index, slot) in self.types.walk(to.0).iter().enumerate() {
            let place = (slot.ty, at(to.1, slot.offset.into()));
            match origins.get(index) {
                Some(Origin::Default(value)) => self.write(value, place)?,
                Some(Origin::Old(index, change)) => {
                    self.convert(old, change, field(old.types, from, *index)?, place)?
                }
                None => self.convert(old, change, field(old.types, from, index)?, place)?,
            }
        }
        Ok(())
    }

    fn variant(
        &mut self,
        old: &mut Source,
        change: &Change,
        from: Place,
        to: Place,
    ) -> Result<(), Unfit> {
        let (types, before) = (self.types, old.word(from.1)? as usize);
        let name = &old
            .types
            .variants(from.0)
            .get(before)
            .ok_or(Trap::State)?
            .name;
        let (after, changes) = match change {
            Change::Variants(variants) => match variants.get(before) {
                Some(Some((after, changes))) => (*after as usize, changes.as_slice()),
                _ => return Err(lacks(&format!("the variant `{name}`"), &types.name(to.0))),
            },
            _ => (before, &[][..]),
        };
        self.memory().write(to.1, after as u64)?;
        for (index, (source, slot)) in old
            .types
            .variant_slots(from.0, before)
            .iter()
            .zip(types.variant_slots(to.0, after))
            .enumerate()
        {
            let change = changes.get(index).map_or(&Change::Same, |it| it);
            self.convert(
                old,
                change,
                field(old.types, from, *source)?,
                field(types, to, *slot)?,
            )?;
        }
        Ok(())
    }

    /// `to` has the type of the elements.
    fn list(
        &mut self,
        old: &mut Source,
        change: &Change,
        from: Place,
        to: Place,
    ) -> Result<(), Unfit> {
        let Some(Type::List { element }) = old.types.get(from.0) else {
            return Err(Trap::Code.into());
        };
        let (before, after, source) = (
            ListType::new(old.types, *element),
            ListType::new(self.types, to.0),
            old.word(from.1)?,
        );
        for index in 0..list::len(old.memory(), source)? {
            self.begin_element(to.1)?;
            old.memory().charge(1)?;
            let (item, slot) = (
                list::element(old.memory(), before, source, index)?,
                list::grow(self.memory(), after, to.1)?,
            );
            self.convert(old, change, (*element, item), (to.0, slot))?;
        }
        Ok(())
    }

    fn map(
        &mut self,
        old: &mut Source,
        change: &Change,
        from: Place,
        to: Place,
    ) -> Result<(), Unfit> {
        let (keys, values) = match change {
            Change::Entries(keys, values) => (&**keys, &**values),
            same => (same, same),
        };
        let (before, after, source) = (
            MapType::of(old.types, from.0)?,
            MapType::of(self.types, to.0)?,
            old.word(from.1)?,
        );
        let (count, mut original) = (
            map::len(old.memory(), source)?,
            map::first_entry(old.memory(), source)?,
        );
        old.memory().charge(count)?;
        self.memory().charge(count)?;
        // Unchanged keys are distinct, and those of an ordered map come in order.
        let mut index = match *keys == Change::Same && (before.sorted || !after.sorted) && count > 0
        {
            true => Some(Index::new(self.memory(), after, to.1, count)?),
            false => None,
        };
        for _ in 0..count {
            self.begin_element(to.1)?;
            let key = (before.key, before.key_of(original));
            let entry = match &mut index {
                Some(index) => {
                    let entry = map::new_entry(self.memory(), after, to.1)?;
                    self.convert(old, keys, key, (after.key, after.key_of(entry)))?;
                    index.add(self.memory(), after, entry).map(|()| entry)?
                }
                None => self.insert(old, keys, key, after, to.1)?,
            };
            if let Some((from, to)) = before.value.zip(after.value) {
                self.convert(
                    old,
                    values,
                    (from, before.value_of(original)),
                    (to, after.value_of(entry)),
                )?;
            }
            original = map::next_entry(old.memory(), original)?;
        }
        while let Some(index) = &mut index
            && index.write_segment(self.memory())?
        {
            self.begin_element(to.1)?;
        }
        Ok(())
    }

    fn insert(
        &mut self,
        old: &mut Source,
        change: &Change,
        key: Place,
        ty: MapType,
        place: u64,
    ) -> Result<u64, Unfit> {
        let own = self
            .memory()
            .alloc_arena(u64::from(ty.types.width(ty.key)).max(1))?;
        self.convert(old, change, key, (ty.key, own))?;
        let key = value_at(self.memory(), ty.types, ty.key, own)?;
        match map::find_or_insert(self.memory(), ty, place, key)? {
            (entry, true) => Ok(entry),
            _ => Err(Unfit::Value("has keys that would become equal; remove them with the present version, or restore a backup from before they were stored".into())),
        }
    }
}

fn lacks(value: &str, ty: &str) -> Unfit {
    Unfit::Value(format!("holds {value}, which `{ty}` does not have in this version; change those values first, or restore a backup from before they were stored").into())
}
