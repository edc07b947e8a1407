//! Packed records: `pack` and `unpack`, by the declared types of the fields. `None` means that a value does not fit, or
//! that the bytes are not valid.

use pasc_lang::tree::*;
use pasc_vm::error::ErrorCode;

use super::Result;
use super::process::Evaluator;
use super::scalars::number_in;
use super::value::Value;

/// For `i16` and its like: whether the number has a sign, and how many bytes.
fn integer(name: &str) -> Option<(bool, usize)> {
    let bits: usize = name.strip_prefix(['i', 'u'])?.parse().ok()?;
    Some((name.starts_with('i'), bits / 8))
}

fn write_number(ty: &str, is_big_endian: bool, number: i64) -> Option<Vec<u8>> {
    let (is_signed, width) = integer(ty)?;
    let mut bytes = number.to_le_bytes()[..width].to_vec();
    if is_big_endian {
        bytes.reverse();
    }
    (number_in(&bytes, is_big_endian, is_signed) == Some(number)).then_some(bytes)
}

fn read_number(ty: &str, is_big_endian: bool, rest: &mut &[u8]) -> Option<i64> {
    let (is_signed, width) = integer(ty)?;
    number_in(rest.split_off(..width)?, is_big_endian, is_signed)
}

/// `f32` and `f64`. NaN stands for `none`.
fn write_float(ty: &str, big: bool, x: f64) -> Option<Vec<u8>> {
    match ty {
        "f32" if (x as f32).is_finite() != x.is_finite() => None,
        "f32" => write_number(
            "u32",
            big,
            if x.is_nan() {
                0x7fc0_0000
            } else {
                (x as f32).to_bits().into()
            },
        ),
        _ => write_number(
            "i64",
            big,
            if x.is_nan() {
                0x7ff8 << 48
            } else {
                x.to_bits() as i64
            },
        ),
    }
}

fn read_float(ty: &str, big: bool, rest: &mut &[u8]) -> Option<Option<Value>> {
    let x = match ty {
        "f32" => f32::from_bits(read_number("u32", big, rest)? as u32).into(),
        _ => f64::from_bits(read_number("i64", big, rest)? as u64),
    };
    Some(Value::float(x).ok())
}

fn is_float(ty: &Type) -> bool {
    ["f32", "f64"].contains(&ty.name.text.as_str())
}

/// For `i32 text`: the size `i32` and the type `text`.
fn size_and_type(ty: &Type) -> (Option<&str>, &Type) {
    match ty.form {
        TypeForm::Sized => (Some(&ty.name.text), &ty.arguments[0]),
        _ => (None, ty),
    }
}

impl<'p> Evaluator<'p> {
    /// The fields of a packed record, and whether it is big-endian.
    fn layout(&self, name: &str) -> (&'p [Field], bool) {
        let ((_, record), _) = self.declared.records[name];
        let order = record.byte_order.as_ref().unwrap();
        (&record.fields, order.text == "big_endian")
    }

    pub(super) fn pack(&self, record: &Value) -> Result {
        let bytes = self.write_record(record).ok_or(ErrorCode::DoesNotFit)?;
        Ok(Value::Bytes(bytes.into()))
    }

    fn write_record(&self, record: &Value) -> Option<Vec<u8>> {
        let (shape, values) = record.parts();
        let (fields, big) = self.layout(&shape.name);
        let fields = fields.iter().zip(values);
        let fields = fields.map(|(field, value)| self.write_field(&field.ty, big, value));
        Some(fields.collect::<Option<Vec<_>>>()?.concat())
    }

