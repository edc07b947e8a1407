//! Reads JSON by type, straight into the bytes of a value.
//!
//! serde supplies the syntax, so the same code reads text and parsed JSON. A value of the wrong type does not stop the parser: it gives
//! a [`Mismatch`], and the rest of the enclosing array or object is still read. That way, a misspelt field is reported instead of the field
//! that it leaves missing.

mod arrays;
mod objects;
mod open;
mod usual;

use crate::near::did_you_mean;
use crate::notation::body::{Cursor, compare, push_bytes, push_value};
use crate::notation::describe;
use crate::notation::write::{is_decimal, is_named};
use crate::numbers;
use crate::phrase;
use crate::phrase::Phrase;
use crate::records::members::Raw;
use crate::spelling::dates::{self, is_date};
use crate::spelling::{self, Unreadable, cited};
use crate::time::{self, Zone};
use crate::unusable::brief;
use pasc_vm::program::FieldDefault;
use pasc_vm::program::abi::MAX_ADDRESS_BYTES;
use pasc_vm::types::{Type, TypeId, TypeTable};
use pasc_vm::{Float, Program, Value, wire};
use serde::de::{Deserialize, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;
use serde_json::{Number, Value as Json};
use std::cell::Cell;
use std::fmt::{self, Display};
use std::ops::Range;

pub use open::missing;

/// The most memory that defaults add to one value. Without a limit, a short list of `{}` could fill the memory.
const MAX_DEFAULT_BYTES: usize = 1 << 27;

/// Where JSON comes from, which decides a few details.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    /// A parameter, or a call of the library.
    Setting,
    /// A message of a trace. Integers may be in quotes, and options may be left out.
    Trace,
    /// A message that a run is expected to send.
    Expected,
    /// A message over HTTP. Integers may be in quotes, and a time of day needs its zone.
    Request,
    /// A value of a state. Integers may be in quotes, maps and sets keep their order, and any map may be an array of pairs.
    Dump,
}

/// What is the same for all parts of a value.
pub struct Context<'p> {
    pub(super) types: &'p TypeTable,
    defaults: &'p [FieldDefault],
    origin: Origin,
    /// Whether the JSON is still text. Otherwise its numbers were checked when it was parsed.
    is_text: bool,
    /// The memory of the defaults so far.
    default_bytes: Cell<usize>,
    /// The most significant digits of a `Decimal` that has been read from a float, and so may have been rounded.
    pub(super) float_digits: Cell<usize>,
}

