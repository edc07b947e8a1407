//! Writes JSON by type, straight from the bytes of a value.

use super::body::{Cursor, compare, push_value};
use crate::notation::places::Places;
use crate::notation::words::{Word, any_word};
use crate::numbers::{append_int, confirm, push_float};
use crate::spelling::dates::{self, is_date};
use crate::spelling::numbers::write_decimal;
use crate::spelling::times::{self, Durations};
use pasc_vm::program::abi::MAX_ADDRESS_BYTES;
pub use pasc_vm::program::decimal::is_decimal;
use pasc_vm::types::{Type, TypeId, TypeTable};
use pasc_vm::{Float, Value};
use serde_json::Value as Json;
use std::fmt::Write;

/// Appends the JSON of a value of type `ty`.
pub fn write(types: &TypeTable, ty: TypeId, value: &Value, out: &mut String) {
    write_as(Style::Plain, types, ty, value, out);
}

/// JavaScript and jq hold numbers as doubles, so they round larger integers.
const MAX_EXACT_INTEGER: u64 = (1 << 53) - 1;

/// How to write the values that other tools would change. A `Decimal` is `"19.99"` and a `Date` is `"2030-01-31"`, unless the style
/// says otherwise. An invalid one stays a record, so two values of one type never look the same.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Style {
    Plain,
    Http(Dialect),
    /// Only what JavaScript or jq would change has another form. Large integers and `-0.0` are in quotes. A map with a numeric key is an
    /// array of pairs, because JavaScript sorts such keys.
    Portable,
    /// For results: a `Decimal` is a number, and a duration has this form.
    People(Durations),
    /// Each duration is a time or a length, as its size suggests.
    Snapshot,
}

/// What the callers of a service expect.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Dialect {
    /// Also durations.
    pub quotes_integers: bool,
    pub decimals_are_records: bool,
    pub dates_are_records: bool,
}

impl Style {
    fn dialect(self) -> Dialect {
        match self {
            Style::Http(dialect) => dialect,
            _ => Dialect::default(),
        }
    }

    fn durations(self) -> Durations {
        match self {
            Style::People(durations) => durations,
            Style::Snapshot => Durations::Auto,
            Style::Plain | Style::Http(_) | Style::Portable => Durations::Micros,
        }
    }

    fn quotes(self, int: i64) -> bool {
        self.dialect().quotes_integers
            || self == Style::Portable && int.unsigned_abs() > MAX_EXACT_INTEGER
    }
}

/// A field, or a part of a tuple, variant or map: the address of the type that has it, and its number there.
type Field = (usize, usize);

/// What [`Durations::Auto`] has chosen for each field, by its first value.
#[derive(Default)]
pub struct Forms(Vec<(Field, Durations)>);

impl Forms {
    fn choose(&mut self, field: Field, micros: i64) -> Durations {
        let known = self
            .0
            .iter()
            .find(|(known, _)| *known == field)
            .map(|(_, form)| *form);
        known.unwrap_or_else(|| {
            let form = Durations::suggested_by(micros);
            self.0.push((field, form));
            form
        })
    }
}

/// Like [`write()`], in any style.
pub fn write_as(style: Style, types: &TypeTable, ty: TypeId, value: &Value, out: &mut String) {
    let mut bytes = Vec::new();
    push_value(value, &mut bytes);
    let mut writer = Writer {
        style,
        types,
        places: Places::default(),
        forms: &mut Forms::default(),
        field: Field::default(),
        is_message: false,
        input: Cursor(&bytes),
        out,
        has_invalid_date: false,
    };
    // A simple value says itself what it is, and callers may rely on that.
    match value {
        Value::Duration(_) => writer.value_of(&Type::Duration),
        Value::Int(_) => writer.value_of(&Type::Int),
        Value::Float(_) => writer.value_of(&Type::Float),
        Value::Bool(_) => writer.value_of(&Type::Bool),
        Value::Text(_) | Value::Address(_) => writer.value_of(&Type::Text),
        Value::Bytes(_) => writer.value_of(&Type::Bytes),
        _ => writer.value(ty),
    };
}

/// Appends the JSON of a message's body. If the bytes are no value of this type, the result is `None`, and `out` is incomplete.
pub fn write_body(
    style: Style,
    types: &TypeTable,
    ty: TypeId,
    body: &[u8],
    out: &mut String,
) -> Option<()> {
    let written = write_first(
        style,
        Places::default(),
        &mut Forms::default(),
        types,
        ty,
        Cursor(body),
        out,
    )?;
    (written.bytes == body.len()).then_some(())
}

/// About a value that has been written.
pub struct Written {
    /// The length of its encoding.
    pub bytes: usize,
    /// Whether it has a `Date` that does not exist.
    pub has_invalid_date: bool,
}

