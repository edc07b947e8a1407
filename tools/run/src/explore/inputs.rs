//! Makes the next input: a new message, a variation of one that has worked before, or a pause.

use super::memory::{Memory, SENDER, Seen, Source, gather};
use super::search::Scope;
use super::trial::{Effect, Message, Trial};
use crate::coverage::own_files;
use pasc_job::run::machine::Subject;
use pasc_traces::random::{Random, Values, is_one_value, one_value};
use pasc_vm::Value;
use pasc_vm::frame::MAX_ADDRESS_BYTES;
use pasc_vm::instructions::OperandValue;
use pasc_vm::program::Debug;
use pasc_vm::types::{Type, TypeId, TypeTable};
use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;

/// Texts in formats that programs often ask for.
const TEXTS: [&str; 6] = [
    "ann@example.com",
    "19.99",
    "5",
    "2024-01-31",
    "2024-02-29T12:00:00Z",
    "EUR",
];
/// How many examples are kept for each path.
const MAX_EXAMPLES: usize = 4;
const MAX_ELEMENTS: u64 = 3;
/// A hundred years.
const MAX_PAUSE_US: i64 = 36_500 * 86_400_000_000;

/// A message that took a certain path. For each field, and then for the sender, it says where that value had been seen before.
#[derive(Clone)]
struct Example<'p> {
    message: Message,
    sources: Vec<Option<Source<'p>>>,
    /// The fields that the last lines of the path read. They probably decide whether the handler goes on.
    suspects: Vec<usize>,
}

pub(super) struct Inputs<'p> {
    debug: &'p Debug,
    types: &'p TypeTable,
    messages: Vec<TypeId>,
    senders: Vec<String>,
    has_fixed_senders: bool,
    /// By the field that they are written next to. Most are also under the empty name.
    constants: BTreeMap<&'p str, BTreeSet<Value>>,
    /// By path: those that change nothing, and those that change the state.
    examples: [BTreeMap<u64, Vec<Example<'p>>>; 2],
    /// How often each path was taken.
    hits: BTreeMap<u64, u64>,
    pub(super) random: Random,
}

/// The memory while one message is made. Its fields prefer values of the same group.
struct Context<'c, 'p> {
    groups: Vec<&'c [Seen<'p>]>,
    focus: &'c [Seen<'p>],
}

pub(super) fn choose<T>(
    random: &mut Random,
    mut items: impl Iterator<Item = T> + Clone,
) -> Option<T> {
    let count = items.clone().count().max(1);
    items.nth(random.below(count as u64) as usize)
}

fn constants(
    Subject {
        program, options, ..
    }: &Subject,
) -> BTreeMap<&str, BTreeSet<Value>> {
    let mut found =
        Vec::from_iter(own_files(program).flat_map(|it| pasc_lang::testing::literals(it.2)));
    found.extend(TEXTS.map(|it| ("", Value::Text(it.to_owned()))));
    // The code has the results of constant expressions.
    let operands = program.instructions().flat_map(|it| it.1.operands());
    found.extend(operands.filter_map(|it| match it.value {
        OperandValue::Immediate(it) => Some(("", Value::Int(it.0.into()))),
        _ => None,
    }));
    for param in &program.params {
        let (given, mut parts) = (
            options.params.iter().rfind(|it| it.0 == param.name),
            Vec::new(),
        );
        if let Some(value) = given.map(|it| &it.1).or(param.default.as_ref()) {
            gather(
                &program.types,
                (param.ty, &param.name),
                param.ty,
                value,
                &mut parts,
            );
        }
        found.extend(parts.into_iter().map(|it| match it.value {
            Value::Address(name) => (SENDER, Value::Text(name)),
            value => (it.source.1, value),
        }));
    }
    let mut constants: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for (field, value) in found {
        // A sentence is usually the text of a refusal.
        if !matches!(&value, Value::Text(it) if it.matches(' ').count() > 1) {
            constants.entry("").or_default().insert(value.clone());
        }
        if !field.is_empty() {
            constants.entry(field).or_default().insert(value);
        }
    }
    constants
}