impl<'p> Context<'p> {
    pub(super) fn new(
        types: &'p TypeTable,
        defaults: &'p [FieldDefault],
        origin: Origin,
    ) -> Context<'p> {
        Context {
            types,
            defaults,
            origin,
            is_text: false,
            default_bytes: Cell::new(0),
            float_digits: Cell::new(0),
        }
    }

    pub fn of(program: &'p Program, origin: Origin) -> Context<'p> {
        Context::new(&program.types, &program.lifetime.defaults, origin)
    }

    pub(crate) fn for_text(self) -> Context<'p> {
        Context {
            is_text: true,
            ..self
        }
    }

    fn is_message(&self) -> bool {
        matches!(
            self.origin,
            Origin::Trace | Origin::Expected | Origin::Request
        )
    }

    fn default(&self, record: TypeId, index: usize) -> Option<&FieldDefault> {
        self.defaults
            .iter()
            .find(|default| (default.record, default.field as usize) == (record, index))
    }

    /// Whether a field cannot be left out.
    pub fn is_required(&self, record: TypeId, index: usize) -> bool {
        let ty = self.types.get(self.types.fields(record)[index].ty);
        let may_be_none = self.origin == Origin::Trace && matches!(ty, Some(Type::Option { .. }));
        !may_be_none && self.default(record, index).is_none()
    }

    /// Appends the value of a field that is left out.
    fn push_default(&self, record: TypeId, index: usize, out: &mut Vec<u8>) -> Outcome {
        let field = &self.types.fields(record)[index];
        let value = match self.default(record, index) {
            Some(default) => &default.value,
            None if !self.is_required(record, index) => &Value::Option(None),
            None => return refuse(format!("the field `{}` is missing", field.name)),
        };
        self.count_default(memory(value))?;
        if self.is_message() {
            return wire::encode_value(self.types, field.ty, value, out).or_else(refuse);
        }
        push_value(value, out);
        Ok(())
    }

    #[inline]
    fn count_default(&self, memory: usize) -> Outcome {
        self.default_bytes.update(|sum| sum + memory);
        if self.default_bytes.get() > MAX_DEFAULT_BYTES {
            return refuse(format!(
                "too large; defaults add at most {MAX_DEFAULT_BYTES} bytes to a value"
            ));
        }
        Ok(())
    }

    /// The value at the start of these bytes, as an error shows it.
    fn show(&self, ty: TypeId, bytes: &[u8]) -> String {
        let value = Cursor(bytes).value(self.types, ty);
        value.map_or_else(String::new, |it| {
            brief(&it.display(self.types, ty)).to_string()
        })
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

/// Why a value does not fit its type. It starts with the place inside the value, as in `.votes[3]: expected int, found true`.
pub struct Mismatch(pub Phrase);

impl Mismatch {
    #[cold]
    fn new(why: impl Into<Phrase>) -> Mismatch {
        let why = why.into();
        Mismatch(phrase!(": {}", why))
    }

    /// The same, seen from the value that holds this one at `step`.
    #[cold]
    fn within(self, step: impl Display) -> Mismatch {
        Mismatch(phrase!("{step}{}", self.0))
    }
}

pub(crate) type Outcome<T = ()> = Result<T, Mismatch>;

#[cold]
fn refuse<T>(why: impl Into<Phrase>) -> Outcome<T> {
    Err(Mismatch::new(why))
}

/// Reads one value of a type, and appends its bytes.
pub struct Typed<'a> {
    context: &'a Context<'a>,
    ty: TypeId,
    out: &'a mut Vec<u8>,
    /// Set inside a field of another system's record.
    open: Option<open::Open<'a>>,
}

impl<'a> Typed<'a> {
    pub fn new(context: &'a Context<'a>, ty: TypeId, out: &'a mut Vec<u8>) -> Typed<'a> {
        Typed {
            context,
            ty,
            out,
            open: None,
        }
    }

    fn part(&mut self, ty: TypeId) -> Typed<'_> {
        Typed {
            open: self.open,
            ..Typed::new(self.context, ty, self.out)
        }
    }

