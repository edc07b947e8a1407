//! JSON to values of the language, by type. An error names the place in the value, such as `body.votes[3]`.

use super::write::{has_text_keys, is_named};
use crate::near::did_you_mean;
use crate::unusable::brief;
use pasc_vm::program::FieldDefault;
use pasc_vm::types::{Type, TypeId, TypeTable};
use pasc_vm::{Float, Program, Value};
use serde_json::Value as Json;
use std::cell::Cell;

/// The most memory that defaults add to one value. Without a limit, a short list of `{}` could fill the memory.
const MAX_DEFAULT_BYTES: usize = 1 << 27;

/// The value of type `ty` that `json` stands for; records need all their fields. The error is a sentence that begins
/// with `place`.
pub fn read(types: &TypeTable, ty: TypeId, json: &Json, place: &str) -> Result<Value, String> {
    value(&Context::new(types, &[]), ty, json, &place)
}

/// Like [`read`], but a field that is left out gets the default that the program declares, at any depth.
pub fn read_with_defaults(
    program: &Program,
    ty: TypeId,
    json: &Json,
    place: &str,
) -> Result<Value, String> {
    let context = Context::new(&program.types, &program.lifetime.defaults);
    value(&context, ty, json, &place)
}

/// Like [`read_with_defaults`], but an integer may also be a string, because JavaScript rounds large numbers.
#[doc(hidden)]
pub fn read_request(
    program: &Program,
    ty: TypeId,
    json: &Json,
    place: &str,
) -> Result<Value, String> {
    value(
        &Context {
            takes_quoted: true,
            ..Context::new(&program.types, &program.lifetime.defaults)
        },
        ty,
        json,
        &place,
    )
}

/// Like [`read_request`], for a value of a state, in which maps and sets keep their order.
#[doc(hidden)]
pub fn read_stored(
    types: &TypeTable,
    defaults: &[FieldDefault],
    ty: TypeId,
    json: &Json,
    place: &str,
) -> Result<Value, String> {
    value(
        &Context {
            keeps_order: true,
            takes_quoted: true,
            ..Context::new(types, defaults)
        },
        ty,
        json,
        &place,
    )
}

/// Where a part stands within its value. Only an error formats it.
type Place<'p> = &'p dyn std::fmt::Display;

/// What is the same for all parts of a value.
struct Context<'p> {
    types: &'p TypeTable,
    defaults: &'p [FieldDefault],
    /// The memory of the defaults so far.
    default_bytes: Cell<usize>,
    /// Whether a `map` or `set` keeps the order of the text, as in a state. Messages have them sorted.
    keeps_order: bool,
    /// Whether an integer may be a string of digits.
    takes_quoted: bool,
}

impl<'p> Context<'p> {
    fn new(types: &'p TypeTable, defaults: &'p [FieldDefault]) -> Context<'p> {
        Context {
            types,
            defaults,
            default_bytes: Cell::new(0),
            keeps_order: false,
            takes_quoted: false,
        }
    }

    /// The value of a field that is left out.
    fn default(&self, record: TypeId, field: usize) -> Result<Value, String> {
        let is_it = |it: &&FieldDefault| (it.record, it.field as usize) == (record, field);
        let Some(default) = self.defaults.iter().find(is_it) else {
            let name = &self.types.fields(record)[field].name;
            return Err(format!("the field `{name}` is missing"));
        };
        self.default_bytes
            .update(|sum| sum + memory(&default.value));
        if self.default_bytes.get() > MAX_DEFAULT_BYTES {
            return Err(format!(
                "too large; defaults add at most {MAX_DEFAULT_BYTES} bytes to a value"
            ));
        }
        Ok(default.value.clone())
    }
}

/// About how many bytes a value takes.
fn memory(value: &Value) -> usize {
    let parts = match value {
        Value::Int(_) | Value::Bool(_) | Value::Duration(_) | Value::Float(_) => 0,
        Value::Text(text) | Value::Address(text) => text.len(),
        Value::Bytes(bytes) => bytes.len(),
        Value::List(items)
        | Value::Set(items)
        | Value::Record(items)
        | Value::Tuple(items)
        | Value::Variant(_, items) => items.iter().map(memory).sum(),
        Value::Map(entries) => entries.iter().map(|(k, v)| memory(k) + memory(v)).sum(),
        Value::Option(content) => content.as_deref().map_or(0, memory),
    };
    size_of::<Value>() + parts
}

