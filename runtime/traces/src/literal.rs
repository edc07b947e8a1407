//! Writes values as source code that the compiler reads back, and for people.
//!
//! People see the source code, except that dates, times and durations look as they do in results, and invisible characters are escaped.
//! That step works on the text, because paths and runtime errors exist only as source code.

use crate::invisible;
use crate::spelling::dates::{self, is_date};
use crate::spelling::times::write_for_people;
use crate::time::{self, Zone};
use pasc_vm::Value;
use pasc_vm::error::{ErrorCode, RuntimeError};
use pasc_vm::program::decimal::is_decimal;
use pasc_vm::types::{Type, TypeId, TypeTable};

const UNITS: [(&str, i64); 5] = [
    ("d", 86_400_000_000),
    ("h", 3_600_000_000),
    ("m", 60_000_000),
    ("s", 1_000_000),
    ("ms", 1000),
];

/// A value for people.
pub fn literal(types: &TypeTable, ty: TypeId, value: &Value) -> String {
    readable(&source(types, ty, value))
}

/// Whether people see a record as one word, so that a difference must not name its fields.
pub fn is_one_word(types: &TypeTable, ty: TypeId) -> bool {
    types
        .get(ty)
        .is_some_and(|ty| is_decimal(types, ty) || is_date(types, ty))
}

/// A runtime error for people. Tests can expect the text of its cause, so that stays as the machine wrote it.
pub fn error_text(error: &RuntimeError) -> String {
    let mut shown = error.clone();
    shown.message = readable(&error.message);
    if let (ErrorCode::MissingKey, [key]) = (error.code, &error.values[..])
        && readable(key) != *key
    {
        shown.source_line += &format!("\n   = the map has no {}", readable(key));
    }
    if error.code == ErrorCode::MissingKey {
        shown.source_line += "\n   = hint: if the key can be missing, change it with `map.entry(key, 0) += …`, or read it with `map.get_or(key, 0)`";
    }
    if let (ErrorCode::Assertion, [message]) = (error.code, &error.values[..])
        && let Some(hint) = crate::spelling::zones::hint_for(message)
    {
        shown.source_line += &format!("\n   = {hint}");
    }
    // The message of an `assert` can hold a cell, which must not pass for lines of the error.
    shown
        .values
        .iter_mut()
        .for_each(|value| *value = value.replace('\r', "\\r").replace('\n', "\\n"));
    shown.to_string()
}

/// The source code of a value or a path, for people.
pub fn readable(source: &str) -> String {
    invisible::escaped(&rewritten(source, |word, rest, out| {
        if word == "Date" {
            let (fields, rest) = rest.strip_prefix(" { year: ")?.split_once(" }")?;
            let (year, fields) = fields.split_once(", month: ")?;
            let (month, day) = fields.split_once(", day: ")?;
            dates::write(
                dates::valid([year.parse().ok()?, month.parse().ok()?, day.parse().ok()?])?,
                out,
            );
            return Some(rest);
        }
        if !word.ends_with(['s', 'm', 'h', 'd']) {
            return None;
        }
        write_for_people(time::duration(word)?, out);
        Some(rest)
    }))
}

/// Turns a path that [`readable`] has written back into source code. Any other expression stays as it is.
pub fn source_of(readable: &str) -> String {
    rewritten(readable, |word, rest, out| {
        if let Some([year, month, day]) = dates::plain(word) {
            *out += &format!("Date {{ year: {year}, month: {month}, day: {day} }}");
        } else if word.ends_with('Z') {
            *out += &duration(time::micros(word, Zone::Required).ok()?);
        } else {
            return None;
        }
        Some(rest)
    })
}

/// Copies source code, and turns the escapes of invisible characters into those characters. `replace` gets each word outside quotes, and the
/// text after it. If it appends a replacement, it returns where to go on.
fn rewritten<'t>(
    mut text: &'t str,
    replace: impl Fn(&str, &'t str, &mut String) -> Option<&'t str>,
) -> String {
    let mut out = String::new();
    let mut is_quoted = false;
    while let Some(first) = text.chars().next() {
        let mut length = first.len_utf8();
        match first {
            '"' => is_quoted = !is_quoted,
            '\\' if let Some((character, length)) = invisible::first_escaped(text) => {
                out.push(character);
                text = &text[length..];
                continue;
            }
            '\\' => length += text[1..].chars().next().map_or(0, char::len_utf8),
            _ if is_quoted => {}
            _ => {
                let end = text.find(|next: char| !next.is_alphanumeric() && !"_.:-".contains(next));
                let word = text[..end.unwrap_or(text.len())].trim_end_matches(':');
                if let Some(rest) = replace(word, &text[word.len()..], &mut out) {
                    text = rest;
                    continue;
                }
                length = length.max(word.len());
            }
        }
        out += &text[..length];
        text = &text[length..];
    }
    out
}

/// Snapshots of format 2 have this text in their paths, so it cannot change.
pub fn source(types: &TypeTable, ty: TypeId, value: &Value) -> String {
    let of = |ty: TypeId, value: &Value| source(types, ty, value);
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

pub fn text(text: &str) -> String {
    let escaped = text.chars().map(|it| match it {
        '{' | '}' => format!("{it}{it}"),
        _ if it.is_ascii() && it != '\'' => (it as u8).escape_ascii().to_string(),
        _ => it.to_string(),
    });
    format!("\"{}\"", String::from_iter(escaped))
}

pub fn duration(micros: i64) -> String {
    match UNITS.iter().find(|unit| micros % unit.1 == 0) {
        _ if micros == 0 => "0s".to_owned(),
        Some((unit, size)) => format!("{}{unit}", micros / size),
        None => format!("{micros}us"),
    }
}