    /// The type of a value that is not `null`. An option that does not name its content stands for that content.
    fn present(&mut self) -> Option<&'a Type> {
        let types = self.context.types;
        match types.get(self.ty)? {
            Type::Option { value } if !is_named(types, *value) => {
                self.out.push(1);
                self.ty = *value;
                types.get(*value)
            }
            other => Some(other),
        }
    }

    #[cold]
    fn wrong<T>(&self, found: impl Into<Json>) -> Outcome<T> {
        let (expected, found) = (self.context.types.name(self.ty), describe(&found.into()));
        refuse(format!("expected {expected}, found {found}"))
    }

    fn push_word(&mut self, word: i64) -> Outcome {
        self.out.extend(word.to_le_bytes());
        Ok(())
    }

    fn number(mut self, number: Number) -> Outcome {
        let float = || number.as_f64().and_then(Float::new);
        match self.present() {
            Some(Type::Int | Type::Duration) if let Some(int) = number.as_i64() => {
                self.push_word(int)
            }
            Some(Type::Int | Type::Duration) if number.is_u64() => {
                let name = self.context.types.name(self.ty);
                refuse(format!(
                    "{number} is outside of {name}, which ends at {}",
                    i64::MAX
                ))
            }
            Some(Type::Float) if let Some(float) = float() => {
                self.push_word(float.to_bits().cast_signed())
            }
            _ => self.wrong(number),
        }
    }

    fn string(mut self, text: &str) -> Outcome {
        let origin = self.context.origin;
        let takes_quoted = matches!(origin, Origin::Trace | Origin::Request | Origin::Dump);
        match self.present() {
            Some(Type::Address)
                if self.context.is_message() && !(1..=MAX_ADDRESS_BYTES).contains(&text.len()) =>
            {
                refuse(format!("an address has 1 to {MAX_ADDRESS_BYTES} bytes"))
            }
            Some(Type::Text | Type::Address | Type::Bytes) => {
                push_bytes(text.as_bytes(), self.out);
                Ok(())
            }
            Some(Type::Int | Type::Duration)
                if takes_quoted && let Some(int) = plain_integer(text) =>
            {
                self.push_word(int)
            }
            Some(Type::Duration) => {
                let zone = if origin == Origin::Request {
                    Zone::Required
                } else {
                    Zone::Optional
                };
                self.push_word(time::micros(text, zone).or_else(refuse)?)
            }
            Some(Type::Float) if let Some(float) = numbers::float(text) => {
                self.push_word(float.to_bits().cast_signed())
            }
            Some(Type::Enum { .. }) => {
                let fields = self.variant(text)?;
                check_carries(text, fields, 0)
            }
            Some(ty) if is_date(self.context.types, ty) => match dates::plain(text) {
                Some(date) => date.into_iter().try_for_each(|part| self.push_word(part)),
                None => refuse(format!("{} {}", cited(text), Unreadable::NotDate.problem())),
            },
            _ => self.wrong(text),
        }
    }

    /// The type of the value, or the content of an option.
    fn content(&self) -> Option<&'a Type> {
        let types = self.context.types;
        match types.get(self.ty)? {
            Type::Option { value } => types.get(*value),
            ty => Some(ty),
        }
    }

    /// Reads a value of a numeric type from its text, against which a number is checked.
    #[inline]
    fn written_number(mut self, ty: &Type, json: &str) -> Outcome {
        let word = match ty {
            Type::Float => numbers::float(json).map(|float| float.to_bits().cast_signed()),
            _ => plain_integer(json),
        };
        let Some(word) = word else {
            return self.nested(json);
        };
        self.present();
        self.push_word(word)
    }

    /// Reads a `Decimal` from its digits, which serde would round to a float, or else as a record.
    fn decimal(mut self, json: &str) -> Outcome {
        if json.starts_with(['{', 'n']) {
            return self.nested(json);
        }
        if !self.context.is_text && !json.starts_with('"') && json.contains(['.', 'e']) {
            let digits = json
                .split('e')
                .next()
                .unwrap_or(json)
                .replace(['-', '.'], "");
            let most = &self.context.float_digits;
            most.set(most.get().max(digits.trim_matches('0').len().max(1)));
        }
        let text = Raw::Json(json).text().or_else(refuse)?;
        let parts = spelling::numbers::Number::plain(&text).and_then(|number| number.decimal());
        let parts = parts.or_else(|why| refuse(format!("{} {}", cited(&text), why.problem())))?;
        self.present();
        parts.into_iter().try_for_each(|part| self.push_word(part))
    }

    /// Appends the tag of a variant, and returns the types that it carries.
    fn variant(&mut self, name: &str) -> Outcome<&'a [TypeId]> {
        let types = self.context.types;
        let variants = types.variants(self.ty);
        let found = match self.open {
            Some(open) => open.rules.variant(types, self.ty, name).or_else(refuse),
            None => Ok(variants.iter().position(|variant| variant.name == name)),
        };
        let Some(tag) = found? else {
            let hint = did_you_mean(name, variants.iter().map(|it| it.name.as_str()));
            return refuse(format!(
                "{} has no variant {}{hint}",
                types.name(self.ty),
                cited(name)
            ));
        };
        self.out.push(tag as u8);
        Ok(&variants[tag].fields)
    }

    /// Leaves room for the size of a collection, and returns where its entries start.
    fn open(&mut self) -> usize {
        self.out.extend([0; 4]);
        self.out.len()
    }

    fn close(&mut self, start: usize, count: usize) {
        self.out[start - 4..start].copy_from_slice(&(count as u32).to_le_bytes());
    }

    /// Closes a set or map, whose entries each begin with their key.
    fn close_sorted(
        &mut self,
        start: usize,
        key: TypeId,
        noun: &str,
        entries: &mut [Range<usize>],
    ) -> Outcome {
        self.close(start, entries.len());
        let (types, bytes) = (self.context.types, &self.out[..]);
        let at = |entry: &Range<usize>| Cursor(&bytes[entry.clone()]);
        let order =
            |left: &Range<usize>, right: &Range<usize>| compare(types, key, at(left), at(right));
        if entries.is_sorted_by(|left, right| order(left, right).is_lt()) {
            return Ok(());
        }
        entries.sort_by(order);
        if let Some(pair) = entries.windows(2).find(|it| order(&it[0], &it[1]).is_eq()) {
            return refuse(format!(
                "the {noun} {} occurs twice",
                self.context.show(key, at(&pair[0]).0)
            ));
        }
        if self.context.origin != Origin::Dump || types.get(self.ty).is_some_and(Type::is_sorted) {
            self.arrange(start, entries.iter().cloned());
        }
        Ok(())
    }

    /// Replaces the bytes from `start` on with these parts of them.
    fn arrange(&mut self, start: usize, parts: impl Iterator<Item = Range<usize>>) {
        let end = self.out.len();
        parts.for_each(|part| self.out.extend_from_within(part));
        self.out.drain(start..end);
    }
}

