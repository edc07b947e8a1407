//! Reads and writes a state entry by entry, for tools. One copy is not hardened, so they do their work twice.

use super::RecoveryError;
use super::convert::{Base, Source, Target};
use super::redo::replay_copy;
use super::schema::Schema;
use super::snapshot::find_bytes;
use super::stream::{Head, Image, Tail};
use crate::base::error::Stop;
use crate::base::trap::Trap;
use crate::gate::record::version_of;
use crate::lane::Lane;
use crate::memory::reclaim::Heap;
use crate::memory::state::{StateCopy, TIME, TIMERS_SET};
use crate::program::abi::ROOT;
use crate::program::host_value::Value;
use crate::program::types::{Kind, Type, TypeId, TypeTable};
use crate::values::host;
use crate::values::list::{self, ListType};
use crate::values::map::{self, MapType};
use std::collections::BTreeMap;

/// A variable. One that is a record is split into its fields, such as `data.accounts`.
#[derive(Clone, Debug)]
pub struct Part {
    pub name: String,
    pub ty: TypeId,
    address: u64,
}

/// The value of a part, or one entry if it is a collection.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Item {
    Whole(Value),
    /// Of a list or set.
    Element(Value),
    Entry(Value, Value),
}

impl Schema {
    pub fn parts(&self) -> Vec<Part> {
        let (mut parts, mut todo) = (Vec::new(), self.fields_of("", self.state, ROOT.into()));
        todo.reverse();
        while let Some(part) = todo.pop() {
            match matches!(self.types.get(part.ty), Some(Type::Record { fields, .. }) if !fields.is_empty())
            {
                true => todo.extend(
                    self.fields_of(&format!("{}.", part.name), part.ty, part.address)
                        .into_iter()
                        .rev(),
                ),
                false => parts.push(part),
            }
        }
        parts
    }

    /// The variables, none of them split.
    pub fn whole_parts(&self) -> Vec<Part> {
        self.fields_of("", self.state, ROOT.into())
    }

    fn fields_of(&self, prefix: &str, record: TypeId, base: u64) -> Vec<Part> {
        let fields = self
            .types
            .fields(record)
            .iter()
            .zip(self.types.walk(record));
        fields
            .map(|(field, slot)| Part {
                name: format!("{prefix}{}", field.name),
                ty: field.ty,
                address: base + u64::from(slot.offset),
            })
            .collect()
    }

    pub(crate) fn with_migrations(mut self, migrations: &BTreeMap<u32, String>) -> Schema {
        self.lineage
            .iter_mut()
            .for_each(|it| it.add_migrations(migrations));
        self
    }
}

/// A state without its program.
pub struct Contents {
    pub schema: Schema,
    types: Vec<u8>,
    copy: StateCopy,
}

impl Contents {
    pub fn new(image: Image) -> Result<Contents, RecoveryError> {
        let schema = Schema::from_bytes(&image.tail.types).ok_or(RecoveryError::Damaged)?;
        Ok(Contents {
            schema,
            types: image.tail.types,
            copy: StateCopy::from_words(image.words),
        })
    }

    /// Applies the next record, or skips one that the state already has.
    pub fn replay(&mut self, record: &[u8]) -> Result<(), RecoveryError> {
        match replay_copy(
            record,
            self.schema.identity(),
            &mut self.copy,
            u32::MAX.into(),
        ) {
            Err(RecoveryError::Gap { state, record }) if record < state => return Ok(()),
            replayed => replayed?,
        }
        if let Some((_, types)) = version_of(record) {
            (self.schema, self.types) = (
                Schema::from_bytes(types).ok_or(RecoveryError::Damaged)?,
                types.to_vec(),
            );
        }
        Ok(())
    }

    pub fn epoch(&self) -> u64 {
        self.copy.epoch()
    }

    /// That of the last input.
    pub fn time(&self) -> u64 {
        Heap(self.copy.words()).word(TIME)
    }

    /// How often a timer has been set.
    pub fn timers_set(&self) -> u64 {
        Heap(self.copy.words()).word(TIMERS_SET)
    }

    pub fn used_bytes(&self) -> u64 {
        8 * Heap(self.copy.words()).usage().used
    }

    pub fn bytes_variable(&self, name: &str) -> Option<&[u8]> {
        find_bytes(bytemuck::cast_slice(self.copy.words()), &self.types, name)
    }