/// Like [`write_body`], for the value that the bytes start with.
pub fn write_first(
    style: Style,
    places: Places,
    forms: &mut Forms,
    types: &TypeTable,
    ty: TypeId,
    input: Cursor,
    out: &mut String,
) -> Option<Written> {
    let mut writer = Writer {
        style,
        types,
        places,
        forms,
        field: Field::default(),
        is_message: true,
        input,
        out,
        has_invalid_date: false,
    };
    writer.value(ty)?;
    Some(Written {
        bytes: input.0.len() - writer.input.0.len(),
        has_invalid_date: writer.has_invalid_date,
    })
}

struct Writer<'a> {
    style: Style,
    types: &'a TypeTable,
    places: Places<'a>,
    forms: &'a mut Forms,
    field: Field,
    /// In a message, keys must ascend and addresses cannot be empty.
    is_message: bool,
    input: Cursor<'a>,
    out: &'a mut String,
    has_invalid_date: bool,
}

impl<'a> Writer<'a> {
    fn value(&mut self, ty: TypeId) -> Option<()> {
        self.value_of(self.types.get(ty)?)
    }

    fn value_of(&mut self, ty: &'a Type) -> Option<()> {
        if self.readable(ty).is_some() {
            return Some(());
        }
        let owner = std::ptr::from_ref(ty).addr();
        match ty {
            Type::Int | Type::Duration => {
                let int = self.input.int()?;
                self.word(self.style.quotes(int), |out| append_int(int, out));
            }
            Type::Float => {
                let float = self.input.float()?;
                let start = self.out.len();
                self.word(self.quotes(float), |out| push_float(float, out));
                self.places.pad(start, self.out);
            }
            Type::Bool => *self.out += if self.input.bool()? { "true" } else { "false" },
            Type::Text => quote(self.input.text()?, self.out),
            Type::Address => {
                let is_valid =
                    |it: &&str| !self.is_message || (1..=MAX_ADDRESS_BYTES).contains(&it.len());
                quote(self.input.text().filter(is_valid)?, self.out);
            }
            Type::Bytes => {
                let bytes = self.input.bytes()?;
                match str::from_utf8(bytes) {
                    Ok(text) => quote(text, self.out),
                    Err(_) => self.out.extend(["{\"hex\": \"", &hex(bytes), "\"}"]),
                }
            }
            Type::List { element } => {
                let count = self.input.count()?;
                self.array(std::iter::repeat_n((*element, self.field), count))?;
            }
            Type::Set { element } | Type::OrderedSet { element } => self.set(*element)?,
            Type::Map { key, value } | Type::OrderedMap { key, value } => {
                self.map(owner, *key, *value)?
            }
            Type::Record { name, fields } => {
                if is_date(self.types, ty) {
                    let mut ahead = self.input;
                    let date = [ahead.int()?, ahead.int()?, ahead.int()?];
                    self.has_invalid_date |= dates::valid(date).is_none();
                }
                let places = self.places;
                self.out.push('{');
                for (index, field) in fields.iter().enumerate() {
                    separate(index, self.out);
                    quote(&field.name, self.out);
                    *self.out += ": ";
                    self.places = places.of_field(name, &field.name);
                    self.field = (owner, index);
                    self.value(field.ty)?;
                }
                self.places = places;
                self.out.push('}');
            }
            Type::Tuple { elements } => self.parts(elements)?,
            Type::Option { value } => match self.input.bool()? {
                false => *self.out += "null",
                true if is_named(self.types, *value) => {
                    self.named("some", |it| it.value(*value))?
                }
                true => self.value(*value)?,
            },
            Type::Enum { variants, .. } => {
                let variant = variants.get(self.input.tag()?)?;
                match &variant.fields[..] {
                    [] => quote(&variant.name, self.out),
                    fields => self.named(&variant.name, |it| it.parts(fields))?,
                }
            }
        }
        Some(())
    }

    /// Writes a duration, a `Decimal` or a `Date` as one word. Returns `None`, and does nothing, if it has no such form.
    fn readable(&mut self, ty: &Type) -> Option<()> {
        let (mut input, dialect) = (self.input, self.style.dialect());
        match ty {
            Type::Duration if self.style.durations() != Durations::Micros => {
                let micros = input.int()?;
                let form = match self.style {
                    Style::People(Durations::Auto) => self.forms.choose(self.field, micros),
                    style => style.durations(),
                };
                self.word(true, |out| times::write(micros, form, out));
            }
            Type::Record { .. } if is_decimal(self.types, ty) && !dialect.decimals_are_records => {
                let [whole, fraction] = [input.int()?, input.int()?];
                if matches!(self.style, Style::People(_)) {
                    write_decimal(whole, fraction, self.places.count, self.out)?;
                } else {
                    let mut digits = String::new();
                    write_decimal(whole, fraction, 0, &mut digits)?;
                    quote(&digits, self.out);
                }
            }
            Type::Record { .. } if is_date(self.types, ty) && !dialect.dates_are_records => {
                let date = dates::valid([input.int()?, input.int()?, input.int()?])?;
                self.word(true, |out| dates::write(date, out));
            }
            _ => return None,
        }
        self.input = input;
        Some(())
    }

