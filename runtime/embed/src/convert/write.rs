//! Turns a serialised Rust value into a value of the program.

use super::misfit::{Misfit, position};
use pasc_vm::types::{Type, TypeId};
use pasc_vm::{Float, Program, Value};
use serde::de::DeserializeOwned;
use serde_value::Value as Rust;
use std::collections::BTreeMap;
use std::time::Duration;

pub(crate) fn to_value(program: &Program, ty: TypeId, rust: Rust) -> Result<Value, Misfit> {
    let wrong = || {
        Misfit::new(format!(
            "the value is not a valid `{}`",
            program.types.name(ty)
        ))
    };
    let convert = |ty: &TypeId, rust| to_value(program, *ty, rust);
    Ok(match (program.types.get(ty).ok_or_else(wrong)?, rust) {
        (_, Rust::Newtype(inner)) => convert(&ty, *inner)?,
        (Type::Int, rust) => Value::Int(simple(rust)?),
        (Type::Bool, rust) => Value::Bool(simple(rust)?),
        (Type::Float, rust) => Value::Float(Float::new(simple(rust)?).ok_or_else(wrong)?),
        (Type::Text, rust) => Value::Text(simple(rust)?),
        (Type::Address, Rust::String(text))
            if (1..=pasc_vm::frame::MAX_ADDRESS_BYTES).contains(&text.len()) =>
        {
            Value::Address(text)
        }
        (Type::Bytes, Rust::Bytes(bytes)) => Value::Bytes(bytes),
        (Type::Bytes, rust) => Value::Bytes(simple(rust)?),
        (Type::Duration, rust @ Rust::Map(_)) => {
            let micros = simple::<Duration>(rust)?.as_micros();
            Value::Duration(micros.try_into().map_err(|_| wrong())?)
        }
        (Type::Duration, rust) => Value::Duration(simple(rust)?),
        (Type::Option { value }, Rust::Option(content)) => {
            let content = content.map(|content| convert(value, *content));
            Value::Option(content.transpose()?.map(Box::new))
        }
        (Type::List { element }, Rust::Seq(items)) => {
            Value::List(each(program, std::iter::repeat(element), items)?)
        }
        (Type::Set { element } | Type::OrderedSet { element }, Rust::Seq(items)) => {
            Value::Set(each(program, std::iter::repeat(element), items)?)
        }
        (Type::Tuple { elements }, Rust::Seq(items)) if items.len() == elements.len() => {
            Value::Tuple(each(program, elements.iter(), items)?)
        }
        (Type::Map { key, value } | Type::OrderedMap { key, value }, Rust::Map(entries)) => {
            let entry = |(k, v)| Ok((convert(key, k)?, convert(value, v)?));
            Value::Map(entries.into_iter().map(entry).collect::<Result<_, _>>()?)
        }
        (Type::Record { .. }, Rust::Map(fields)) => record(program, ty, fields)?,
        (Type::Record { .. }, Rust::Unit) => record(program, ty, BTreeMap::new())?,
        (Type::Enum { variants, .. }, rust) => {
            let (name, contents) = split_variant(rust)?;
            let index = position("variant", &name, variants.iter().map(|it| &it.name))?;
            let fields = &variants[index].fields;
            let items = match (fields.len(), contents) {
                (0, Rust::Unit) => Vec::new(),
                (1, only) => vec![only],
                (count, Rust::Seq(items)) if count == items.len() => items,
                _ => return Err(wrong()),
            };
            let values = each(program, fields.iter(), items).map_err(|it| it.within(name))?;
            Value::Variant(index as u32, values)
        }
        _ => return Err(wrong()),
    })
}

/// The name and the contents of a value of an enum.
pub(super) fn split_variant(rust: Rust) -> Result<(String, Rust), Misfit> {
    let parts = match rust {
        Rust::Map(mut entries) if entries.len() == 1 => entries.pop_first(),
        name => Some((name, Rust::Unit)),
    };
    match parts {
        Some((Rust::String(name), contents)) => Ok((name, contents)),
        _ => Err(Misfit::new("the value is not a variant of an enum")),
    }
}

pub(super) fn default(program: &Program, record: TypeId, field: usize) -> Option<&Value> {
    let mut defaults = program.lifetime.defaults.iter();
    let found = defaults.find(|it| (it.record, it.field as usize) == (record, field));
    found.map(|default| &default.value)
}

fn simple<T: DeserializeOwned>(rust: Rust) -> Result<T, Misfit> {
    T::deserialize(serde_value::ValueDeserializer::new(rust))
}

fn each<'t>(
    program: &Program,
    types: impl Iterator<Item = &'t TypeId>,
    items: Vec<Rust>,
) -> Result<Vec<Value>, Misfit> {
    let items = types.zip(items).enumerate();
    items
        .map(|(index, (ty, item))| to_value(program, *ty, item).map_err(|it| it.within(index)))
        .collect()
}

fn record(program: &Program, ty: TypeId, given: BTreeMap<Rust, Rust>) -> Result<Value, Misfit> {
    let fields = program.types.fields(ty);
    let mut values = vec![None; fields.len()];
    for (name, rust) in given {
        let name: String = simple(name)?;
        let index = position("field", &name, fields.iter().map(|field| &field.name))?;
        let value = to_value(program, fields[index].ty, rust);
        values[index] = Some(value.map_err(|misfit| misfit.within(name))?);
    }
    let complete = values.into_iter().enumerate().map(|(index, value)| {
        let value = value.or_else(|| default(program, ty, index).cloned());
        value.ok_or_else(|| Misfit::missing("field", &fields[index].name))
    });
    Ok(Value::Record(complete.collect::<Result<_, _>>()?))
}
