//! Messages with places for values, and places of values in messages.

use pasc_host::values::{coerce, to_json};
use pasc_traces::json;
use pasc_traces::near::did_you_mean;
use pasc_vm::frame::{self, Header};
use pasc_vm::program::MessageId;
use pasc_vm::types::{Type, TypeId, TypeTable};
use pasc_vm::{Program, Value, wire};
use serde_json::Value as Json;
use std::collections::BTreeMap;
use toml::Value as Toml;

/// A message of a program by its name.
pub(crate) fn message(program: &Program, name: &str) -> Option<MessageId> {
    program.find_message(name)
}

/// That programs do not have a message, with the nearest one that they have.
fn no_message<'p>(programs: impl IntoIterator<Item = &'p Program>, name: &str) -> String {
    let names = programs.into_iter().flat_map(|program| {
        let messages = program.messages.iter();
        messages.map(|message| program.types.name(message.record))
    });
    let names: Vec<String> = names.collect();
    let hint = did_you_mean(name, names.iter().map(String::as_str));
    format!("no message `{name}`{hint}")
}

/// Values that stand for names.
pub(crate) type Values<'v> = &'v dyn Fn(&str) -> Option<Json>;

/// A message whose body has places for values.
#[derive(Clone, Debug)]
pub(crate) struct Template {
    record: TypeId,
    /// Stands in frames.
    pub(crate) fingerprint: u64,
    body: Json,
}

impl Template {
    /// A template of a message of this program. The error is a sentence.
    pub(crate) fn new(
        program: &Program,
        name: &str,
        body: &BTreeMap<String, Toml>,
    ) -> Result<Template, String> {
        let id = message(program, name)
            .ok_or_else(|| format!("`{}` has {}", program.name, no_message([program], name)))?;
        let record = program.messages[id.0 as usize].record;
        let mut fields = serde_json::Map::new();
        for (field, value) in body {
            fields.insert(field.clone(), to_json(value)?);
        }
        Ok(Template {
            record,
            fingerprint: program.types.fingerprint(record),
            body: Json::Object(fields),
        })
    }

    /// The encoded body with these values. The error is a sentence.
    pub(crate) fn fill(&self, program: &Program, values: Values) -> Result<Vec<u8>, String> {
        let types = &program.types;
        let mut body = self.body.clone();
        substitute(&mut body, values)?;
        coerce(types, self.record, &mut body);
        let name = types.name(self.record);
        let value = json::read_with_defaults(program, self.record, &body, &name)?;
        let mut bytes = Vec::new();
        wire::encode_value(types, self.record, &value, &mut bytes)
            .map_err(|error| format!("{name}: {error}"))?;
        Ok(bytes)
    }

    /// A whole frame.
    pub(crate) fn frame(
        &self,
        body: &[u8],
        number: u64,
        from: &str,
        to: &str,
    ) -> Result<Vec<u8>, String> {
        whole_frame(self.fingerprint, number, (from, to), body)
    }
}

/// A frame of a process that was never started again. The error is a sentence.
pub(crate) fn whole_frame(
    fingerprint: u64,
    number: u64,
    (from, to): (&str, &str),
    body: &[u8],
) -> Result<Vec<u8>, String> {
    let header = Header {
        fingerprint,
        incarnation: 0,
        number,
        sender: from.as_bytes(),
        destination: to.as_bytes(),
    };
    frame::build(&header, body)
}

/// Puts values in the places that name them. Within a longer text a value stands as text.
fn substitute(json: &mut Json, values: Values) -> Result<(), String> {
    match json {
        Json::String(text) if text.starts_with('$') => {
            *json = values(text).ok_or_else(|| format!("`{text}` has no meaning here"))?;
        }
        Json::Array(items) => {
            for item in items {
                substitute(item, values)?;
            }
        }
        Json::Object(entries) => {
            for item in entries.values_mut() {
                substitute(item, values)?;
            }
        }
        _ => {}
    }
    Ok(())
}