    fn quotes(&self, float: Float) -> bool {
        !float.get().is_finite()
            || self.style == Style::Portable && float.to_bits() == (-0f64).to_bits()
    }

    fn word(&mut self, is_quoted: bool, write: impl FnOnce(&mut String)) {
        if is_quoted {
            self.out.push('"');
        }
        write(self.out);
        if is_quoted {
            self.out.push('"');
        }
    }

    /// An object with one key.
    fn named(&mut self, name: &str, content: impl FnOnce(&mut Self) -> Option<()>) -> Option<()> {
        self.out.push('{');
        quote(name, self.out);
        *self.out += ": ";
        content(self)?;
        self.out.push('}');
        Some(())
    }

    fn parts(&mut self, types: &[TypeId]) -> Option<()> {
        let fields = (0..).map(|index| (types.as_ptr().addr(), index));
        self.array(types.iter().copied().zip(fields))
    }

    fn array(&mut self, of: impl Iterator<Item = (TypeId, Field)>) -> Option<()> {
        self.out.push('[');
        for (index, (ty, field)) in of.enumerate() {
            separate(index, self.out);
            self.field = field;
            self.value(ty)?;
        }
        self.out.push(']');
        Some(())
    }

    /// Checks that the next key may follow the `last` one, and makes it the last.
    fn ascends(&self, key: TypeId, last: &mut Option<Cursor<'a>>) -> Option<()> {
        let last = last.replace(self.input).filter(|_| self.is_message);
        let is_lower = |last| compare(self.types, key, last, self.input).is_lt();
        last.is_none_or(is_lower).then_some(())
    }

    fn set(&mut self, element: TypeId) -> Option<()> {
        let mut last = None;
        self.out.push('[');
        for index in 0..self.input.count()? {
            separate(index, self.out);
            self.ascends(element, &mut last)?;
            self.value(element)?;
        }
        self.out.push(']');
        Some(())
    }

    fn map(&mut self, owner: usize, key: TypeId, value: TypeId) -> Option<()> {
        let (count, mut last) = (self.input.count()?, None);
        let would_move = self.style == Style::Portable
            && count > 1
            && self.has_numeric_key(count, key, value)?;
        let is_object = has_text_keys(self.types, key) && !would_move;
        self.out.push(if is_object { '{' } else { '[' });
        for index in 0..count {
            separate(index, self.out);
            self.ascends(key, &mut last)?;
            if is_object {
                self.key(key)?;
                *self.out += ": ";
                self.field = (owner, 1);
                self.value(value)?;
            } else {
                self.array([(key, (owner, 0)), (value, (owner, 1))].into_iter())?;
            }
        }
        self.out.push(if is_object { '}' } else { ']' });
        Some(())
    }

    fn key(&mut self, ty: TypeId) -> Option<()> {
        match self.types.get(ty)? {
            Type::Int => {
                let int = self.input.int()?;
                self.word(true, |out| append_int(int, out));
            }
            Type::Bool => quote(&self.input.bool()?.to_string(), self.out),
            _ => self.value(ty)?,
        }
        Some(())
    }

    fn has_numeric_key(&self, count: usize, key: TypeId, value: TypeId) -> Option<bool> {
        let mut ahead = self.input;
        for _ in 0..count {
            match ahead.value(self.types, key)? {
                Value::Text(text) | Value::Address(text) if text.parse::<u32>().is_err() => {}
                _ => return Some(!matches!(self.types.get(key)?, Type::Bool)),
            }
            ahead.value(self.types, value)?;
        }
        Some(false)
    }
}

fn separate(index: usize, out: &mut String) {
    if index > 0 {
        out.push_str(", ");
    }
}

/// Whether an option that holds values of the type names them, so that `null` stays clear.
pub fn is_named(types: &TypeTable, content: TypeId) -> bool {
    matches!(types.get(content), Some(Type::Option { .. }))
}

/// Whether maps with these keys are JSON objects.
pub(crate) fn has_text_keys(types: &TypeTable, key: TypeId) -> bool {
    matches!(
        types.get(key),
        Some(Type::Int | Type::Bool | Type::Text | Type::Address)
    )
}

/// Appends a JSON string.
#[inline]
pub fn quote(text: &str, out: &mut String) {
    if any_word(text.as_bytes(), needing_escapes) {
        return quote_with_escapes(text, out);
    }
    out.push('"');
    out.push_str(text);
    out.push('"');
}

#[cold]
fn quote_with_escapes(text: &str, out: &mut String) {
    out.push_str(&Json::from(text).to_string());
}

/// Finds the bytes that a JSON string must escape.
#[inline]
pub fn needing_escapes(word: Word) -> u64 {
    word.below(b' ') | word.equal_to(b'"') | word.equal_to(b'\\')
}

/// Two digits for each byte.
pub fn hex(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len() * 2);
    for byte in bytes {
        let _ = write!(text, "{byte:02x}");
    }
    confirm(super::unhex(&text).as_deref() == Some(bytes));
    text
}
