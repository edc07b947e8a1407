//! Finds the shape of a Rust type without having a value of it.
//!
//! A type reveals its shape by what it asks of a deserialiser. A probe leads it along one path of fields, notes what it asks
//! for there, and fails. Each field gets its own probe, so a type that validates its contents hides nothing after it.

use super::misfit::Misfit;
use super::read::Reader;
use super::variant::Variant;
use pasc_vm::types::TypeId;
use pasc_vm::{Program, Value};
use serde::de::{DeserializeSeed, Deserializer, IntoDeserializer, MapAccess, SeqAccess, Visitor};
use std::cell::Cell;

pub(super) type Names = &'static [&'static str];

/// What a Rust type asks for.
#[derive(Clone, Copy)]
pub(super) enum Shape {
    Bool,
    Byte,
    Integer,
    Float,
    Text,
    Bytes,
    Option,
    Sequence,
    Map,
    Tuple(usize),
    Struct(Names),
    Enum(Names),
    Unsupported,
}

impl Shape {
    pub(super) fn describe(self) -> String {
        let text = match self {
            Shape::Bool => "a bool",
            Shape::Byte | Shape::Integer => "an integer",
            Shape::Float => "an f64",
            Shape::Text => "a string",
            Shape::Bytes => "bytes",
            Shape::Option => "an option",
            Shape::Sequence => "a sequence",
            Shape::Map => "a map",
            Shape::Tuple(length) => return format!("a tuple of {length}"),
            Shape::Struct([]) => "no value",
            Shape::Struct(_) => "a struct",
            Shape::Enum(_) => "an enum",
            Shape::Unsupported => "an unsupported type",
        };
        text.to_owned()
    }
}

/// Leads from a type to one of its parts.
#[derive(Clone, Copy)]
pub(super) enum Step<'p> {
    Content,
    /// The element after those of these types.
    Element(&'p [TypeId]),
    Key,
    Value,
    Field(&'p str),
    Variant(&'p str),
}

/// The shape at the end of a path, unless the type gives up on the way.
pub(super) fn shape_at(
    program: &Program,
    path: &[Step],
    deserialize: &dyn Fn(Probe),
) -> Option<Shape> {
    let found = &Cell::new(None);
    deserialize(Probe {
        program,
        path,
        found,
        skipped: 0,
    });
    found.get()
}

#[derive(Clone, Copy)]
pub(super) struct Probe<'p> {
    program: &'p Program,
    path: &'p [Step<'p>],
    found: &'p Cell<Option<Shape>>,
    /// How many elements of a tuple it has passed.
    skipped: usize,
}

impl Probe<'_> {
    fn inner(self) -> Self {
        Probe {
            path: &self.path[1..],
            skipped: 0,
            ..self
        }
    }

    fn follow<'de, V: Visitor<'de>>(self, shape: Shape, visitor: V) -> Result<V::Value, Misfit> {
        match self.path.first() {
            Some(Step::Content) => visitor.visit_some(self.inner()),
            Some(Step::Element(_)) => visitor.visit_seq(self),
            Some(Step::Key | Step::Value | Step::Field(_)) => visitor.visit_map(self),
            Some(Step::Variant(name)) => visitor.visit_enum(Variant(name, self.inner())),
            None => {
                self.found.set(Some(shape));
                Err(Misfit::new("the probe has arrived"))
            }
        }
    }
}

macro_rules! shapes {
    ($($method:ident($($argument:tt: $type:ty),*) => $shape:expr;)*) => {$(
        fn $method<V: Visitor<'de>>(self, $($argument: $type,)* visitor: V) -> Result<V::Value, Misfit> {
            self.follow($shape, visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for Probe<'_> {
    type Error = Misfit;

    shapes! {
        deserialize_any() => Shape::Unsupported;
        deserialize_bool() => Shape::Bool;
        deserialize_i8() => Shape::Integer;
        deserialize_i16() => Shape::Integer;
        deserialize_i32() => Shape::Integer;
        deserialize_i64() => Shape::Integer;
        deserialize_u8() => Shape::Byte;
        deserialize_u16() => Shape::Integer;
        deserialize_u32() => Shape::Integer;
        deserialize_u64() => Shape::Integer;
        deserialize_f64() => Shape::Float;
        deserialize_str() => Shape::Text;
        deserialize_string() => Shape::Text;
        deserialize_bytes() => Shape::Bytes;
        deserialize_byte_buf() => Shape::Bytes;
        deserialize_option() => Shape::Option;
        deserialize_seq() => Shape::Sequence;
        deserialize_map() => Shape::Map;
        deserialize_tuple(length: usize) => Shape::Tuple(length);
        deserialize_tuple_struct(_: &str, length: usize) => Shape::Tuple(length);
        deserialize_unit() => Shape::Struct(&[]);
        deserialize_unit_struct(_: &str) => Shape::Struct(&[]);
        deserialize_struct(_: &str, fields: Names) => Shape::Struct(fields);
        deserialize_enum(_: &str, variants: Names) => Shape::Enum(variants);
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &str,
        visitor: V,
    ) -> Result<V::Value, Misfit> {
        visitor.visit_newtype_struct(self)
    }

    serde::forward_to_deserialize_any! { i128 u128 f32 char identifier ignored_any }
}

impl<'de> SeqAccess<'de> for Probe<'_> {
    type Error = Misfit;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Misfit> {
        let table = &self.program.types;
        let element = match self.path[0] {
            Step::Element(earlier) if let Some(ty) = earlier.get(self.skipped) => {
                self.skipped += 1;
                seed.deserialize(Reader::new(table, ty, &Value::empty(table, *ty)))
            }
            _ => return seed.deserialize(self.inner()).map(|_| None),
        };
        element.map(Some)
    }
}

impl<'de> MapAccess<'de> for Probe<'_> {
    type Error = Misfit;

    fn next_key_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Misfit> {
        let key = match self.path[0] {
            Step::Field(name) => seed.deserialize(name.into_deserializer()),
            Step::Key => seed.deserialize(self.inner()),
            _ => return Ok(None),
        };
        // A type that swallows errors would otherwise ask for keys forever.
        key.map(|key| self.found.get().is_none().then_some(key))
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Misfit> {
        seed.deserialize(self.inner())
    }

    /// Reaches the value of a map without having to invent a key.
    fn next_entry_seed<K: DeserializeSeed<'de>, V: DeserializeSeed<'de>>(
        &mut self,
        key: K,
        value: V,
    ) -> Result<Option<(K::Value, V::Value)>, Misfit> {
        self.next_key_seed(key)?;
        self.next_value_seed(value).map(|_| None)
    }
}
