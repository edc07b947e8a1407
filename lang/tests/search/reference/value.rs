//! Values, with their order, their encoding and their notation.
//!
//! Values share their parts through `Rc`. The only way to change a part is `Rc::make_mut`, which copies what is shared,
//! so no change can be seen through another value.

use std::cmp::Ordering;
use std::fmt;
use std::rc::Rc;

use pasc_vm::error::ErrorCode;

use super::Result;

#[derive(Clone, Debug)]
pub(crate) enum Value {
    /// The result of a statement, and the value of each key of a set.
    Nothing,
    Bool(bool),
    Int(i64),
    Duration(i64),
    Float(f64),
    /// A text or an address.
    Text(Rc<str>),
    Bytes(Rc<[u8]>),
    List(Rc<Vec<Value>>),
    /// A map or a set.
    Map(Map),
    /// A record, tuple, option or variant.
    Compound(Rc<Shape>, Rc<Vec<Value>>),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Map {
    pub(crate) entries: Rc<Vec<(Value, Value)>>,
    /// Whether the entries are sorted by key. Otherwise they are in the order of insertion.
    pub(super) is_ordered: bool,
}

/// What kind of compound a value is.
#[derive(Debug, Default)]
pub(crate) struct Shape {
    /// `Task`, `Progress.Done` or `some`; empty for a tuple.
    pub(crate) name: String,
    /// The names of a record's fields.
    pub(super) fields: Vec<String>,
    /// The number of a variant; 0 for `none` and 1 for `some`.
    pub(crate) variant: Option<u8>,
    /// Whether it is a record of the standard library.
    pub(super) is_library: bool,
}

impl Shape {
    /// The name without its enum or module.
    pub(super) fn plain_name(&self) -> &str {
        self.name.rsplit('.').next().unwrap()
    }
}

impl Map {
    pub(super) fn position(&self, key: &Value) -> Option<usize> {
        self.entries.iter().position(|entry| entry.0 == *key)
    }

    pub(super) fn get(&self, key: &Value) -> Option<Value> {
        Some(self.entries[self.position(key)?].1.clone())
    }

    /// Sets the value of a key, and returns whether the key is new.
    pub(super) fn insert(&mut self, key: Value, value: Value) -> bool {
        let known = self.position(&key);
        let entries = Rc::make_mut(&mut self.entries);
        match known {
            Some(at) => entries[at].1 = value,
            None if self.is_ordered => {
                let at = entries.partition_point(|entry| entry.0 < key);
                entries.insert(at, (key, value));
            }
            None => entries.push((key, value)),
        }
        known.is_none()
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = Value> {
        self.entries.iter().map(|entry| entry.0.clone())
    }

    fn sorted(&self) -> Vec<(Value, Value)> {
        let mut entries = self.entries.to_vec();
        entries.sort_by(|a, b| a.0.cmp(&b.0));
        entries
    }
}

impl Value {
    pub(super) fn float(number: f64) -> Result {
        match number.is_nan() {
            true => Err(ErrorCode::NotANumber.into()),
            false => Ok(Value::Float(number)),
        }
    }

    pub(super) fn count(count: usize) -> Value {
        Value::Int(count as i64)
    }

    pub(super) fn text(text: impl AsRef<str>) -> Value {
        Value::Text(text.as_ref().into())
    }

    pub(super) fn list(items: impl IntoIterator<Item = Value>) -> Value {
        Value::List(Rc::new(items.into_iter().collect()))
    }

    pub(super) fn tuple(parts: Vec<Value>) -> Value {
        Value::Compound(Rc::default(), parts.into())
    }

    pub(super) fn variant(name: String, number: usize, parts: Vec<Value>) -> Value {
        let shape = Shape {
            name,
            variant: Some(number as u8),
            ..Shape::default()
        };
        Value::Compound(shape.into(), parts.into())
    }

    pub(super) fn option(value: Option<Value>) -> Value {
        match value {
            None => Value::variant("none".into(), 0, Vec::new()),
            Some(value) => Value::variant("some".into(), 1, vec![value]),
        }
    }

    pub(super) fn is_true(&self) -> bool {
        *self == Value::Bool(true)
    }

