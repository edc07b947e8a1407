//! Writes values as source code that the compiler reads back.

use pasc_vm::Value;
use pasc_vm::program::decimal::is_decimal;
use pasc_vm::types::{Type, TypeId, TypeTable};

const UNITS: [(&str, i64); 5] = [
    ("d", 86_400_000_000),
    ("h", 3_600_000_000),
    ("m", 60_000_000),
    ("s", 1_000_000),
    ("ms", 1000),
];

pub(crate) fn literal(types: &TypeTable, ty: TypeId, value: &Value) -> String {
    let of = |ty: TypeId, value: &Value| literal(types, ty, value);
    let fields = types.fields(ty).iter();
    match (types.get(ty), value) {
        (_, Value::Text(it) | Value::Address(it)) => text(it),
        (_, Value::Bytes(_)) => value.display(types, ty).replace("\\'", "'"),
        (_, Value::Duration(micros)) => duration(*micros),
        (_, Value::Float(it)) if it.get().is_infinite() => format!("{:?} / 0.0", it.get().signum()),
        (Some(Type::Option { value: inner }), Value::Option(Some(it))) => {
            format!("some({})", of(*inner, it))
        }
        (Some(Type::List { element }), Value::List(items)) => {
            format!("[{}]", joined(items.iter().map(|it| of(*element, it))))
        }
        (Some(Type::Set { element } | Type::OrderedSet { element }), Value::Set(items)) => {
            format!("{{{}}}", joined(items.iter().map(|it| of(*element, it))))
        }
        (Some(Type::Map { key, value } | Type::OrderedMap { key, value }), Value::Map(entries)) => {
            let entries = entries
                .iter()
                .map(|it| format!("{}: {}", of(*key, &it.0), of(*value, &it.1)));
            format!("{{{}}}", joined(entries))
        }
        (_, Value::Tuple(parts)) => format!(
            "({})",
            joined(fields.zip(parts).map(|(field, it)| of(field.ty, it)))
        ),
        (Some(record @ Type::Record { name, .. }), Value::Record(parts))
            if !parts.is_empty() && !is_decimal(types, record) =>
        {
            let parts = fields
                .zip(parts)
                .map(|(field, it)| format!("{}: {}", field.name, of(field.ty, it)));
            let name = name.split('<').next().unwrap_or(name);
            format!("{name} {{ {} }}", joined(parts))
        }
        (Some(Type::Enum { name, variants }), Value::Variant(index, parts))
            if !parts.is_empty() =>
        {
            let variant = &variants[*index as usize];
            let parts = variant.fields.iter().zip(parts).map(|(ty, it)| of(*ty, it));
            format!("{name}.{}({})", variant.name, joined(parts))
        }
        _ => value.display(types, ty),
    }
}

fn joined(parts: impl Iterator<Item = String>) -> String {
    Vec::from_iter(parts).join(", ")
}

pub(crate) fn text(text: &str) -> String {
    let escaped = text.chars().map(|it| match it {
        '{' | '}' => format!("{it}{it}"),
        _ if it.is_ascii() && it != '\'' => (it as u8).escape_ascii().to_string(),
        _ => it.to_string(),
    });
    format!("\"{}\"", String::from_iter(escaped))
}

pub(crate) fn duration(micros: i64) -> String {
    match UNITS.iter().find(|unit| micros % unit.1 == 0) {
        _ if micros == 0 => "0s".to_owned(),
        Some((unit, size)) => format!("{}{unit}", micros / size),
        None => format!("{micros}us"),
    }
}
