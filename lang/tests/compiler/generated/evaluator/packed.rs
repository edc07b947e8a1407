//! Packed records, by the trees of their declarations.

use pasc_lang::ast::*;

use super::process::{Error, Evaluator, Flow, Result};
use crate::generated::data::values::V;

/// `i16` and its like: whether it has a sign, and its bytes.
fn number(name: &str) -> Option<(bool, usize)> {
    let bits: usize = name.get(1..)?.parse().ok()?;
    Some((name.starts_with('i'), bits / 8))
}

fn write_number(name: &str, little: bool, value: i64, out: &mut Vec<u8>) -> Option<()> {
    let (signed, bytes) = number(name)?;
    let (value, range) = (i128::from(value), 1i128 << (8 * bytes));
    let least = if signed { -range / 2 } else { 0 };
    if value < least || value >= least + range {
        return None;
    }
    let mut made = value.to_be_bytes()[16 - bytes..].to_vec();
    if little {
        made.reverse();
    }
    out.extend(made);
    Some(())
}

fn read_number(name: &str, little: bool, from: &mut &[u8]) -> Option<i64> {
    let (signed, bytes) = number(name)?;
    let mut taken = take(bytes, from)?.to_vec();
    if little {
        taken.reverse();
    }
    let value = taken
        .iter()
        .fold(0i128, |value, byte| value << 8 | i128::from(*byte));
    let is_negative = signed && taken[0] >= 0x80;
    let value = if is_negative {
        value - (1i128 << (8 * bytes))
    } else {
        value
    };
    value.try_into().ok()
}

fn take<'b>(length: usize, from: &mut &'b [u8]) -> Option<&'b [u8]> {
    let (taken, rest) = from.split_at_checked(length)?;
    *from = rest;
    Some(taken)
}

