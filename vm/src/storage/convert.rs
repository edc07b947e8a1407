//! Copies a variable from the state of an old version of a program into that of a new one.
//!
//! Collections are converted element by element, and the log is applied whenever it has grown. So a conversion needs little
//! memory besides the two states.

use crate::base::error::{ErrorCode, Stop};
use crate::base::trap::Trap;
use crate::codec::input::Input;
use crate::gate::words_needed;
use crate::lane::Lane;
use crate::memory::delta::Delta;
use crate::memory::local::LocalMemory;
use crate::memory::state::StateCopy;
use crate::memory::work::Work;
use crate::memory::{Memory, Single, at};
use crate::program::conversion::{Change, Origin};
use crate::program::host_value::Value;
use crate::program::types::{Type, TypeId, TypeTable};
use crate::values::host::{self, reading_fuel};
use crate::values::list::{self, ListType};
use crate::values::map::{self, MapType};
use crate::values::{release, value_at};

/// The log is applied once it has this many pages.
const MOST_PAGES: usize = 512;

/// The type and the address of a value.
pub(super) type Place = (TypeId, u64);

/// The place of a field of a record or tuple.
pub(super) fn field(types: &TypeTable, (ty, base): Place, index: usize) -> Result<Place, Stop> {
    let slot = types.walk(ty).get(index).ok_or(Trap::Code)?;
    Ok((slot.ty, at(base, slot.offset.into())))
}

/// What reading the old state needs. Its log stays empty.
pub(super) fn reader(types: &TypeTable, old: &StateCopy) -> Work {
    let local = LocalMemory::new(vec![0], 0);
    Work::new(local, Delta::new(0), reading_fuel(types, old))
}

pub(super) fn read(
    memory: &mut Memory<Single>,
    types: &TypeTable,
    (ty, address): Place,
) -> Result<Value, Stop> {
    host::read(memory, types, ty, value_at(memory, types, ty, address)?)
}

pub(super) struct Converter<'c> {
    pub(super) old: &'c mut Memory<'c, Single>,
    pub(super) old_types: &'c TypeTable,
    pub(super) lane: &'c mut Lane,
    pub(super) copy: &'c mut StateCopy,
    pub(super) types: &'c TypeTable,
}

impl Converter<'_> {
    /// Replaces the initial value of a variable with the old one.
    pub(super) fn variable(&mut self, change: &Change, from: Place, to: Place) -> Result<(), Stop> {
        self.open_log();
        let (types, memory) = (self.types, self.memory());
        release(memory, types, to.0, to.1)?;
        (0..types.width(to.0)).try_for_each(|word| memory.write(at(to.1, word.into()), 0))?;
        self.value(change, from, to)?;
        self.apply_log()
    }

    fn memory(&mut self) -> &mut Memory<'_, Single> {
        let limits = &self.lane.constants.limits;
        Memory::new(&mut self.lane.work, limits, self.copy, self.copy)
    }

    fn open_log(&mut self) {
        self.lane.enter(&Input::new(0, 0, &[]), self.copy);
        self.lane.work.refuel(u64::MAX);
    }

    fn apply_log(&mut self) -> Result<(), Stop> {
        if !self.copy.reserve(words_needed(self.lane, self.copy)?) {
            return Err(Stop::error(ErrorCode::OutOfMemory));
        }
        let stamp = self.lane.stamp();
        self.lane.work.delta.apply(stamp, self.copy)
    }

    fn begin_element(&mut self) -> Result<(), Stop> {
        if self.lane.work.delta.used >= MOST_PAGES {
            self.apply_log()?;
            self.open_log();
        }
        self.old.charge(1)
    }

    /// Fills a place whose words are 0.
    fn value(&mut self, change: &Change, from: Place, to: Place) -> Result<(), Stop> {
        let inner = match change {
            Change::Each(inner) | Change::Values(inner) => inner,
            _ => &Change::Same,
        };
        match (self.old_types.get(from.0), self.types.get(to.0)) {
            (Some(Type::List { element: old }), Some(Type::List { element })) => {
                self.list(inner, (*old, from.1), (*element, to.1))
            }
            (_, Some(Type::Record { .. } | Type::Tuple { .. })) => self.fields(change, from, to),
            (_, Some(ty)) if ty.entries().is_some() => self.map(inner, from, to),
            _ => {
                let value = read(self.old, self.old_types, from)?;
                self.write(&change.apply(value).ok_or(Trap::State)?, to)
            }
        }
    }

    fn write(&mut self, value: &Value, (ty, address): Place) -> Result<(), Stop> {
        let types = self.types;
        host::write(self.memory(), types, ty, address, value)
    }

    fn fields(&mut self, change: &Change, from: Place, to: Place) -> Result<(), Stop> {
        for index in 0..self.types.walk(to.0).len() {
            let place = field(self.types, to, index)?;
            let origin = match change {
                Change::Fields { from, .. } => from.get(index),
                _ => None,
            };
            match origin {
                Some(Origin::Default(value)) => self.write(value, place)?,
                Some(Origin::Old(old, change)) => {
                    self.value(change, field(self.old_types, from, *old)?, place)?;
                }
                None => self.value(change, field(self.old_types, from, index)?, place)?,
            }
        }
        Ok(())
    }

    /// The places have the types of the elements.
    fn list(&mut self, change: &Change, from: Place, to: Place) -> Result<(), Stop> {
        let old_type = ListType::new(self.old_types, from.0);
        let new_type = ListType::new(self.types, to.0);
        let source = self.old.read(from.1)?;
        for index in 0..list::len(self.old, source)? {
            self.begin_element()?;
            let element = list::element(self.old, old_type, source, index)?;
            let slot = list::grow(self.memory(), new_type, to.1)?;
            self.value(change, (from.0, element), (to.0, slot))?;
        }
        Ok(())
    }

    fn map(&mut self, change: &Change, from: Place, to: Place) -> Result<(), Stop> {
        let old = MapType::of(self.old_types, from.0)?;
        let new = MapType::of(self.types, to.0)?;
        let mut entry = map::first_entry(self.old, self.old.read(from.1)?)?;
        while entry != 0 {
            self.begin_element()?;
            let key = read(self.old, old.types, (old.key, old.key_of(entry)))?;
            let memory = self.memory();
            let place = host::write_entry(memory, new.types, (to.0, new.key), to.1, &key)?;
            if let (Some(before), Some(after)) = (old.value, new.value) {
                self.value(change, (before, old.value_of(entry)), (after, place))?;
            }
            entry = map::next_entry(self.old, entry)?;
        }
        Ok(())
    }
}