    fn write_field(&self, ty: &Type, big: bool, value: &Value) -> Option<Vec<u8>> {
        let (size, ty) = size_and_type(ty);
        let content = match value {
            Value::Int(number) => return write_number(&ty.name.text, big, *number),
            Value::Float(x) => return write_float(&ty.name.text, big, *x),
            Value::Bool(value) => return Some(vec![u8::from(*value)]),
            Value::Compound(shape, parts) if shape.variant.is_some() => {
                return match parts.first() {
                    Some(value) => self.write_field(&ty.arguments[0], big, value),
                    None if is_float(&ty.arguments[0]) => {
                        write_float(&ty.arguments[0].name.text, big, f64::NAN)
                    }
                    None => write_number(&ty.arguments[0].name.text, big, -1),
                };
            }
            Value::Compound(..) => self.write_record(value)?,
            Value::List(items) => {
                let items = items.iter();
                let items = items.map(|item| self.write_field(&ty.arguments[0], big, item));
                items.collect::<Option<Vec<_>>>()?.concat()
            }
            _ => value.bytes().to_vec(),
        };
        let count = match value {
            Value::List(items) => items.len(),
            _ => content.len(),
        };
        match size {
            None => Some(content),
            Some("null_terminated") => (!content.contains(&0)).then(|| [content, vec![0]].concat()),
            Some(size) => match size.parse::<usize>() {
                Ok(fixed) => (count == fixed).then_some(content),
                Err(_) => Some([write_number(size, big, count as i64)?, content].concat()),
            },
        }
    }

    /// `Record.unpack(bytes)` or `Record.unpack(bytes, at)`
    pub(super) fn unpack(&mut self, name: &str, arguments: &'p [Expr]) -> Result {
        let bytes = self.expr(&arguments[0])?;
        let mut rest = bytes.bytes();
        let Some(at) = arguments.get(1) else {
            let record = self.read_record(name, &mut rest);
            return Ok(Value::option(record.filter(|_| rest.is_empty())));
        };
        let at = self.place(at)?;
        let start = self.read(&at)?.index(bytes.len() + 1);
        let record = start.ok().and_then(|start| {
            rest = &rest[start..];
            self.read_record(name, &mut rest)
        });
        if record.is_some() {
            self.write(&at, Value::count(bytes.len() - rest.len()))?;
        }
        Ok(Value::option(record))
    }

    fn read_record(&self, name: &str, rest: &mut &[u8]) -> Option<Value> {
        let (fields, big) = self.layout(name);
        let values = fields.iter().map(|it| self.read_field(&it.ty, big, rest));
        let values: Vec<Value> = values.collect::<Option<_>>()?;
        let shape = self.declared.records[name].1.clone();
        Some(Value::Compound(shape, values.into()))
    }

    fn read_field(&self, ty: &Type, big: bool, rest: &mut &[u8]) -> Option<Value> {
        let (size, ty) = size_and_type(ty);
        let count = match size {
            None => None,
            Some("null_terminated") => Some(rest.iter().position(|byte| *byte == 0)?),
            Some(size) => Some(match size.parse() {
                Ok(fixed) => fixed,
                Err(_) => usize::try_from(read_number(size, big, rest)?).ok()?,
            }),
        };
        let length = count.unwrap_or(rest.len());
        let value = match ty.name.text.as_str() {
            "bool" => Value::Bool(rest.split_off_first().filter(|byte| **byte < 2)? == &1),
            "text" => Value::text(str::from_utf8(rest.split_off(..length)?).ok()?),
            "bytes" => Value::Bytes(rest.split_off(..length)?.into()),
            name if is_float(ty) => read_float(name, big, rest)??,
            "option" if is_float(&ty.arguments[0]) => {
                Value::option(read_float(&ty.arguments[0].name.text, big, rest)?)
            }
            "option" => {
                let (content, mut after) = (&ty.arguments[0], *rest);
                if read_number(&content.name.text, big, &mut after)? == -1 {
                    *rest = after;
                    return Some(Value::option(None));
                }
                Value::option(Some(self.read_field(content, big, rest)?))
            }
            "list" => {
                let mut items = Vec::new();
                while count.map_or(!rest.is_empty(), |count| items.len() < count) {
                    items.push(self.read_field(&ty.arguments[0], big, rest)?);
                }
                Value::list(items)
            }
            name if integer(name).is_some() => Value::Int(read_number(name, big, rest)?),
            name if count.is_none() => self.read_record(name, rest)?,
            name => {
                let mut inside = rest.split_off(..length)?;
                (self.read_record(name, &mut inside)).filter(|_| inside.is_empty())?
            }
        };
        if size == Some("null_terminated") {
            rest.split_off_first();
        }
        Some(value)
    }
}