/// Whether two names may mean the same thing, like `customer_id` and `customers`.
fn are_alike(a: &str, b: &str) -> bool {
    let [a, b] = [a, b].map(|it| it.trim_end_matches("_id"));
    a.starts_with(b) || b.starts_with(a)
}

fn is_address(name: &str) -> bool {
    (1..=MAX_ADDRESS_BYTES).contains(&name.len()) && !name.contains([' ', '#'])
}

impl<'p> Inputs<'p> {
    pub(super) fn new(subject: &'p Subject, scope: &Scope) -> Self {
        let has_fixed_senders = !scope.senders.is_empty();
        Inputs {
            debug: &subject.program.debug,
            types: &subject.program.types,
            hits: BTreeMap::new(),
            messages: scope
                .messages
                .iter()
                .filter_map(|it| subject.program.message_record(*it))
                .collect(),
            senders: if has_fixed_senders {
                scope.senders.clone()
            } else {
                ["p1", "p2", "p3"].map(str::to_owned).into()
            },
            has_fixed_senders,
            constants: constants(subject),
            examples: Default::default(),
            random: Random(scope.seed),
        }
    }

    pub(super) fn chance(&mut self, percent: u64) -> bool {
        self.random.below(100) < percent
    }

    /// Keeps a message as an example of its path. `memory` is that from before the message.
    pub(super) fn learn(
        &mut self,
        message: &Message,
        effect: &Effect,
        changes_state: bool,
        memory: &Memory<'p>,
    ) {
        *self.hits.entry(effect.path).or_default() += 1;
        let known = self.examples[usize::from(changes_state)]
            .entry(effect.path)
            .or_default();
        if known.len() == MAX_EXAMPLES {
            if self.random.below(4) > 0 {
                return;
            }
            known.remove(0);
        }
        let (groups, sender) = (memory.groups(), Value::Address(message.from.clone()));
        let Value::Record(fields) = &message.value else {
            return;
        };
        let sources = fields.iter().chain([&sender]).map(|value| {
            let same = groups
                .iter()
                .copied()
                .flatten()
                .filter(|it| it.value == *value && it.source.0 != message.ty);
            choose(&mut self.random, same).map(|it| it.source)
        });
        let last_lines = effect
            .reached
            .keys()
            .rev()
            .take(4)
            .map(|it| self.debug.line_at(*it));
        let mut read = last_lines.map(|line| {
            let fields = self.types.fields(message.ty).iter().enumerate();
            Vec::from_iter(
                fields
                    .filter(|it| line.contains(&format!(".{}", it.1.name)))
                    .map(|it| it.0),
            )
        });
        known.push(Example {
            suspects: read.find(|it| !it.is_empty()).unwrap_or_default(),
            message: message.clone(),
            sources: sources.collect(),
        });
    }

    /// A time to wait: until the next timer, or about as long as a duration in the program.
    pub(super) fn pause(&mut self, trial: &Trial) -> u64 {
        if let Some((deadline, _)) = trial.timers.due(trial.time + MAX_PAUSE_US as u64)
            && self.chance(70)
        {
            return deadline.saturating_sub(trial.time);
        }
        let known = match self.constant("", &Value::Duration(0)) {
            Some(Value::Duration(micros)) if self.chance(80) => micros,
            _ => self.random.pick(&[1, 3600, 86_400, 31 * 86_400]) * 1_000_000,
        };
        known
            .saturating_mul(self.random.pick(&[1, 1, 2, 10]))
            .clamp(0, MAX_PAUSE_US) as u64
    }

