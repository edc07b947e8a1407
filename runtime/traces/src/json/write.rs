//! Values of the language to JSON, by type.

use pasc_vm::Value;
use pasc_vm::types::{Type, TypeId, TypeTable};
use serde_json::Value as Json;
use std::fmt::Write;

/// Appends the JSON of a value of type `ty`.
pub fn write(types: &TypeTable, ty: TypeId, value: &Value, out: &mut String) {
    write_as(Style::Plain, types, ty, value, out);
}

/// JavaScript and jq hold numbers as doubles, so they round larger integers.
const MAX_EXACT_INTEGER: u64 = (1 << 53) - 1;

/// How to write the values that other tools would change.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Style {
    Plain,
    /// All integers and durations are in quotes.
    QuotedIntegers,
    /// Only what JavaScript or jq would change has another form. Large integers and `-0.0` are in quotes. A map with a numeric key is an
    /// array of pairs, because JavaScript sorts such keys.
    Portable,
}

impl Style {
    pub fn quoting(quotes_integers: bool) -> Style {
        match quotes_integers {
            true => Style::QuotedIntegers,
            false => Style::Plain,
        }
    }

    fn quotes(self, int: i64) -> bool {
        match self {
            Style::Plain => false,
            Style::QuotedIntegers => true,
            Style::Portable => int.unsigned_abs() > MAX_EXACT_INTEGER,
        }
    }
}

/// Like [`write()`], in any style.
#[doc(hidden)]
pub fn write_as(style: Style, types: &TypeTable, ty: TypeId, value: &Value, out: &mut String) {
    match value {
        // Writing to a String cannot fail.
        Value::Int(int) | Value::Duration(int) if style.quotes(*int) => {
            let _ = write!(out, "\"{int}\"");
        }
        Value::Int(int) | Value::Duration(int) => drop(write!(out, "{int}")),
        Value::Float(zero)
            if style == Style::Portable && zero.get().to_bits() == (-0f64).to_bits() =>
        {
            out.push_str("\"-0.0\"")
        }
        Value::Float(float) if float.get().is_finite() => drop(write!(out, "{float}")),
        Value::Float(infinite) => drop(write!(out, "\"{infinite}\"")),
        Value::List(items) | Value::Set(items) => {
            let element = match types.get(ty) {
                Some(
                    Type::List { element } | Type::Set { element } | Type::OrderedSet { element },
                ) => *element,
                _ => ty,
            };
            write_array(style, types, items.iter().map(|item| (&element, item)), out);
        }
        Value::Bool(bool) => drop(write!(out, "{bool}")),
        Value::Text(text) | Value::Address(text) => quote(text, out),
        Value::Bytes(bytes) => match str::from_utf8(bytes) {
            Ok(text) => quote(text, out),
            Err(_) => drop(write!(out, "{{\"hex\": \"{}\"}}", hex(bytes))),
        },
        Value::Map(entries) => write_map(style, types, ty, entries, out),
        Value::Record(values) => {
            out.push('{');
            for (index, (field, value)) in types.fields(ty).iter().zip(values).enumerate() {
                separate(index, out);
                quote(&field.name, out);
                out.push_str(": ");
                write_as(style, types, field.ty, value, out);
            }
            out.push('}');
        }
        Value::Tuple(values) => {
            if let Some(Type::Tuple { elements }) = types.get(ty) {
                write_array(style, types, elements.iter().zip(values), out);
            }
        }
        Value::Option(None) => out.push_str("null"),
        Value::Option(Some(value)) => {
            if let Some(Type::Option { value: content }) = types.get(ty) {
                let named = is_named(types, *content);
                out.push_str(if named { "{\"some\": " } else { "" });
                write_as(style, types, *content, value, out);
                out.push_str(if named { "}" } else { "" });
            }
        }
        Value::Variant(index, values) => match types.variants(ty).get(*index as usize) {
            Some(variant) if values.is_empty() => quote(&variant.name, out),
            Some(variant) => {
                out.push('{');
                quote(&variant.name, out);
                out.push_str(": ");
                write_array(style, types, variant.fields.iter().zip(values), out);
                out.push('}');
            }
            None => {}
        },
    }
}

fn write_array<'v>(
    style: Style,
    types: &TypeTable,
    items: impl Iterator<Item = (&'v TypeId, &'v Value)>,
    out: &mut String,
) {
    out.push('[');
    for (index, (ty, value)) in items.enumerate() {
        separate(index, out);
        write_as(style, types, *ty, value, out);
    }
    out.push(']');
}

fn write_map(
    style: Style,
    types: &TypeTable,
    ty: TypeId,
    entries: &[(Value, Value)],
    out: &mut String,
) {
    let (key_type, value_type) = match types.get(ty) {
        Some(Type::Map { key, value } | Type::OrderedMap { key, value }) => (*key, *value),
        _ => (ty, ty),
    };
    let is_numeric = |(key, _): &(Value, Value)| match key {
        Value::Text(text) | Value::Address(text) => text.parse::<u32>().is_ok(),
        key => matches!(key, Value::Int(_)),
    };
    let would_move =
        style == Style::Portable && entries.len() > 1 && entries.iter().any(is_numeric);
    let as_object = has_text_keys(types, key_type) && !would_move;
    out.push(if as_object { '{' } else { '[' });
    for (index, (key, value)) in entries.iter().enumerate() {
        separate(index, out);
        match key {
            _ if !as_object => {
                out.push('[');
                write_as(style, types, key_type, key, out);
                out.push_str(", ");
            }
            Value::Text(text) | Value::Address(text) => quote(text, out),
            Value::Int(int) => quote(&int.to_string(), out),
            Value::Bool(bool) => quote(&bool.to_string(), out),
            _ => quote("", out),
        }
        out.push_str(if as_object { ": " } else { "" });
        write_as(style, types, value_type, value, out);
        out.push_str(if as_object { "" } else { "]" });
    }
    out.push(if as_object { '}' } else { ']' });
}

fn separate(index: usize, out: &mut String) {
    out.push_str(if index == 0 { "" } else { ", " });
}

/// Whether an option that holds values of the type names them, so that `null` stays clear.
pub(super) fn is_named(types: &TypeTable, content: TypeId) -> bool {
    matches!(types.get(content), Some(Type::Option { .. }))
}

/// Whether maps with these keys are JSON objects.
pub(super) fn has_text_keys(types: &TypeTable, key: TypeId) -> bool {
    matches!(
        types.get(key),
        Some(Type::Int | Type::Bool | Type::Text | Type::Address)
    )
}

/// Appends a JSON string.
pub fn quote(text: &str, out: &mut String) {
    match text
        .bytes()
        .any(|byte| matches!(byte, ..b' ' | b'"' | b'\\'))
    {
        true => out.push_str(&Json::from(text).to_string()),
        false => out.extend(["\"", text, "\""]),
    }
}

/// Two digits for each byte.
pub fn hex(bytes: &[u8]) -> String {
    bytes
        .iter()
        .fold(String::with_capacity(bytes.len() * 2), |mut text, byte| {
            let _ = write!(text, "{byte:02x}");
            text
        })
}