/// A message that is received, and places in it.
#[derive(Clone, Debug)]
pub(crate) struct Received {
    /// Stands in frames.
    pub(crate) fingerprint: u64,
    /// Whose types.
    pub(crate) kind: usize,
    record: TypeId,
}

impl Received {
    /// The message of this name of the first program that has it. The error is a sentence.
    pub(crate) fn new<'p>(
        programs: impl Iterator<Item = &'p Program> + Clone,
        name: &str,
    ) -> Result<Received, String> {
        for (kind, program) in programs.clone().enumerate() {
            if let Some(id) = message(program, name) {
                let record = program.messages[id.0 as usize].record;
                let fingerprint = program.types.fingerprint(record);
                return Ok(Received {
                    fingerprint,
                    kind,
                    record,
                });
            }
        }
        Err(format!("the programs have {}", no_message(programs, name)))
    }

    /// A place in the message, which must have it. The error is a sentence.
    pub(crate) fn place(&self, types: &TypeTable, text: &str) -> Result<Path, String> {
        Path::within(types, self.record, text)
    }

    /// The message that stands for this number in frames.
    pub(crate) fn of<'p>(
        programs: impl Iterator<Item = &'p Program>,
        fingerprint: u64,
    ) -> Option<Received> {
        let of_kind = |(kind, program): (usize, &Program)| {
            let id = program.find_fingerprint(fingerprint)?;
            let record = program.messages[id.0 as usize].record;
            Some(Received {
                fingerprint,
                kind,
                record,
            })
        };
        programs.enumerate().find_map(of_kind)
    }

    /// A whole frame with these fields.
    pub(crate) fn frame(
        &self,
        types: &TypeTable,
        value: &Value,
        from: &str,
        to: &str,
    ) -> Option<Vec<u8>> {
        let mut body = Vec::new();
        wire::encode_value(types, self.record, value, &mut body).ok()?;
        whole_frame(self.fingerprint, 0, (from, to), &body).ok()
    }

    /// Whether it has a field of this name that is an integer.
    pub(crate) fn has_int(&self, types: &TypeTable, name: &str) -> bool {
        let mut fields = types.fields(self.record).iter();
        fields.any(|field| field.name == name && types.get(field.ty) == Some(&Type::Int))
    }

    /// The fields of a body.
    pub(crate) fn decode(&self, types: &TypeTable, body: &[u8]) -> Option<Value> {
        wire::decode_value(types, self.record, body)
    }

    /// The text of what stands at a place, in a whole message; nothing if there is no such place or it
    /// holds `none`.
    pub(crate) fn at(&self, types: &TypeTable, value: &Value, path: &Path) -> Option<String> {
        path.look(types, self.record, value)
    }
}

/// A place in a value: `outcome.Found.0`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Path {
    steps: Vec<String>,
    /// The type at its end, as far as that does not depend on the value.
    pub(crate) ty: TypeId,
}

impl Path {
    /// Reads a path into values of a type, which must have such a place. The error is a sentence.
    pub(crate) fn within(types: &TypeTable, ty: TypeId, text: &str) -> Result<Path, String> {
        let steps = text.split('.').filter(|step| !step.is_empty());
        let steps: Vec<String> = steps.map(str::to_owned).collect();
        let mut ty = ty;
        let mut variant = None;
        for step in &steps {
            while let Some(Type::Option { value }) = types.get(ty) {
                ty = *value;
            }
            let number = step.parse::<usize>().ok();
            let mut names: Vec<&str> = Vec::new();
            let next = match types.get(ty) {
                Some(Type::Record { fields, .. }) => {
                    names.extend(fields.iter().map(|field| field.name.as_str()));
                    let field = fields.iter().find(|field| field.name == *step);
                    field.map(|field| field.ty)
                }
                Some(Type::Tuple { elements }) => {
                    elements.get(number.unwrap_or(usize::MAX)).copied()
                }
                Some(Type::List { element }) => number.map(|_| *element),
                Some(Type::Enum { variants, .. }) => match (number, variant.take()) {
                    (None, _) => {
                        names.extend(variants.iter().map(|variant| variant.name.as_str()));
                        variant = variants.iter().find(|variant| variant.name == *step);
                        variant.map(|_| ty)
                    }
                    (Some(number), Some(variant)) => variant.fields.get(number).copied(),
                    // It depends on the value what follows.
                    (Some(_), None) => break,
                },
                _ => None,
            };
            ty = next.ok_or_else(|| {
                let hint = did_you_mean(step, names);
                format!("`{text}`: `{}` has no `{step}`{hint}", types.name(ty))
            })?;
        }
        Ok(Path { steps, ty })
    }