    pub(super) fn message(&mut self, memory: &Memory<'p>) -> Message {
        let groups = memory.groups();
        let recent = if self.chance(50) { 3 } else { groups.len() };
        let focus = choose(&mut self.random, groups.iter().copied().rev().take(recent));
        // Some calls need two different ids.
        let focus = focus.filter(|_| self.chance(65)).unwrap_or_default();
        let context = Context { groups, focus };
        let (kind, is_new) = (usize::from(self.chance(60)), self.chance(20));
        // New code usually lies behind the paths that are hard to reach.
        let drawn = (0..2).filter_map(|_| choose(&mut self.random, self.examples[kind].iter()));
        let examples = drawn
            .min_by_key(|it| self.hits[it.0])
            .map(|it| it.1)
            .filter(|_| !is_new);
        if let Some(example) = examples
            .and_then(|it| choose(&mut self.random, it.iter()))
            .cloned()
        {
            return self.variation(example, &context);
        }
        let ty = self.random.pick(&self.messages);
        Message {
            ty,
            value: self.value(ty, "", MAX_ELEMENTS, &context),
            from: self.sender(&context),
        }
    }

    fn variation(
        &mut self,
        Example {
            mut message,
            mut sources,
            suspects,
        }: Example<'p>,
        context: &Context,
    ) -> Message {
        let suspect = choose(&mut self.random, suspects.into_iter()).filter(|_| self.chance(40));
        let changed =
            suspect.unwrap_or_else(|| self.random.below(sources.len() as u64 * 3 / 2 + 1) as usize);
        let sender = sources.pop().flatten().filter(|_| !self.has_fixed_senders);
        if changed == sources.len() {
            message.from = self.sender(context);
        } else if let Some(Value::Address(name)) =
            self.recall(context, |it| Some(it.source) == sender)
            && self.chance(80)
            && is_address(&name)
        {
            message.from = name;
        }
        let (types, Value::Record(values)) = (self.types, &mut message.value) else {
            return message;
        };
        for (index, (field, value)) in types.fields(message.ty).iter().zip(values).enumerate() {
            if index == changed {
                self.change(field.ty, &field.name, value, context);
            } else if self.chance(80)
                && let Some(seen) = self.recall(context, |it| {
                    Some(it.source) == sources[index] && it.value.has_type(types, field.ty)
                })
            {
                *value = seen;
            }
        }
        message
    }

    /// Replaces a value, or one of its parts.
    fn change(&mut self, ty: TypeId, name: &str, value: &mut Value, context: &Context) {
        let types = self.types;
        match (types.get(ty), value) {
            (Some(record), Value::Record(parts))
                if !parts.is_empty() && !is_one_value(types, record) && self.chance(70) =>
            {
                let index = self.random.below(parts.len() as u64) as usize;
                let field = &types.fields(ty)[index];
                self.change(field.ty, &field.name, &mut parts[index], context);
            }
            (Some(Type::List { element }), Value::List(items))
                if (1..20).contains(&items.len()) && self.chance(60) =>
            {
                let index = self.random.below(items.len() as u64) as usize;
                match self.chance(30) {
                    true => items.push(items[index].clone()),
                    false => self.change(*element, name, &mut items[index], context),
                }
            }
            (_, value) => *value = self.value(ty, name, MAX_ELEMENTS - 1, context),
        }
    }

    fn sender(&mut self, context: &Context) -> String {
        let known = (!self.has_fixed_senders)
            .then(|| self.address(SENDER, context))
            .flatten();
        known
            .or_else(|| choose(&mut self.random, self.senders.iter()).cloned())
            .unwrap_or_default()
    }

    fn address(&mut self, field: &str, context: &Context) -> Option<String> {
        let found = match self.random.below(10) {
            0..5 => self.recall(context, |it| matches!(it.value, Value::Address(_))),
            5..7 => self.constant(field, &Value::Text(String::new())),
            _ => None,
        };
        match found? {
            Value::Text(name) | Value::Address(name) if is_address(&name) => Some(name),
            _ => None,
        }
    }

    fn recall(&mut self, context: &Context, fits: impl Fn(&&Seen) -> bool + Copy) -> Option<Value> {
        let near =
            choose(&mut self.random, context.focus.iter().filter(fits)).filter(|_| self.chance(80));
        let seen = near.or_else(|| {
            choose(
                &mut self.random,
                context.groups.iter().copied().flatten().filter(fits),
            )
        });
        seen.map(|it| it.value.clone())
    }

