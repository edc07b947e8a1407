//! The values that a sequence of inputs has met: in messages, in replies and in the state.

use super::trial::{Effect, Input, Trial};
use pasc_vm::Value;
use pasc_vm::types::{Type, TypeId, TypeTable};
use std::rc::Rc;

/// How many steps are remembered.
const MAX_STEPS: usize = 24;
/// How many of the last elements of a collection are remembered.
const MAX_ELEMENTS: usize = 4;
const MAX_GROUP: usize = 48;
/// A larger state takes too long to read after each input.
const MAX_STATE_WORDS: usize = 4096;

/// Where a value was seen: the record, and the name of its field.
pub(super) type Source<'p> = (TypeId, &'p str);

pub(super) const SENDER: &str = "sender";

#[derive(Clone)]
pub(super) struct Seen<'p> {
    pub(super) source: Source<'p>,
    pub(super) value: Value,
}

/// Values that belong together: those of a message and its replies, or those of one stored entry.
pub(super) type Group<'p> = Rc<[Seen<'p>]>;

#[derive(Clone, Default)]
pub(super) struct Memory<'p> {
    steps: Vec<Group<'p>>,
    state: Vec<Group<'p>>,
}

impl<'p> Memory<'p> {
    /// The latest come last.
    pub(super) fn groups(&self) -> Vec<&[Seen<'p>]> {
        self.state
            .iter()
            .chain(&self.steps)
            .map(|it| &**it)
            .collect()
    }

    /// The number of values that it knows from the state.
    pub(super) fn state_size(&self) -> usize {
        self.state.iter().map(|it| it.len()).sum()
    }

    pub(super) fn note_step(&mut self, types: &'p TypeTable, input: &Input, effect: &Effect) {
        let mut group = Vec::new();
        if let Input::Send(it) = input {
            group.push(Seen {
                source: (it.ty, SENDER),
                value: Value::Address(it.from.clone()),
            });
            gather(types, (it.ty, ""), it.ty, &it.value, &mut group);
        }
        for (ty, value) in &effect.outputs {
            gather(types, (*ty, ""), *ty, value, &mut group);
        }
        self.steps.extend((!group.is_empty()).then(|| group.into()));
        if self.steps.len() > MAX_STEPS {
            self.steps.remove(0);
        }
    }

    pub(super) fn note_state(&mut self, trial: &mut Trial<'p>) {
        let Some(Value::Record(variables)) = trial.state(MAX_STATE_WORDS) else {
            return;
        };
        let program = &trial.subject.program;
        let (types, record) = (&program.types, program.state_record);
        let mut rest = vec![Seen {
            source: (record, "now"),
            value: Value::Duration(trial.time.cast_signed()),
        }];
        self.state.clear();
        for (field, value) in types.fields(record).iter().zip(variables) {
            let source = (record, field.name.as_str());
            let Value::Map(entries) = value else {
                gather(types, source, field.ty, &value, &mut rest);
                continue;
            };
            for entry in entries.into_iter().rev().take(MAX_ELEMENTS) {
                let mut group = Vec::new();
                gather(
                    types,
                    source,
                    field.ty,
                    &Value::Map(vec![entry]),
                    &mut group,
                );
                self.state.push(group.into());
            }
        }
        self.state.push(rest.into());
    }
}

/// Adds the parts of a value.
pub(super) fn gather<'p>(
    types: &'p TypeTable,
    source: Source<'p>,
    ty: TypeId,
    value: &Value,
    out: &mut Vec<Seen<'p>>,
) {
    match (types.get(ty), value) {
        _ if out.len() >= MAX_GROUP => {}
        (_, Value::Record(parts) | Value::Tuple(parts)) => {
            for (field, part) in types.fields(ty).iter().zip(parts) {
                gather(types, (ty, &field.name), field.ty, part, out);
            }
            // Such as a date, or an id of several parts.
            if !source.1.is_empty() && types.is_ordered(ty) {
                out.push(Seen {
                    source,
                    value: value.clone(),
                });
            }
        }
        (Some(Type::Enum { variants, .. }), Value::Variant(index, parts)) => {
            for (ty, part) in variants[*index as usize].fields.iter().zip(parts) {
                gather(types, source, *ty, part, out);
            }
        }
        (Some(Type::Option { value: inner }), Value::Option(Some(part))) => {
            gather(types, source, *inner, part, out)
        }
        (
            Some(Type::List { element } | Type::Set { element } | Type::OrderedSet { element }),
            Value::List(items) | Value::Set(items),
        ) => {
            for item in items.iter().rev().take(MAX_ELEMENTS) {
                gather(types, source, *element, item, out);
            }
        }
        (Some(Type::Map { key, value } | Type::OrderedMap { key, value }), Value::Map(entries)) => {
            for entry in entries.iter().rev().take(MAX_ELEMENTS) {
                gather(types, (ty, source.1), *key, &entry.0, out);
                gather(types, source, *value, &entry.1, out);
            }
        }
        (_, Value::Bool(_) | Value::Option(_)) => {}
        _ => out.push(Seen {
            source,
            value: value.clone(),
        }),
    }
}
