//! The state as people see it: by paths such as `accounts["ann"].cents`, which a program would write too.

use pasc_traces::literal::{is_one_word, literal, readable, source};
use pasc_traces::{Whose, json};
use pasc_vm::types::{Type, TypeId, TypeTable};
use pasc_vm::{Program, Value};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

/// A variable whose lines in a snapshot are longer than this gets a digest instead.
const MAX_VARIABLE_BYTES: usize = 2 << 20;
/// A record that is longer than this gets a line for each field.
const MAX_RECORD_BYTES: usize = 200;
const DIGEST_BYTES: usize = 16;
/// How the name of a timer's variable starts.
pub(crate) const TIMER: &str = "timer ";

/// A variable, or a timer that is set.
struct Part<'v> {
    /// As source code.
    path: String,
    ty: TypeId,
    value: &'v Value,
}

/// The parts of each variable, by its name. A timer has a part for each key, with only the deadline: the rest is bookkeeping, which any
/// earlier input would change.
fn variables<'a>(program: &'a Program, state: &'a Value) -> BTreeMap<&'a str, Vec<Part<'a>>> {
    let types = &program.types;
    let fields = (0..)
        .zip(types.fields(program.state_record))
        .zip(items(state));
    let variables = fields.map(|((index, field), value)| {
        let is_timer = program.timers.iter().any(|timer| timer.variable == index);
        let parts = match (types.get(field.ty), value) {
            (
                Some(Type::Map {
                    key,
                    value: setting,
                }),
                Value::Map(entries),
            ) if is_timer => {
                let deadline = |(key_value, value): &'a (Value, Value)| {
                    Some(Part {
                        path: timer_source(&field.name, types, *key, key_value),
                        ty: types.fields(*setting).first()?.ty,
                        value: items(value).first()?,
                    })
                };
                entries.iter().filter_map(deadline).collect()
            }
            _ => vec![Part {
                path: field.name.clone(),
                ty: field.ty,
                value,
            }],
        };
        (field.name.as_str(), parts)
    });
    variables.collect()
}

/// `expiry(7)`, or only the name if the timer has no key.
pub(crate) fn timer_name(name: &str, types: &TypeTable, ty: TypeId, key: &Value) -> String {
    readable(&timer_source(name, types, ty, key))
}

fn timer_source(name: &str, types: &TypeTable, ty: TypeId, key: &Value) -> String {
    match key {
        Value::Record(fields) if fields.is_empty() => name.to_owned(),
        Value::Tuple(_) => format!("{name}{}", source(types, ty, key)),
        _ => format!("{name}({})", source(types, ty, key)),
    }
}

pub(crate) fn items(value: &Value) -> &[Value] {
    match value {
        Value::Record(items) | Value::Tuple(items) | Value::List(items) | Value::Set(items) => {
            items
        }
        _ => &[],
    }
}

/// The lines of a final state in a snapshot. Each entry of a collection has its own line, so that a difference names it.
pub(crate) fn snapshot_lines(whose: Whose, state: &Value, names_process: bool) -> String {
    let mut writer = Writer {
        types: &whose.program.types,
        process: names_process.then_some(whose.own),
        out: String::new(),
    };
    let mut all = String::new();
    for (name, parts) in variables(whose.program, state) {
        parts
            .iter()
            .for_each(|part| writer.split(&part.path, part.ty, part.value));
        if writer.out.len() > MAX_VARIABLE_BYTES {
            let digest = Sha256::digest(std::mem::take(&mut writer.out));
            writer.line(
                name,
                "digest",
                &format!("\"{}\"", json::hex(&digest[..DIGEST_BYTES])),
            );
        }
        all += &std::mem::take(&mut writer.out);
    }
    all
}

struct Writer<'a> {
    types: &'a TypeTable,
    process: Option<&'a str>,
    out: String,
}

impl Writer<'_> {
    fn split(&mut self, path: &str, ty: TypeId, value: &Value) {
        let types = self.types;
        match (types.get(ty), value) {
            (
                Some(Type::Map { key, value } | Type::OrderedMap { key, value }),
                Value::Map(entries),
            ) if !entries.is_empty() => {
                for (key_value, entry) in entries {
                    let path = format!("{path}[{}]", source(types, *key, key_value));
                    self.line(&path, "value", &self.json(*value, entry));
                }
            }
            // Without an index, a new element marks only its own line.
            (
                Some(Type::List { element } | Type::Set { element } | Type::OrderedSet { element }),
                _,
            ) if !items(value).is_empty() => {
                for item in items(value) {
                    self.line(path, "element", &self.json(*element, item));
                }
            }
            (_, Value::Record(values)) if self.json(ty, value).len() > MAX_RECORD_BYTES => {
                for (field, value) in types.fields(ty).iter().zip(values) {
                    self.split(&format!("{path}.{}", field.name), field.ty, value);
                }
            }
            _ => self.line(path, "value", &self.json(ty, value)),
        }
    }

    fn json(&self, ty: TypeId, value: &Value) -> String {
        let mut text = String::new();
        json::write_as(json::Style::Snapshot, self.types, ty, value, &mut text);
        text
    }

    fn line(&mut self, path: &str, key: &str, value: &str) {
        self.out += "{\"state\": ";
        json::quote(&readable(path), &mut self.out);
        if let Some(process) = self.process {
            self.out += ", \"process\": ";
            json::quote(process, &mut self.out);
        }
        self.out.extend([", \"", key, "\": ", value, "}\n"]);
    }
}