    pub(super) fn int(&self) -> i64 {
        match self {
            Value::Int(number) | Value::Duration(number) => *number,
            _ => panic!("{self} is not a number"),
        }
    }

    /// This number as an index that is below `end`.
    pub(super) fn index(&self, end: usize) -> Result<usize> {
        let index = usize::try_from(self.int()).ok().filter(|at| *at < end);
        Ok(index.ok_or(ErrorCode::IndexOutOfRange)?)
    }

    pub(super) fn bytes(&self) -> &[u8] {
        match self {
            Value::Text(text) => text.as_bytes(),
            Value::Bytes(bytes) => bytes,
            _ => panic!("{self} is neither text nor bytes"),
        }
    }

    /// Text if this is text, and otherwise bytes.
    pub(super) fn like(&self, bytes: &[u8]) -> Result {
        Ok(match self {
            Value::Text(_) => Value::text(str::from_utf8(bytes).or(Err(ErrorCode::NotText))?),
            _ => Value::Bytes(bytes.into()),
        })
    }

    /// The elements of a list, set or `bytes`, or the keys of a map.
    pub(super) fn elements(&self) -> Vec<Value> {
        match self {
            Value::List(items) => items.to_vec(),
            Value::Map(map) => map.keys().collect(),
            Value::Bytes(bytes) => bytes.iter().map(|it| Value::Int((*it).into())).collect(),
            _ => panic!("{self} is not a collection"),
        }
    }

    /// The number of elements or bytes; 0 for other values.
    pub(super) fn len(&self) -> usize {
        match self {
            Value::Text(_) | Value::Bytes(_) => self.bytes().len(),
            Value::List(items) => items.len(),
            Value::Map(map) => map.entries.len(),
            _ => 0,
        }
    }

    /// Roughly how many steps it takes to build the value, with all that it holds.
    pub(super) fn cost(&self) -> usize {
        let inner: usize = match self {
            Value::List(parts) | Value::Compound(_, parts) => parts.iter().map(Value::cost).sum(),
            Value::Map(map) => map.entries.iter().map(|it| it.0.cost() + it.1.cost()).sum(),
            _ => 0,
        };
        self.len() + inner / 2
    }

    /// The shape and the parts of a compound.
    pub(crate) fn parts(&self) -> (&Shape, &[Value]) {
        match self {
            Value::Compound(shape, parts) => (shape, parts),
            _ => panic!("{self} has no parts"),
        }
    }

    /// The parts of a value that a `var` pattern has matched. The checker guarantees that it is still the same variant.
    pub(super) fn matched(&self, variant: Option<u8>) -> &[Value] {
        let (shape, parts) = self.parts();
        assert!(
            shape.variant == variant,
            "a `var` of a pattern is used after its value became {self}"
        );
        parts
    }

    /// Which part of a record or tuple has this name.
    pub(super) fn field(&self, name: &str) -> usize {
        let named = self.parts().0.fields.iter().position(|it| it == name);
        named.unwrap_or_else(|| name.parse().unwrap())
    }

    /// The value as it arrives in a message or parameter: with all sets and maps sorted.
    pub(crate) fn received(&self) -> Value {
        let all = |items: &[Value]| Rc::new(items.iter().map(Value::received).collect());
        match self {
            Value::List(items) => Value::List(all(items)),
            Value::Compound(shape, parts) => Value::Compound(shape.clone(), all(parts)),
            Value::Map(map) => {
                let entries = map.sorted().into_iter();
                let entries = Rc::new(entries.map(|(k, v)| (k, v.received())).collect());
                Value::Map(Map { entries, ..*map })
            }
            _ => self.clone(),
        }
    }

    /// The value in the format of `docs/reference/wire-format.md`.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.encode_into(&mut out);
        out
    }