    /// A constant of the same kind as `like`.
    fn constant(&mut self, field: &str, like: &Value) -> Option<Value> {
        let fields = [if self.chance(60) { field } else { "" }, ""];
        fields.into_iter().find_map(|field| {
            let alike = self
                .constants
                .get(field)?
                .iter()
                .filter(|it| discriminant(*it) == discriminant(like));
            choose(&mut self.random, alike).cloned()
        })
    }

    /// A value for a field. Its collections have at most `most` elements, and those inside them fewer.
    fn value(&mut self, ty: TypeId, field: &str, most: u64, context: &Context) -> Value {
        let types = self.types;
        let fits = |it: &&Seen| it.value.has_type(types, ty);
        let seen = match self.random.below(10) {
            0..4 => self.recall(context, |it| are_alike(it.source.1, field) && fits(it)),
            4..7 => self.recall(context, fits),
            _ => None,
        };
        let value = seen.unwrap_or_else(|| self.new_value(ty, field, most, context));
        // Mistakes lie at the edges.
        let step = self.random.pick(&[-1, 1]);
        match value {
            _ if self.chance(85) => value,
            Value::Int(it) => Value::Int(it.saturating_add(step)),
            Value::Duration(it) => Value::Duration(it.saturating_add(step)),
            Value::Text(it) if it.len() < 100 => match self.constant(
                "",
                &if step < 0 {
                    Value::Int(0)
                } else {
                    Value::Text(String::new())
                },
            ) {
                Some(Value::Text(more)) => Value::Text(it + &more),
                Some(Value::Int(length @ 0..=300)) => {
                    Value::Text(self.random.pick(&["1", "é"]).repeat(length as usize))
                }
                _ => Value::Text(it),
            },
            other => other,
        }
    }

    fn new_value(&mut self, ty: TypeId, field: &str, most: u64, context: &Context) -> Value {
        let types = self.types;
        let count = 0..self.random.below(most + 1);
        let element =
            |it: &mut Self, ty: &TypeId| it.value(*ty, field, most.saturating_sub(1), context);
        match types.get(ty) {
            Some(record) if is_one_value(types, record) => {
                let whole = types.fields(ty)[0].ty;
                let Value::Int(whole) = self.value(whole, field, most, context) else {
                    unreachable!("both types start with an int");
                };
                one_value(types, record, whole, &mut self.random)
            }
            Some(Type::Record { fields, .. }) => Value::Record(
                fields
                    .iter()
                    .map(|it| self.value(it.ty, &it.name, most, context))
                    .collect(),
            ),
            Some(Type::Tuple { elements }) => Value::Tuple(
                elements
                    .iter()
                    .map(|it| self.value(*it, field, most, context))
                    .collect(),
            ),
            Some(Type::Option { value }) => Value::Option(
                self.chance(70)
                    .then(|| self.value(*value, field, most, context).into()),
            ),
            Some(Type::Enum { variants, .. }) => {
                let index = self.random.below(variants.len() as u64);
                let parts = variants[index as usize].fields.iter();
                Value::Variant(
                    index as u32,
                    parts
                        .map(|it| self.value(*it, field, most, context))
                        .collect(),
                )
            }
            Some(Type::List { element: ty }) => {
                Value::List(count.map(|_| element(self, ty)).collect())
            }
            Some(Type::Set { element: ty } | Type::OrderedSet { element: ty }) => Value::Set(
                Vec::from_iter(BTreeSet::from_iter(count.map(|_| element(self, ty)))),
            ),
            Some(Type::Map { key, value } | Type::OrderedMap { key, value }) => {
                Value::Map(Vec::from_iter(BTreeMap::from_iter(
                    count.map(|_| (element(self, key), element(self, value))),
                )))
            }
            Some(Type::Address) if let Some(name) = self.address(field, context) => {
                Value::Address(name)
            }
            _ => {
                let random = Values {
                    types,
                    addresses: &self.senders,
                }
                .of(ty, &mut self.random);
                self.chance(65)
                    .then(|| self.constant(field, &random))
                    .flatten()
                    .unwrap_or(random)
            }
        }
    }
}