    /// The text of what stands there.
    pub(crate) fn look(&self, types: &TypeTable, ty: TypeId, value: &Value) -> Option<String> {
        let (ty, value) = self.find(types, ty, value)?;
        Some(text(types, ty, value))
    }

    /// The value that stands there, with its type.
    pub(crate) fn find<'v>(
        &self,
        types: &TypeTable,
        ty: TypeId,
        value: &'v Value,
    ) -> Option<(TypeId, &'v Value)> {
        let (mut ty, mut value) = (ty, value);
        for step in &self.steps {
            (ty, value) = walk(types, unwrap(types, ty, value)?, step)?;
        }
        unwrap(types, ty, value)
    }
}

/// What an option holds, however deep.
fn unwrap<'v>(types: &TypeTable, ty: TypeId, value: &'v Value) -> Option<(TypeId, &'v Value)> {
    let (mut ty, mut value) = (ty, value);
    while let (Some(Type::Option { value: inner }), Value::Option(content)) = (types.get(ty), value)
    {
        (ty, value) = (*inner, content.as_deref()?);
    }
    Some((ty, value))
}

fn walk<'v>(
    types: &TypeTable,
    (ty, value): (TypeId, &'v Value),
    step: &str,
) -> Option<(TypeId, &'v Value)> {
    let number = step.parse::<usize>().ok();
    match (types.get(ty)?, value) {
        (Type::Record { fields, .. }, Value::Record(values)) => {
            let index = fields.iter().position(|field| field.name == step)?;
            Some((fields[index].ty, values.get(index)?))
        }
        (Type::Tuple { elements }, Value::Tuple(values)) => {
            Some((*elements.get(number?)?, values.get(number?)?))
        }
        (Type::List { element }, Value::List(items)) => Some((*element, items.get(number?)?)),
        (Type::Enum { variants, .. }, Value::Variant(index, values)) => {
            let variant = variants.get(*index as usize)?;
            match number {
                Some(number) => Some((*variant.fields.get(number)?, values.get(number)?)),
                None if variant.name == step => Some((ty, value)),
                None => None,
            }
        }
        _ => None,
    }
}

/// A value as checkers compare it.
fn text(types: &TypeTable, ty: TypeId, value: &Value) -> String {
    match (types.get(ty), value) {
        (_, Value::Int(int) | Value::Duration(int)) => int.to_string(),
        (_, Value::Bool(bool)) => bool.to_string(),
        (_, Value::Text(text) | Value::Address(text)) => text.clone(),
        (_, Value::Bytes(bytes)) => match str::from_utf8(bytes) {
            Ok(text) => text.to_owned(),
            Err(_) => json::hex(bytes),
        },
        (
            Some(Type::List { element } | Type::Set { element } | Type::OrderedSet { element }),
            Value::List(items) | Value::Set(items),
        ) => items
            .iter()
            .map(|item| text(types, *element, item) + ",")
            .collect(),
        (_, Value::Variant(index, values)) if values.is_empty() => {
            let variant = types.variants(ty).get(*index as usize);
            variant.map_or_else(String::new, |variant| variant.name.clone())
        }
        (Some(Type::Enum { variants, .. }), Value::Variant(index, values)) if values.len() == 1 => {
            let field = variants
                .get(*index as usize)
                .and_then(|variant| variant.fields.first());
            field.map_or_else(String::new, |ty| text(types, *ty, &values[0]))
        }
        _ => value.display(types, ty),
    }
}
