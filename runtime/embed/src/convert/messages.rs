//! The messages that a Rust type stands for: one for a struct, and one for each variant of an enum.

use super::check::{Direction, check};
use super::misfit::{Misfit, position};
use super::read::Reader;
use super::variant::Variant;
use super::write::{split_variant, to_value};
use pasc_vm::frame::Frame;
use pasc_vm::types::TypeId;
use pasc_vm::{Program, wire};
use serde::Serialize;
use serde::de::value::EnumAccessDeserializer;
use serde::de::{DeserializeOwned, Deserializer, Visitor};

#[derive(Default)]
pub(crate) struct Messages {
    is_enum: bool,
    names: Vec<String>,
    records: Vec<TypeId>,
}

impl Messages {
    /// Finds the messages of a type, and checks that it fits each of them.
    pub(crate) fn of<T: DeserializeOwned>(
        program: &Program,
        direction: Direction,
    ) -> Result<Messages, Misfit> {
        let mut messages = Messages::default();
        if let Err(misfit) = T::deserialize(Names(&mut messages))
            && messages.names.is_empty()
            && !messages.is_enum
        {
            return Err(misfit.within(std::any::type_name::<T>()));
        }
        let records = Vec::from_iter(program.declared_messages());
        let known: Vec<_> = records
            .iter()
            .map(|record| program.types.name(*record))
            .collect();
        for name in &messages.names {
            let record = records[position("message", name, known.iter())?];
            check(program, record, direction, &|probe| {
                drop(messages.read::<T, _>(name, probe))
            })
            .map_err(|misfit| misfit.within(name))?;
            messages.records.push(record);
        }
        Ok(messages)
    }

    /// Returns the fingerprint and the body.
    pub(crate) fn encode(
        &self,
        program: &Program,
        message: &impl Serialize,
    ) -> Result<(u64, Vec<u8>), Misfit> {
        let rust = serde_value::to_value(message).map_err(Misfit::new)?;
        let (name, fields) = match &self.names[..] {
            [only] if !self.is_enum => (only.clone(), rust),
            _ => split_variant(rust)?,
        };
        let record = self.records[position("message", &name, self.names.iter())?];
        let value = to_value(program, record, fields).map_err(|misfit| misfit.within(&name))?;
        let mut body = Vec::new();
        wire::encode_value(&program.types, record, &value, &mut body)
            .map_err(|text| Misfit::new(text).within(&name))?;
        Ok((program.types.fingerprint(record), body))
    }

    pub(crate) fn decode<T: DeserializeOwned>(
        &self,
        program: &Program,
        frame: &Frame,
    ) -> Result<T, Misfit> {
        let types = &program.types;
        let mut known = self.names.iter().zip(&self.records);
        let Some((name, record)) = known.find(|it| types.fingerprint(*it.1) == frame.fingerprint)
        else {
            let message = program.find_fingerprint(frame.fingerprint);
            let name = message.map(|it| program.message_name(it));
            return Err(Misfit::missing("message", &name.unwrap_or_default()));
        };
        wire::decode_value(types, *record, frame.body)
            .ok_or_else(|| Misfit::new("the body cannot be decoded"))
            .and_then(|value| self.read(name, Reader::new(types, record, &value)))
            .map_err(|misfit| misfit.within(name))
    }

    fn read<'de, T: DeserializeOwned, D: Deserializer<'de>>(
        &self,
        name: &str,
        fields: D,
    ) -> Result<T, D::Error> {
        match self.is_enum {
            true => T::deserialize(EnumAccessDeserializer::new(Variant(name, fields))),
            false => T::deserialize(fields),
        }
    }
}

/// Notes the names that a type asks for, and then fails.
struct Names<'m>(&'m mut Messages);

impl<'de> Deserializer<'de> for Names<'_> {
    type Error = Misfit;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Misfit> {
        Err(Misfit::new(
            "messages need a struct with named fields, or an enum",
        ))
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        name: &str,
        visitor: V,
    ) -> Result<V::Value, Misfit> {
        self.0.names.push(name.to_owned());
        self.deserialize_any(visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value, Misfit> {
        self.deserialize_unit_struct(name, visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &str,
        variants: &[&str],
        visitor: V,
    ) -> Result<V::Value, Misfit> {
        self.0.is_enum = true;
        self.0
            .names
            .extend(variants.iter().map(ToString::to_string));
        self.deserialize_any(visitor)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit newtype_struct seq tuple
        tuple_struct map identifier ignored_any
    }
}