/// A path with its old and its new value.
pub(crate) struct Change {
    pub(crate) path: String,
    values: [Option<String>; 2],
}

impl Change {
    /// An element has joined or left a set.
    pub(crate) fn of_member(element: &str, set: &str, is_in: [bool; 2]) -> Change {
        Change {
            path: format!("{element} in {set}"),
            values: is_in.map(|is_in| Some(is_in.to_string())),
        }
    }
}

impl std::fmt::Display for Change {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let [old, new] = self
            .values
            .each_ref()
            .map(|value| pasc_traces::brief(value.as_deref().unwrap_or("absent")));
        write!(f, "{}: {old} -> {new}", self.path)
    }
}

/// The innermost parts in which two states differ.
pub(crate) fn changes(program: &Program, states: [&Value; 2]) -> Vec<Change> {
    let [old, new] = states.map(|state| variables(program, state).into_values().flatten());
    let [old, new] =
        [old, new].map(|parts| parts.map(|part| (readable(&part.path), (part.ty, part.value))));
    let mut found = Vec::new();
    for (path, [old, new]) in merged(old, new) {
        if let Some((ty, _)) = old.or(new) {
            compare(
                &program.types,
                ty,
                path,
                [old, new].map(|part| Some(part?.1)),
                &mut found,
            );
        }
    }
    found
}

/// Like [`changes`], for two values of one variable.
pub(crate) fn variable_changes(program: &Program, name: &str, values: [&Value; 2]) -> Vec<Change> {
    let types = &program.types;
    let states = values.map(|value| {
        let fields = types.fields(program.state_record).iter();
        Value::Record(
            fields
                .map(|field| {
                    if field.name == name {
                        value.clone()
                    } else {
                        Value::empty(types, field.ty)
                    }
                })
                .collect(),
        )
    });
    changes(program, states.each_ref())
}

/// What each side has under each key.
fn merged<K: Ord, V>(
    old: impl Iterator<Item = (K, V)>,
    new: impl Iterator<Item = (K, V)>,
) -> BTreeMap<K, [Option<V>; 2]> {
    let mut both = BTreeMap::from_iter(old.map(|(key, value)| (key, [Some(value), None])));
    for (key, value) in new {
        both.entry(key).or_insert([None, None])[1] = Some(value);
    }
    both
}

/// Appends the innermost parts in which the old and the new value of a path differ.
pub(crate) fn compare(
    types: &TypeTable,
    ty: TypeId,
    path: String,
    values: [Option<&Value>; 2],
    found: &mut Vec<Change>,
) {
    match (types.get(ty), values) {
        (_, [old, new]) if old == new => {}
        (Some(Type::Record { fields, .. }), [Some(old), Some(new)]) if !is_one_word(types, ty) => {
            for (field, (old, new)) in fields.iter().zip(items(old).iter().zip(items(new))) {
                compare(
                    types,
                    field.ty,
                    format!("{path}.{}", field.name),
                    [Some(old), Some(new)],
                    found,
                );
            }
        }
        (
            Some(Type::Map { key, value } | Type::OrderedMap { key, value }),
            [Some(Value::Map(old)), Some(Value::Map(new))],
        ) => {
            let [old, new] =
                differing(old, new).map(|entries| entries.iter().map(|(key, value)| (key, value)));
            for (key_value, values) in merged(old, new)
                .into_iter()
                .filter(|(_, [old, new])| old != new)
            {
                compare(
                    types,
                    *value,
                    format!("{path}[{}]", literal(types, *key, key_value)),
                    values,
                    found,
                );
            }
        }
        (Some(Type::Set { element } | Type::OrderedSet { element }), [Some(old), Some(new)]) => {
            let [old, new] =
                differing(items(old), items(new)).map(|items| items.iter().map(|item| (item, ())));
            let changed = merged(old, new)
                .into_iter()
                .filter(|(_, [old, new])| old != new);
            found.extend(changed.map(|(item, sides)| {
                Change::of_member(
                    &literal(types, *element, item),
                    &path,
                    sides.map(|side| side.is_some()),
                )
            }));
        }
        (Some(Type::List { element }), [Some(old), Some(new)]) => {
            compare_slices(types, *element, &path, 0, [items(old), items(new)], found);
        }
        _ => found.push(Change {
            path,
            values: values.map(|value| Some(literal(types, ty, value?))),
        }),
    }
}

/// Like [`compare`], for the elements of a list from the index `first` on.
pub(crate) fn compare_slices(
    types: &TypeTable,
    element: TypeId,
    path: &str,
    first: usize,
    [old, new]: [&[Value]; 2],
    found: &mut Vec<Change>,
) {
    let start = first + common_start(old, new);
    let [old, new] = differing(old, new);
    for index in 0..old.len().max(new.len()) {
        let values = [old.get(index), new.get(index)];
        if values[0] != values[1] {
            compare(
                types,
                element,
                format!("{path}[{}]", start + index),
                values,
                found,
            );
        }
    }
}

fn common_start<T: PartialEq>(old: &[T], new: &[T]) -> usize {
    old.iter()
        .zip(new)
        .take_while(|(old, new)| old == new)
        .count()
}

/// Both sides without their common start and end.
fn differing<'v, T: PartialEq>(old: &'v [T], new: &'v [T]) -> [&'v [T]; 2] {
    let start = common_start(old, new);
    let [old, new] = [&old[start..], &new[start..]];
    let end = old
        .iter()
        .rev()
        .zip(new.iter().rev())
        .take_while(|(old, new)| old == new)
        .count();
    [&old[..old.len() - end], &new[..new.len() - end]]
}