    fn encode_into(&self, out: &mut Vec<u8>) {
        if let Value::Text(_) | Value::Bytes(_) | Value::List(_) | Value::Map(_) = self {
            out.extend((self.len() as u32).to_le_bytes());
        }
        match self {
            Value::Nothing => {}
            Value::Bool(value) => out.push(u8::from(*value)),
            Value::Int(number) | Value::Duration(number) => out.extend(number.to_le_bytes()),
            Value::Float(number) => out.extend(number.to_le_bytes()),
            Value::Text(_) | Value::Bytes(_) => out.extend(self.bytes()),
            Value::List(items) => items.iter().for_each(|item| item.encode_into(out)),
            Value::Map(map) => map.sorted().iter().for_each(|(key, value)| {
                key.encode_into(out);
                value.encode_into(out);
            }),
            Value::Compound(shape, parts) => {
                out.extend(shape.variant);
                parts.iter().for_each(|part| part.encode_into(out));
            }
        }
    }

    /// What `to_text()` and `"{…}"` give.
    pub(crate) fn to_text(&self) -> String {
        match self {
            Value::Text(text) => text.to_string(),
            // Like the language, `Debug` writes the fewest digits, with an exponent outside 1e-4..1e16.
            Value::Float(number) => format!("{number:?}"),
            _ => self.to_string(),
        }
    }
}

/// The operator `<`. The language compares sets and maps only for equality.
impl Ord for Value {
    fn cmp(&self, other: &Value) -> Ordering {
        use Value::*;
        match (self, other) {
            (Nothing, Nothing) => Ordering::Equal,
            (Bool(a), Bool(b)) => a.cmp(b),
            (Int(a), Int(b)) | (Duration(a), Duration(b)) => a.cmp(b),
            (Float(a), Float(b)) => a.partial_cmp(b).unwrap(),
            (Text(a), Text(b)) => a.cmp(b),
            (Bytes(a), Bytes(b)) => a.cmp(b),
            (List(a), List(b)) => a.cmp(b),
            (Map(a), Map(b)) => a.sorted().cmp(&b.sorted()),
            (Compound(s, a), Compound(t, b)) => (s.variant, a).cmp(&(t.variant, b)),
            _ => panic!("{self} and {other} have different types"),
        }
    }
}

impl PartialOrd for Value {
    fn partial_cmp(&self, other: &Value) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Value {
    fn eq(&self, other: &Value) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Value {}

/// The value as source code.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fn joined<T>(items: impl IntoIterator<Item = T>, show: impl Fn(T) -> String) -> String {
            items.into_iter().map(show).collect::<Vec<_>>().join(", ")
        }
        match self {
            Value::Nothing => Ok(()),
            Value::Bool(value) => write!(f, "{value}"),
            Value::Int(number) => write!(f, "{number}"),
            Value::Duration(micros) => write!(f, "{micros}us"),
            Value::Float(number) if number.is_finite() => write!(f, "{number:?}"),
            Value::Float(number) => write!(f, "({:?} / 0.0)", number.signum()),
            Value::Text(text) => {
                let escaped = text.chars().map(|character| match character {
                    '{' | '}' => format!("{character}{character}"),
                    '"' | '\\' | '\0'..' ' | '\x7f' => format!("\\x{:02x}", character as u8),
                    _ => character.to_string(),
                });
                write!(f, "\"{}\"", escaped.collect::<String>())
            }
            Value::Bytes(bytes) => {
                let escaped = bytes.escape_ascii().to_string();
                write!(f, "b\"{}\"", escaped.replace("\\'", "'"))
            }
            Value::List(items) => write!(f, "[{}]", joined(&**items, Value::to_string)),
            Value::Map(map) => {
                let entries = joined(&*map.entries, |entry| match entry {
                    (key, Value::Nothing) => key.to_string(),
                    (key, value) => format!("{key}: {value}"),
                });
                write!(f, "{{{entries}}}")
            }
            Value::Compound(shape, parts) => match shape.variant {
                Some(_) if parts.is_empty() => write!(f, "{}", shape.name),
                None if !shape.name.is_empty() => {
                    let fields = shape.fields.iter().zip(&**parts);
                    let fields = joined(fields, |(name, value)| format!("{name}: {value}"));
                    write!(f, "{} {{ {fields} }}", shape.name)
                }
                _ => write!(f, "{}({})", shape.name, joined(&**parts, Value::to_string)),
            },
        }
    }
}
