//! Values in the encoding of a message's body, which is what the reader produces and the writer takes.
//!
//! The encoding is that of [`pasc_vm::wire`], except that a value of a state may keep the order of its maps and sets.

use pasc_vm::types::{Type, TypeId, TypeTable};
use pasc_vm::{Float, Value};
use std::cmp::Ordering;

/// The bytes that are left to read. Each method returns `None` if they do not hold what it reads.
#[derive(Clone, Copy)]
pub struct Cursor<'b>(pub &'b [u8]);

impl<'b> Cursor<'b> {
    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (taken, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*taken)
    }

    pub fn int(&mut self) -> Option<i64> {
        self.take().map(i64::from_le_bytes)
    }

    pub(crate) fn float(&mut self) -> Option<Float> {
        Float::from_bits(self.int()?.cast_unsigned())
    }

    pub(crate) fn tag(&mut self) -> Option<usize> {
        self.take().map(|[tag]| usize::from(tag))
    }

    pub fn bool(&mut self) -> Option<bool> {
        self.tag().filter(|tag| *tag < 2).map(|tag| tag == 1)
    }

    /// The size of a collection. Only a set or map can have an entry without bytes, and at most one.
    pub fn count(&mut self) -> Option<usize> {
        let count = u32::from_le_bytes(self.take()?) as usize;
        (count <= self.0.len().max(1)).then_some(count)
    }

    pub fn bytes(&mut self) -> Option<&'b [u8]> {
        let length = self.count()?;
        self.0.split_off(..length)
    }

    pub fn text(&mut self) -> Option<&'b str> {
        str::from_utf8(self.bytes()?).ok()
    }

    pub fn value(&mut self, types: &TypeTable, ty: TypeId) -> Option<Value> {
        Some(match types.get(ty)? {
            Type::Int => Value::Int(self.int()?),
            Type::Duration => Value::Duration(self.int()?),
            Type::Float => Value::Float(self.float()?),
            Type::Bool => Value::Bool(self.bool()?),
            Type::Text => Value::Text(self.text()?.to_owned()),
            Type::Address => Value::Address(self.text()?.to_owned()),
            Type::Bytes => Value::Bytes(self.bytes()?.to_vec()),
            Type::List { element } => Value::List(self.elements(types, *element)?),
            Type::Set { element } | Type::OrderedSet { element } => {
                Value::Set(self.elements(types, *element)?)
            }
            Type::Map { key, value } | Type::OrderedMap { key, value } => {
                let entries = (0..self.count()?)
                    .map(|_| Some((self.value(types, *key)?, self.value(types, *value)?)));
                Value::Map(entries.collect::<Option<_>>()?)
            }
            Type::Record { fields, .. } => {
                Value::Record(self.values(types, fields.iter().map(|it| it.ty))?)
            }
            Type::Tuple { elements } => Value::Tuple(self.values(types, elements.iter().copied())?),
            Type::Option { value } => Value::Option(match self.bool()? {
                true => Some(self.value(types, *value)?.into()),
                false => None,
            }),
            Type::Enum { variants, .. } => {
                let tag = self.tag()?;
                let fields = variants.get(tag)?.fields.iter().copied();
                Value::Variant(tag as u32, self.values(types, fields)?)
            }
        })
    }

    fn elements(&mut self, types: &TypeTable, element: TypeId) -> Option<Vec<Value>> {
        let count = self.count()?;
        self.values(types, std::iter::repeat_n(element, count))
    }

    fn values(
        &mut self,
        types: &TypeTable,
        of: impl Iterator<Item = TypeId>,
    ) -> Option<Vec<Value>> {
        of.map(|ty| self.value(types, ty)).collect()
    }
}

/// Compares the values at the start of two cursors, as the language's `<` does.
pub(crate) fn compare(
    types: &TypeTable,
    ty: TypeId,
    mut left: Cursor,
    mut right: Cursor,
) -> Ordering {
    match types.get(ty) {
        Some(Type::Int | Type::Duration) => left.int().cmp(&right.int()),
        Some(Type::Text | Type::Bytes | Type::Address) => left.bytes().cmp(&right.bytes()),
        _ => left.value(types, ty).cmp(&right.value(types, ty)),
    }
}

pub(crate) fn push_count(count: usize, out: &mut Vec<u8>) {
    out.extend((count as u32).to_le_bytes());
}

pub(crate) fn push_bytes(bytes: &[u8], out: &mut Vec<u8>) {
    push_count(bytes.len(), out);
    out.extend_from_slice(bytes);
}

/// Keeps the order of maps and sets.
pub fn push_value(value: &Value, out: &mut Vec<u8>) {
    let parts = match value {
        Value::Int(int) | Value::Duration(int) => return out.extend(int.to_le_bytes()),
        Value::Float(float) => return out.extend(float.to_bits().to_le_bytes()),
        Value::Bool(bool) => return out.push(u8::from(*bool)),
        Value::Text(text) | Value::Address(text) => return push_bytes(text.as_bytes(), out),
        Value::Bytes(bytes) => return push_bytes(bytes, out),
        Value::Map(entries) => {
            push_count(entries.len(), out);
            let parts = entries.iter().flat_map(|(key, value)| [key, value]);
            return parts.for_each(|it| push_value(it, out));
        }
        Value::List(items) | Value::Set(items) => {
            push_count(items.len(), out);
            &items[..]
        }
        Value::Record(parts) | Value::Tuple(parts) => parts,
        Value::Option(content) => {
            out.push(u8::from(content.is_some()));
            content.as_deref().map_or(&[][..], std::slice::from_ref)
        }
        Value::Variant(tag, parts) => {
            out.push(*tag as u8);
            parts
        }
    };
    parts.iter().for_each(|it| push_value(it, out));
}