fn value(context: &Context, ty: TypeId, json: &Json, place: Place) -> Result<Value, String> {
    let types = context.types;
    let wrong = || {
        format!(
            "{place}: expected {}, found {}",
            types.name(ty),
            describe(json)
        )
    };
    let keeps_order = context.keeps_order && !types.get(ty).is_some_and(Type::is_sorted);
    match (types.get(ty), json) {
        (Some(Type::Int | Type::Duration), Json::String(text))
            if context.takes_quoted
                && let Ok(int) = text.parse::<i64>()
                && int.to_string() == *text =>
        {
            value(context, ty, &int.into(), place)
        }
        (Some(number_type @ (Type::Int | Type::Duration)), Json::Number(number)) => {
            match number.as_i64() {
                Some(int) if *number_type == Type::Int => Ok(Value::Int(int)),
                Some(micros) => Ok(Value::Duration(micros)),
                None if number.is_u64() => Err(format!(
                    "{place}: {number} is outside of {}, which ends at {}",
                    types.name(ty),
                    i64::MAX
                )),
                None => Err(wrong()),
            }
        }
        (Some(Type::Duration), Json::String(text)) => crate::time::micros(text)
            .map(Value::Duration)
            .map_err(|why| format!("{place}: {why}")),
        (Some(Type::Float), Json::Number(number)) => number
            .as_f64()
            .and_then(Float::new)
            .map(Value::Float)
            .ok_or_else(wrong),
        (Some(Type::Float), Json::String(text)) => {
            Float::parse(text).map(Value::Float).ok_or_else(wrong)
        }
        (Some(Type::Bool), Json::Bool(bool)) => Ok(Value::Bool(*bool)),
        (Some(Type::Text), Json::String(text)) => Ok(Value::Text(text.clone())),
        (Some(Type::Address), Json::String(text)) => Ok(Value::Address(text.clone())),
        (Some(Type::Bytes), Json::String(text)) => Ok(Value::Bytes(text.as_bytes().to_vec())),
        (Some(Type::Bytes), Json::Object(object)) => {
            let digits = match object.get("hex") {
                Some(Json::String(digits)) if object.len() == 1 => digits,
                _ => {
                    return Err(format!(
                        "{place}: expected bytes, as a string or {{\"hex\": \"00ff\"}}"
                    ));
                }
            };
            unhex(digits)
                .map(Value::Bytes)
                .ok_or_else(|| format!("{place}: `hex` needs an even number of digits 0-9, a-f"))
        }
        (Some(Type::List { element }), Json::Array(items)) => {
            Ok(Value::List(read_items(context, *element, items, place)?))
        }
        (Some(Type::Set { element } | Type::OrderedSet { element }), Json::Array(items)) => {
            let mut items = read_items(context, *element, items, place)?;
            let written = keeps_order.then(|| items.clone());
            items.sort();
            match items.windows(2).find(|pair| pair[0] == pair[1]) {
                Some(pair) => {
                    let twice = brief(&pair[0].display(types, *element));
                    Err(format!("{place}: the element {twice} occurs twice"))
                }
                None => Ok(Value::Set(written.unwrap_or(items))),
            }
        }
        (Some(Type::Map { key, value } | Type::OrderedMap { key, value }), _) => {
            read_map(context, (*key, *value), keeps_order, json, place)
                .unwrap_or_else(|| Err(wrong()))
        }
        (Some(Type::Record { fields, .. }), Json::Object(object)) => {
            let names = || fields.iter().map(|field| field.name.as_str());
            if let Some(unknown) = object
                .keys()
                .find(|name| !names().any(|known| known == *name))
            {
                let hint = did_you_mean(unknown, names());
                let (record, unknown) = (types.name(ty), brief(unknown));
                return Err(format!("{place}: {record} has no field `{unknown}`{hint}"));
            }
            let values =
                fields
                    .iter()
                    .enumerate()
                    .map(|(index, field)| match object.get(&field.name) {
                        Some(json) => self::value(
                            context,
                            field.ty,
                            json,
                            &format_args!("{place}.{}", field.name),
                        ),
                        None => context
                            .default(ty, index)
                            .map_err(|why| format!("{place}: {why}")),
                    });
            Ok(Value::Record(values.collect::<Result<_, _>>()?))
        }
        (Some(Type::Tuple { .. } | Type::Option { .. } | Type::Enum { .. }), _) => {
            read_composite(context, ty, json, place).unwrap_or_else(|| Err(wrong()))
        }
        _ => Err(wrong()),
    }
}

fn read_items(
    context: &Context,
    element: TypeId,
    items: &[Json],
    place: Place,
) -> Result<Vec<Value>, String> {
    let item =
        |(index, item)| self::value(context, element, item, &format_args!("{place}[{index}]"));
    items.iter().enumerate().map(item).collect()
}