/// An integer as the writer spells it, without `+` or leading zeros.
fn plain_integer(text: &str) -> Option<i64> {
    let is_plain = !matches!(
        text.as_bytes(),
        [b'+', ..] | [b'-', b'0', ..] | [b'0', _, ..]
    );
    numbers::int(text).filter(|_| is_plain)
}

fn check_carries(variant: &str, fields: &[TypeId], found: usize) -> Outcome {
    match fields.len() {
        expected if expected == found => Ok(()),
        expected => refuse(format!(
            "the variant `{variant}` carries {expected} values, not {found}"
        )),
    }
}

impl<'de> DeserializeSeed<'de> for Typed<'_> {
    type Value = Outcome;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Outcome, D::Error> {
        if let Some(open) = self.open {
            let json = <&RawValue>::deserialize(deserializer)?;
            let target = open.rules.target(self.context.types, self.ty);
            return Ok(self.open_element(open, target, &Raw::Json(json.get()).into()));
        }
        let context = self.context;
        match self.content() {
            Some(ty @ (Type::Int | Type::Duration | Type::Float)) if context.is_text => {
                Ok(self.written_number(ty, <&RawValue>::deserialize(deserializer)?.get()))
            }
            Some(ty) if is_decimal(context.types, ty) => {
                Ok(self.decimal(Box::<RawValue>::deserialize(deserializer)?.get()))
            }
            _ => deserializer.deserialize_any(self),
        }
    }
}

impl<'de> Visitor<'de> for Typed<'_> {
    type Value = Outcome;

    fn expecting(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Outcome, E> {
        let is_option = matches!(self.context.types.get(self.ty), Some(Type::Option { .. }));
        self.out.push(0);
        Ok(if is_option { Ok(()) } else { self.wrong(()) })
    }

    fn visit_bool<E>(mut self, value: bool) -> Result<Outcome, E> {
        let is_bool = matches!(self.present(), Some(Type::Bool));
        self.out.push(u8::from(value));
        Ok(if is_bool { Ok(()) } else { self.wrong(value) })
    }

    fn visit_i64<E>(self, value: i64) -> Result<Outcome, E> {
        Ok(self.number(value.into()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Outcome, E> {
        Ok(self.number(value.into()))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Outcome, E> {
        Ok(match Number::from_f64(value) {
            Some(number) => self.number(number),
            None => self.wrong(value),
        })
    }

    fn visit_str<E>(self, value: &str) -> Result<Outcome, E> {
        Ok(self.string(value))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<Outcome, A::Error> {
        self.array(items)
    }

    fn visit_map<A: MapAccess<'de>>(self, entries: A) -> Result<Outcome, A::Error> {
        self.object(entries)
    }
}