    pub fn into_image(self) -> Image {
        let head = Head::new(self.schema.identity(), self.copy.words().len());
        Image {
            head,
            tail: Tail {
                checksum: head.checksum(self.copy.words(), &self.types),
                types: self.types,
            },
            words: self.copy.words,
        }
    }

    /// The items of a part, in the order of a loop. An empty collection is one whole value.
    pub fn items<'c>(
        &'c self,
        part: &'c Part,
    ) -> impl Iterator<Item = Result<Item, RecoveryError>> {
        let (mut source, mut cursor) = (Source::new(&self.schema.types, &self.copy), Some(0));
        std::iter::from_fn(move || {
            let read =
                read_item(&mut source, part, cursor.take()?).map_err(|_| RecoveryError::Damaged);
            Some(read.map(|(item, next)| {
                cursor = next;
                item
            }))
        })
    }
}

/// Also returns the next cursor, which is the index in a list, or the entry of a map. The first is 0.
fn read_item(source: &mut Source, part: &Part, cursor: u64) -> Result<(Item, Option<u64>), Stop> {
    let types = source.types;
    let collection = if types.kind(part.ty) == Some(Kind::Container) {
        source.word(part.address)?
    } else {
        0
    };
    source.memory().charge(1)?;
    match types.get(part.ty) {
        Some(Type::List { element })
            if let count @ 1.. = list::len(source.memory(), collection)? =>
        {
            let address = list::element(
                source.memory(),
                ListType::new(types, *element),
                collection,
                cursor,
            )?;
            Ok((
                Item::Element(source.value((*element, address))?),
                Some(cursor + 1).filter(|it| *it < count),
            ))
        }
        Some(ty) if ty.entries().is_some() && map::len(source.memory(), collection)? > 0 => {
            let (ty, entry) = (
                MapType::of(types, part.ty)?,
                if cursor == 0 {
                    map::first_entry(source.memory(), collection)?
                } else {
                    cursor
                },
            );
            let key = source.value((ty.key, ty.key_of(entry)))?;
            let item = match ty.value {
                Some(value) => Item::Entry(key, source.value((value, ty.value_of(entry)))?),
                None => Item::Element(key),
            };
            Ok((
                item,
                Some(map::next_entry(source.memory(), entry)?).filter(|it| *it != 0),
            ))
        }
        _ => Ok((Item::Whole(source.value((part.ty, part.address))?), None)),
    }
}

/// Writes an item through the open log of a lane. Returns false if its key is already there.
pub(crate) fn write_item(
    lane: &mut Lane,
    copy: &mut StateCopy,
    types: &TypeTable,
    part: &Part,
    item: &Item,
) -> Result<bool, Stop> {
    let (mut target, &Part { ty, address, .. }) = (
        Target {
            types,
            lane,
            base: Base::Growing(copy),
        },
        part,
    );
    target.begin_element(address)?;
    match (item, types.get(ty).ok_or(Trap::Code)?) {
        (Item::Whole(value), _) => target
            .clear((ty, address))
            .and_then(|()| target.write(value, (ty, address)))?,
        (Item::Element(value), Type::List { element }) => {
            let slot = list::grow(target.memory(), ListType::new(types, *element), address)?;
            target.write(value, (*element, slot))?;
        }
        (Item::Element(key) | Item::Entry(key, _), _) => {
            let (entries, memory) = (MapType::of(types, ty)?, target.memory());
            let before = map::len(memory, memory.read(address)?)?;
            let place = host::write_entry(memory, types, (ty, entries.key), address, key)?;
            if map::len(memory, memory.read(address)?)? == before {
                return Ok(false);
            } else if let (Item::Entry(_, value), Some(ty)) = (item, entries.value) {
                target.write(value, (ty, place))?;
            }
        }
    }
    Ok(true)
}

/// Applies the log of a lane if it is open, and opens a new one.
pub(crate) fn renew_log(
    lane: &mut Lane,
    copy: &mut StateCopy,
    types: &TypeTable,
    is_open: bool,
) -> Result<(), Stop> {
    let mut target = Target {
        types,
        lane,
        base: Base::Growing(copy),
    };
    if is_open {
        return target.apply_log();
    }
    target.open_log();
    Ok(())
}