/// The map that an object or an array of pairs stands for; `None` if `json` is neither.
fn read_map(
    context: &Context,
    (key_type, value_type): (TypeId, TypeId),
    keeps_order: bool,
    json: &Json,
    place: Place,
) -> Option<Result<Value, String>> {
    let types = context.types;
    let entry = |key: Value, value: &Json| {
        let place = format!("{place}[{}]", brief(&key.display(types, key_type)));
        Ok((key, self::value(context, value_type, value, &place)?))
    };
    let entries: Result<Vec<(Value, Value)>, String> = match json {
        Json::Object(object) if has_text_keys(types, key_type) => object
            .iter()
            .map(|(text, value)| {
                let key = key_from_text(types, key_type, text).ok_or_else(|| {
                    let (expected, text) = (types.name(key_type), brief(text));
                    format!("{place}: the key {text:?} is not a valid {expected}")
                })?;
                entry(key, value)
            })
            .collect(),
        Json::Array(pairs) if context.keeps_order || !has_text_keys(types, key_type) => pairs
            .iter()
            .map(|pair| match pair.as_array().map(Vec::as_slice) {
                Some([key, value]) => entry(
                    self::value(context, key_type, key, &format_args!("{place}, a key"))?,
                    value,
                ),
                _ => Err(format!(
                    "{place}: an entry of this map is an array [key, value]"
                )),
            })
            .collect(),
        _ => return None,
    };
    Some(entries.and_then(|mut entries| {
        let written = keeps_order.then(|| entries.clone());
        entries.sort_by(|left, right| left.0.cmp(&right.0));
        match entries.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            Some(pair) => {
                let key = brief(&pair[0].0.display(types, key_type));
                Err(format!("{place}: the key {key} occurs twice"))
            }
            None => Ok(Value::Map(written.unwrap_or(entries))),
        }
    }))
}

/// The key that the name in an object stands for; only what `write` writes is read.
fn key_from_text(types: &TypeTable, ty: TypeId, text: &str) -> Option<Value> {
    match types.get(ty)? {
        Type::Text => Some(Value::Text(text.to_owned())),
        Type::Address => Some(Value::Address(text.to_owned())),
        Type::Bool => text.parse().ok().map(Value::Bool),
        Type::Int => {
            let int: i64 = text.parse().ok()?;
            (int.to_string() == text).then_some(Value::Int(int))
        }
        _ => None,
    }
}

/// The tuple, option or enum that `json` stands for; `None` if it has another shape.
fn read_composite(
    context: &Context,
    ty: TypeId,
    json: &Json,
    place: Place,
) -> Option<Result<Value, String>> {
    let types = context.types;
    match (types.get(ty)?, json) {
        (Type::Tuple { elements }, Json::Array(items)) => {
            let values = read_values(context, elements, items, place)?;
            Some(values.map(Value::Tuple))
        }
        (Type::Option { .. }, Json::Null) => Some(Ok(Value::Option(None))),
        (Type::Option { value: content }, _) => {
            let json = match (is_named(types, *content), json) {
                (false, json) => json,
                (true, Json::Object(object)) if object.len() == 1 => object.get("some")?,
                (true, _) => return None,
            };
            let value = self::value(context, *content, json, place);
            Some(value.map(|value| Value::Option(Some(value.into()))))
        }
        (Type::Enum { .. }, Json::String(name)) => {
            Some(read_variant(context, ty, name, &[], place))
        }
        (Type::Enum { .. }, Json::Object(object)) if object.len() == 1 => {
            let (name, values) = object.iter().next()?;
            Some(read_variant(context, ty, name, values.as_array()?, place))
        }
        _ => None,
    }
}

fn read_variant(
    context: &Context,
    ty: TypeId,
    name: &str,
    values: &[Json],
    place: Place,
) -> Result<Value, String> {
    let types = context.types;
    let variants = types.variants(ty);
    let Some(index) = variants.iter().position(|variant| variant.name == name) else {
        let hint = did_you_mean(name, variants.iter().map(|variant| variant.name.as_str()));
        let (of, name) = (types.name(ty), brief(name));
        return Err(format!("{place}: {of} has no variant `{name}`{hint}"));
    };
    let fields = &variants[index].fields;
    match read_values(context, fields, values, &format_args!("{place}.{name}")) {
        Some(values) => Ok(Value::Variant(index as u32, values?)),
        None => Err(format!(
            "{place}: the variant `{name}` carries {} values, not {}",
            fields.len(),
            values.len()
        )),
    }
}

/// Values of these types, if there are as many.
fn read_values(
    context: &Context,
    of: &[TypeId],
    items: &[Json],
    place: Place,
) -> Option<Result<Vec<Value>, String>> {
    let read = |(index, (ty, item)): (usize, (&TypeId, &Json))| {
        value(context, *ty, item, &format_args!("{place}[{index}]"))
    };
    let pairs = of.iter().zip(items).enumerate();
    (of.len() == items.len()).then(|| pairs.map(read).collect())
}

/// The bytes that hexadecimal digits, two for each, stand for.
pub fn unhex(text: &str) -> Option<Vec<u8>> {
    let digit = |byte: u8| (byte as char).to_digit(16).map(|digit| digit as u8);
    let pairs = text.as_bytes().chunks(2);
    pairs
        .map(|pair| Some((digit(pair[0])? << 4) | digit(*pair.get(1)?)?))
        .collect()
}

/// A JSON value as an error names it.
pub fn describe(json: &Json) -> String {
    match json {
        Json::Null => "null".to_owned(),
        Json::Bool(bool) => bool.to_string(),
        Json::Number(number) => format!("the number {number}"),
        Json::String(text) if text.chars().count() > 40 => {
            format!(
                "the string {:?}…",
                text.chars().take(40).collect::<String>()
            )
        }
        Json::String(text) => format!("the string {text:?}"),
        Json::Array(_) => "an array".to_owned(),
        Json::Object(_) => "an object".to_owned(),
    }
}
