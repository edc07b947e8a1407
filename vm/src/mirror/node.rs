//! The mirror's copy of a value.

use super::list::List;
use super::map::Map;
use super::{Place, Step, Walk};
use crate::base::error::Stop;
use crate::memory::at;
use crate::program::host_value::Value;
use crate::program::types::{Type, TypeId, TypeTable};
use crate::values::{self, bytes, host};

pub(super) enum Node {
    /// A value whose type has no collection. It is always read whole.
    Simple(Value),
    Parts(Shape, Vec<Node>),
    List(Box<List>),
    Map(Box<Map>),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    Record,
    Tuple,
    Option { is_some: bool },
    Variant(usize),
}

impl Node {
    /// Maps and sets are sorted, as in a message.
    pub(super) fn value(&self) -> Value {
        match self {
            Node::Simple(value) => value.clone(),
            Node::Parts(shape, parts) => {
                let mut parts = parts.iter().map(Node::value);
                match shape {
                    Shape::Record => Value::Record(parts.collect()),
                    Shape::Tuple => Value::Tuple(parts.collect()),
                    Shape::Option { .. } => Value::Option(parts.next().map(Box::new)),
                    Shape::Variant(variant) => Value::Variant(*variant as u32, parts.collect()),
                }
            }
            Node::List(list) => list.value(),
            Node::Map(map) => map.value(),
        }
    }
}

fn has_collection(types: &TypeTable, ty: TypeId) -> bool {
    if types.is_in_place(ty) {
        return types
            .walk(ty)
            .iter()
            .any(|slot| has_collection(types, slot.ty));
    }
    matches!(
        types.get(ty),
        Some(
            Type::List { .. }
                | Type::Map { .. }
                | Type::OrderedMap { .. }
                | Type::Set { .. }
                | Type::OrderedSet { .. }
        )
    )
}

impl Walk<'_, '_> {
    pub(super) fn read(&mut self, place: Place) -> Result<Node, Stop> {
        if !has_collection(self.types, place.ty) {
            self.claim_strings(place)?;
            return self.value_at(place.ty, place.address).map(Node::Simple);
        }
        Ok(match self.types.get(place.ty) {
            _ if self.types.is_in_place(place.ty) => {
                let (shape, places) = self.parts(place)?;
                let parts = places.into_iter().map(|place| self.read(place));
                Node::Parts(shape, parts.collect::<Result<_, _>>()?)
            }
            Some(Type::List { .. }) => Node::List(self.read_list(place)?.into()),
            _ => Node::Map(self.read_map(place)?.into()),
        })
    }

    /// Makes the node a copy of the value at the place, and reports the differences.
    pub(super) fn update(&mut self, node: &mut Node, place: Place) -> Result<(), Stop> {
        let is_updated = match node {
            Node::Simple(_) => false,
            Node::Parts(shape, parts) => self.update_parts(*shape, parts, place)?,
            Node::List(list) => self.update_list(list, place)?,
            Node::Map(map) => self.update_map(map, place)?,
        };
        if !is_updated {
            let old = std::mem::replace(node, self.read(place)?);
            self.report([Some(old.value()), Some(node.value())]);
        }
        Ok(())
    }

    pub(super) fn value_at(&mut self, ty: TypeId, address: u64) -> Result<Value, Stop> {
        let value = values::value_at(self.memory, self.types, ty, address)?;
        host::read(self.memory, self.types, ty, value)
    }

    fn update_parts(&mut self, old: Shape, parts: &mut [Node], place: Place) -> Result<bool, Stop> {
        let (shape, places) = self.parts(place)?;
        if shape != old {
            return Ok(false);
        }
        for (index, (part, place)) in parts.iter_mut().zip(places).enumerate() {
            let step = match shape {
                Shape::Record | Shape::Tuple => Step::Field(index),
                Shape::Option { .. } => Step::Payload { variant: 1, index },
                Shape::Variant(variant) => Step::Payload { variant, index },
            };
            self.within(step, |walk| walk.update(part, place))?;
        }
        Ok(true)
    }

    /// The parts of a value that lies in place, without its tag.
    fn parts(&self, place: Place) -> Result<(Shape, Vec<Place>), Stop> {
        let slots = self.types.walk(place.ty);
        let (shape, used) = match self.types.get(place.ty) {
            Some(Type::Option { .. }) => {
                let is_some = self.memory.read(place.address)? != 0;
                (
                    Shape::Option { is_some },
                    Vec::from_iter(is_some.then_some(1)),
                )
            }
            Some(Type::Enum { .. }) => {
                let variant = values::variant_of(self.memory, self.types, place.ty, place.address)?;
                (
                    Shape::Variant(variant),
                    self.types.variant_slots(place.ty, variant).to_vec(),
                )
            }
            Some(Type::Tuple { .. }) => (Shape::Tuple, (0..slots.len()).collect()),
            _ => (Shape::Record, (0..slots.len()).collect()),
        };
        let used = used.into_iter().filter_map(|index| slots.get(index));
        let places = used.map(|slot| Place {
            ty: slot.ty,
            address: at(place.address, slot.offset.into()),
            ..place
        });
        Ok((shape, places.collect()))
    }

    fn claim_strings(&mut self, place: Place) -> Result<(), Stop> {
        if self.types.is_in_place(place.ty) {
            let (_, parts) = self.parts(place)?;
            return parts
                .into_iter()
                .try_for_each(|part| self.claim_strings(part));
        }
        if let Some(Type::Text | Type::Bytes | Type::Address) = self.types.get(place.ty)
            && let block @ 1.. = self.memory.read(place.address)?
        {
            self.claim(
                block,
                1 + bytes::len(self.memory, block)?.div_ceil(8),
                place.owner,
            );
        }
        Ok(())
    }
}