impl Evaluator<'_> {
    fn packed(&self, fits: impl Fn(&Fields) -> bool) -> (&Fields, bool) {
        let found = self.program.items.iter().find_map(|item| match &item.kind {
            ItemKind::Record(fields) if fields.byte_order.is_some() && fits(fields) => Some(fields),
            _ => None,
        });
        let fields = found.unwrap_or_else(|| panic!("no such packed record"));
        let order = fields.byte_order.as_ref().map(|order| order.text.as_str());
        (fields, order == Some("little_endian"))
    }

    /// `record.pack()`
    pub(crate) fn pack(&self, record: &V) -> Result<V> {
        let V::Record(values) = record else {
            panic!("{record:?} is no record")
        };
        let names = || values.iter().map(|value| &value.0);
        let (fields, little) =
            self.packed(|it| it.fields.iter().map(|it| &it.name.text).eq(names()));
        let mut out = Vec::new();
        let written = self.write_record((fields, little), record, &mut out);
        written
            .ok_or(Flow::Error(Error::DoesNotFit))
            .map(|()| V::Bytes(out))
    }

    fn write_record(
        &self,
        (fields, little): (&Fields, bool),
        record: &V,
        out: &mut Vec<u8>,
    ) -> Option<()> {
        let V::Record(values) = record else {
            panic!("{record:?} is no record")
        };
        let mut pairs = fields.fields.iter().zip(values);
        pairs.try_for_each(|(field, value)| self.write(&field.ty, little, &value.1, out))
    }

    fn write(&self, ty: &Type, little: bool, value: &V, out: &mut Vec<u8>) -> Option<()> {
        let (size, of) = match ty.form {
            TypeForm::Sized => (Some(ty.name.text.as_str()), &ty.arguments[0]),
            _ => (None, ty),
        };
        let mut content = Vec::new();
        let count = match value {
            V::Int(n) => return write_number(&of.name.text, little, *n, out),
            V::Bool(b) => {
                out.push(u8::from(*b));
                return Some(());
            }
            V::Option(None) => return write_number(&of.arguments[0].name.text, little, -1, out),
            V::Option(Some(inner)) => return self.write(&of.arguments[0], little, inner, out),
            V::Text(text) => {
                content.extend(text.as_bytes());
                content.len()
            }
            V::Bytes(bytes) => {
                content.extend(bytes);
                content.len()
            }
            V::List(items) => {
                for item in items {
                    self.write(&of.arguments[0], little, item, &mut content)?;
                }
                items.len()
            }
            V::Record(_) => {
                let inner = self.packed(|it| it.name.text == of.name.text);
                self.write_record(inner, value, &mut content)?;
                content.len()
            }
            other => panic!("{other:?} is not packed"),
        };
        match size {
            Some("null_terminated") if content.contains(&0) => return None,
            Some("null_terminated") => content.push(0),
            Some(digits) if number(digits).is_none() => {
                return (digits == count.to_string()).then(|| out.extend(content));
            }
            Some(size) => write_number(size, little, count as i64, out)?,
            None => {}
        }
        out.extend(content);
        Some(())
    }

    /// `Record.unpack(bytes)` or `Record.unpack(bytes, at)`
    pub(crate) fn unpack(&mut self, of: &str, arguments: &[Expr]) -> Result<V> {
        let V::Bytes(bytes) = self.expr(&arguments[0])? else {
            panic!("no bytes")
        };
        let place = arguments.get(1).map(|at| self.place(at)).transpose()?;
        let start = match &place {
            Some(place) => match self.at(place, false)? {
                V::Int(at) => usize::try_from(*at).unwrap_or(usize::MAX),
                other => panic!("{other:?} is no index"),
            },
            None => 0,
        };
        let inner = self.packed(|it| it.name.text == of);
        let read = bytes.get(start..).and_then(|mut rest| {
            let record = self.read_record(inner, &mut rest)?;
            Some((record, bytes.len() - rest.len()))
        });
        Ok(V::option(match (read, place) {
            (Some((record, end)), Some(place)) => {
                *self.at(&place, false)? = V::Int(end as i64);
                Some(record)
            }
            (Some((record, end)), None) if end == bytes.len() => Some(record),
            _ => None,
        }))
    }

    fn read_record(&self, (fields, little): (&Fields, bool), from: &mut &[u8]) -> Option<V> {
        let fields = fields.fields.iter();
        let values =
            fields.map(|it| Some((it.name.text.clone(), self.read(&it.ty, little, from)?)));
        values.collect::<Option<_>>().map(V::Record)
    }

    fn read(&self, ty: &Type, little: bool, from: &mut &[u8]) -> Option<V> {
        let (size, of) = match ty.form {
            TypeForm::Sized => (Some(ty.name.text.as_str()), &ty.arguments[0]),
            _ => (None, ty),
        };
        let name = of.name.text.as_str();
        if name == "option" {
            let inner = &of.arguments[0];
            let mut ahead = *from;
            if read_number(&inner.name.text, little, &mut ahead)? == -1 {
                *from = ahead;
                return Some(V::Option(None));
            }
            return self.read(inner, little, from).map(V::some);
        }
        let count = match size {
            None => None,
            Some("null_terminated") => Some(from.iter().position(|byte| *byte == 0)?),
            Some(size) => Some(match number(size) {
                Some(_) => usize::try_from(read_number(size, little, from)?).ok()?,
                None => size.parse().ok()?,
            }),
        };
        let value = match name {
            "bool" => V::Bool(match take(1, from)? {
                [0] => false,
                [1] => true,
                _ => return None,
            }),
            "text" => {
                V::Text(String::from_utf8(take(count.unwrap_or(from.len()), from)?.to_vec()).ok()?)
            }
            "bytes" => V::Bytes(take(count.unwrap_or(from.len()), from)?.to_vec()),
            "list" => {
                let mut items = Vec::new();
                while count.map_or(!from.is_empty(), |count| items.len() < count) {
                    items.push(self.read(&of.arguments[0], little, from)?);
                }
                V::List(items)
            }
            _ if number(name).is_some() => V::Int(read_number(name, little, from)?),
            _ => {
                let inner = self.packed(|it| it.name.text == name);
                let Some(count) = count else {
                    return self.read_record(inner, from);
                };
                let mut inside = take(count, from)?;
                let record = self.read_record(inner, &mut inside)?;
                return inside.is_empty().then_some(record);
            }
        };
        if size == Some("null_terminated") {
            take(1, from)?;
        }
        Some(value)
    }
}
