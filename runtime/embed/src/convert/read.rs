//! Deserialises a Rust value from a value of the program.

use super::misfit::Misfit;
use super::variant::Variant;
use pasc_vm::Value;
use pasc_vm::types::{Type, TypeId, TypeTable};
use serde::de::value::{MapDeserializer, SeqDeserializer};
use serde::de::{Deserializer, IntoDeserializer, Visitor};
use std::cell::Cell;
use std::slice::from_ref;
use std::time::Duration;

/// One value, or those that a tuple or a variant holds.
#[derive(Clone, Copy)]
pub(super) struct Reader<'v> {
    table: &'v TypeTable,
    types: &'v [TypeId],
    values: &'v [Value],
}

impl<'v> Reader<'v> {
    pub(super) fn new(table: &'v TypeTable, ty: &'v TypeId, value: &'v Value) -> Reader<'v> {
        Reader {
            table,
            types: from_ref(ty),
            values: from_ref(value),
        }
    }
}

impl<'de> Deserializer<'de> for Reader<'_> {
    type Error = Misfit;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        let table = self.table;
        let one = |ty, value| Reader::new(table, ty, value);
        let ([ty], [value]) = (self.types, self.values) else {
            let items = self
                .types
                .iter()
                .zip(self.values)
                .map(|(ty, it)| one(ty, it));
            return SeqDeserializer::new(items).deserialize_any(visitor);
        };
        match (value, table.get(*ty)) {
            (Value::Int(int) | Value::Duration(int), _) => visitor.visit_i64(*int),
            (Value::Float(float), _) => visitor.visit_f64(float.get()),
            (Value::Bool(bool), _) => visitor.visit_bool(*bool),
            (Value::Text(text) | Value::Address(text), _) => visitor.visit_str(text),
            (Value::Bytes(bytes), _) => visitor.visit_bytes(bytes),
            (Value::Option(None), _) => visitor.visit_none(),
            (Value::Option(Some(content)), Some(Type::Option { value })) => {
                visitor.visit_some(one(value, content))
            }
            (
                Value::List(items) | Value::Set(items),
                Some(Type::List { element } | Type::Set { element } | Type::OrderedSet { element }),
            ) => SeqDeserializer::new(items.iter().map(|it| one(element, it)))
                .deserialize_any(visitor),
            (
                Value::Map(entries),
                Some(Type::Map { key, value } | Type::OrderedMap { key, value }),
            ) => {
                let entries = entries.iter().map(|(k, v)| (one(key, k), one(value, v)));
                visitor.visit_map(MapDeserializer::new(entries))
            }
            (Value::Tuple(values), Some(Type::Tuple { elements: types })) => Reader {
                table,
                types,
                values,
            }
            .deserialize_any(visitor),
            (Value::Record(values), Some(Type::Record { fields, .. })) => {
                let current = Cell::new("");
                let entries = fields.iter().zip(values).map(|(field, value)| {
                    current.set(&field.name);
                    (field.name.as_str(), one(&field.ty, value))
                });
                let read = visitor.visit_map(MapDeserializer::new(entries));
                read.map_err(|misfit: Misfit| misfit.within(current.get()))
            }
            (Value::Variant(index, values), _)
                if let Some(variant) = table.variants(*ty).get(*index as usize) =>
            {
                let types = &variant.fields;
                visitor.visit_enum(Variant(
                    &variant.name,
                    Reader {
                        table,
                        types,
                        values,
                    },
                ))
            }
            _ => Err(Misfit::new("the value does not have its type")),
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        match self.values {
            [Value::Bytes(bytes)] => {
                SeqDeserializer::new(bytes.iter().copied()).deserialize_any(visitor)
            }
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Misfit> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value, Misfit> {
        let [Value::Duration(micros)] = self.values else {
            return self.deserialize_any(visitor);
        };
        let micros = u64::try_from(*micros).map_err(|_| Misfit::new("the duration is negative"))?;
        let duration = Duration::from_micros(micros);
        let parts = [duration.as_secs(), duration.subsec_nanos().into()];
        visitor.visit_seq(SeqDeserializer::new(parts.into_iter()))
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &str,
        visitor: V,
    ) -> Result<V::Value, Misfit> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &str,
        visitor: V,
    ) -> Result<V::Value, Misfit> {
        visitor.visit_unit()
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        visitor.visit_unit()
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option tuple_struct map enum identifier
    }
}

impl IntoDeserializer<'_, Misfit> for Reader<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}
