//! How values of one version of a program become values of another.
//!
//! In: two types, each with the table it belongs to. Out: a [`Change`], which turns any value of the old type
//! into one of the new type, or the reason why there is none. State and messages follow the same rules; messages may
//! in addition leave out what the receiver does not know.

use super::FieldDefault;
use super::host_value::Value;
use super::types::{Type, TypeId, TypeTable, Variant};
use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;
use std::sync::Arc;

/// How a value changes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Change {
    /// It stays as it is.
    Same,
    /// So does each element of a list, or what an option holds.
    Each(Arc<Change>),
    /// The keys and the values of a map, or the elements of a set.
    Entries(Arc<Change>, Arc<Change>),
    /// What was always there may be missing from now on.
    Wrap(Arc<Change>),
    /// The reverse, which fails for `none`.
    Unwrap(Arc<Change>),
    /// Only the first field of a record stays: the deadline of a timer.
    First,
    /// A record or tuple with so many parts gets others. The `unused` ones may go only if they have these values.
    Fields {
        from: Vec<Origin>,
        count: usize,
        unused: Vec<(usize, Value)>,
    },
    /// For each old variant the number of the new one, and how the values change that it carries.
    Variants(Vec<Option<(u32, Vec<Arc<Change>>)>>),
}

/// Where a field comes from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Origin {
    /// From the old field with this number.
    Old(usize, Arc<Change>),
    /// It is new, and has its default.
    Default(Value),
}

/// What the receiver does not know.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Unknown<'t> {
    /// It would be lost, so the types do not fit.
    Refused,
    /// It is left out: fields of a message that another version sent.
    LeftOut,
    /// It may go if no value uses it. These are the defaults of the old fields.
    Unused(&'t [FieldDefault]),
    /// Fields may go, whatever they hold.
    Discarded,
}

/// Compares types of two programs.
pub(crate) struct Comparison<'t> {
    old: &'t TypeTable,
    new: &'t TypeTable,
    defaults: &'t [FieldDefault],
    unknown: Unknown<'t>,
    /// What was found already. Types may share parts, so that walking over all of them again would not end.
    found: BTreeMap<(TypeId, TypeId), Result<Arc<Change>, String>>,
}

impl<'t> Comparison<'t> {
    pub(crate) fn new(
        old: &'t TypeTable,
        new: &'t TypeTable,
        defaults: &'t [FieldDefault],
        unknown: Unknown<'t>,
    ) -> Comparison<'t> {
        Comparison {
            old,
            new,
            defaults,
            unknown,
            found: BTreeMap::new(),
        }
    }

    /// How values of an old type become values of a new one. The error is a phrase that says why not.
    pub(crate) fn change(&mut self, old: TypeId, new: TypeId) -> Result<Arc<Change>, String> {
        if self.old.fingerprint(old) == self.new.fingerprint(new) {
            return Ok(Arc::new(Change::Same));
        }
        if let Some(found) = self.found.get(&(old, new)) {
            return found.clone();
        }
        let change = self.compare(old, new).map(Change::simplified).map(Arc::new);
        self.found.insert((old, new), change.clone());
        change
    }

    fn compare(&mut self, old: TypeId, new: TypeId) -> Result<Change, String> {
        let (before, after) = (self.old, self.new);
        match (before.get(old), after.get(new)) {
            (Some(Type::List { element: old }), Some(Type::List { element: new }))
            | (Some(Type::Option { value: old }), Some(Type::Option { value: new })) => {
                Ok(Change::Each(self.change(*old, *new)?))
            }
            (
                Some(Type::Set { element: old } | Type::OrderedSet { element: old }),
                Some(Type::Set { element: new } | Type::OrderedSet { element: new }),
            ) => Ok(Change::Entries(self.key(*old, *new)?, Change::Same.into())),
            (
                Some(Type::Map { key, value } | Type::OrderedMap { key, value }),
                Some(
                    Type::Map {
                        key: new_key,
                        value: new_value,
                    }
                    | Type::OrderedMap {
                        key: new_key,
                        value: new_value,
                    },
                ),
            ) => Ok(Change::Entries(
                self.key(*key, *new_key)?,
                self.change(*value, *new_value)?,
            )),
            (Some(Type::Record { .. }), Some(Type::Record { .. })) => self.fields(old, new),
            (Some(Type::Tuple { elements: old }), Some(Type::Tuple { elements }))
                if old.len() == elements.len() =>
            {
                let pairs = old.iter().zip(elements).enumerate();
                let origins = pairs
                    .map(|(index, (old, new))| Ok(Origin::Old(index, self.change(*old, *new)?)));
                Ok(Change::Fields {
                    from: origins.collect::<Result<_, String>>()?,
                    count: old.len(),
                    unused: Vec::new(),
                })
            }
            (Some(Type::Enum { variants: old, .. }), Some(Type::Enum { variants, .. })) => {
                self.variants(old, variants)
            }
            (Some(_), Some(Type::Option { value })) => Ok(Change::Wrap(self.change(old, *value)?)),
            (Some(Type::Option { value }), Some(_))
                if matches!(self.unknown, Unknown::Unused(_) | Unknown::Discarded) =>
            {
                Ok(Change::Unwrap(self.change(*value, new)?))
            }
            _ => Err(format!(
                "`{}` cannot become `{}`",
                before.name(old),
                after.name(new)
            )),
        }
    }

    /// Keys could collide if they lost fields.
    fn key(&mut self, old: TypeId, new: TypeId) -> Result<Arc<Change>, String> {
        match self.change(old, new)? {
            change if *change == Change::Same || self.unknown != Unknown::LeftOut => Ok(change),
            _ => Err(format!(
                "`{}` changed, and is the type of a key or of elements of a set",
                self.new.name(new)
            )),
        }
    }

    /// Fields are found by their names.
    fn fields(&mut self, old_record: TypeId, record: TypeId) -> Result<Change, String> {
        let (name, old, new) = (
            self.new.name(record),
            self.old.fields(old_record),
            self.new.fields(record),
        );
        let mut unused = Vec::new();
        for (index, gone) in old
            .iter()
            .enumerate()
            .filter(|(_, old)| new.iter().all(|it| it.name != old.name))
        {
            match self.unknown {
                Unknown::LeftOut | Unknown::Discarded => {}
                Unknown::Unused(defaults)
                    if let Some(value) = default_of(defaults, old_record, index) =>
                {
                    unused.push((index, value.clone()))
                }
                _ => return Err(format!("`{name}` has no field `{}` any more", gone.name)),
            }
        }
        let mut origins = Vec::new();
        for (number, field) in new.iter().enumerate() {
            let before = old.iter().position(|old| old.name == field.name);
            origins.push(match before {
                Some(index) => {
                    let change = self.change(old[index].ty, field.ty);
                    let reason = |reason| format!("`{}` of `{name}`: {reason}", field.name);
                    Origin::Old(index, change.map_err(reason)?)
                }
                None => {
                    let default = default_of(self.defaults, record, number).ok_or_else(|| {
                        format!("the new field `{}` of `{name}` has no default", field.name)
                    })?;
                    Origin::Default(default.clone())
                }
            });
        }
        Ok(Change::Fields {
            from: origins,
            count: old.len(),
            unused,
        })
    }

    /// Variants are found by their names.
    fn variants(&mut self, old: &[Variant], new: &[Variant]) -> Result<Change, String> {
        let mut changes = Vec::new();
        for variant in old {
            let Some(index) = new.iter().position(|new| new.name == variant.name) else {
                if self.unknown == Unknown::Refused {
                    return Err(format!("the variant `{}` is gone", variant.name));
                }
                changes.push(None);
                continue;
            };
            let fields = &new[index].fields;
            if fields.len() != variant.fields.len() {
                let name = &variant.name;
                return Err(format!("the variant `{name}` carries other values"));
            }
            let pairs = variant.fields.iter().zip(fields);
            let values = pairs.map(|(old, new)| self.change(*old, *new));
            changes.push(Some((index as u32, values.collect::<Result<_, _>>()?)));
        }
        Ok(Change::Variants(changes))
    }
}

impl Change {
    /// The same change, or none if it leaves every value as it is.
    fn simplified(self) -> Change {
        let keeps = |change: &Arc<Change>| **change == Change::Same;
        let is_same = match &self {
            Change::Same => true,
            Change::Each(change) => keeps(change),
            Change::Entries(key, value) => keeps(key) && keeps(value),
            Change::Wrap(_) | Change::Unwrap(_) | Change::First => false,
            Change::Fields { from, count, .. } => {
                let stays = |(number, origin): (usize, &Origin)| matches!(origin, Origin::Old(index, change) if *index == number && keeps(change));
                from.len() == *count && from.iter().enumerate().all(stays)
            }
            Change::Variants(variants) => variants.iter().zip(0..).all(|(variant, number)| {
                let known = variant.as_ref();
                known.is_some_and(|(index, values)| *index == number && values.iter().all(keeps))
            }),
        };
        if is_same { Change::Same } else { self }
    }

    /// Whether the new type cannot hold some of the old values.
    pub(crate) fn can_fail(&self) -> bool {
        match self {
            Change::Same | Change::First => false,
            Change::Unwrap(_) => true,
            Change::Each(change) | Change::Wrap(change) => change.can_fail(),
            Change::Entries(key, value) => key.can_fail() || value.can_fail(),
            Change::Fields { from, unused, .. } => {
                !unused.is_empty()
                    || from
                        .iter()
                        .any(|it| matches!(it, Origin::Old(_, change) if change.can_fail()))
            }
            Change::Variants(variants) => variants.iter().any(|it| {
                it.as_ref()
                    .is_none_or(|it| it.1.iter().any(|it| it.can_fail()))
            }),
        }
    }

    /// The value after the change; none if the new type cannot hold it.
    pub(crate) fn apply(&self, value: Value) -> Option<Value> {
        Some(match (self, value) {
            (Change::Same, value) => value,
            (Change::Wrap(change), value) => Value::Option(Some(change.apply(value)?.into())),
            (Change::Each(change), Value::List(items)) => {
                let items = items.into_iter().map(|item| change.apply(item));
                Value::List(items.collect::<Option<_>>()?)
            }
            (Change::Each(change), Value::Option(Some(content))) => {
                Value::Option(Some(change.apply(*content)?.into()))
            }
            (Change::Each(_), Value::Option(None)) => Value::Option(None),
            (Change::Unwrap(change), Value::Option(content)) => change.apply(*content?)?,
            (Change::Entries(keys, _), Value::Set(items)) => Value::Set(
                items
                    .into_iter()
                    .map(|it| keys.apply(it))
                    .collect::<Option<_>>()?,
            ),
            (Change::Fields { unused, .. }, Value::Record(old))
                if unused
                    .iter()
                    .any(|(index, value)| old.get(*index) != Some(value)) =>
            {
                return None;
            }
            (Change::Entries(keys, change), Value::Map(entries)) => {
                let entries = entries.into_iter();
                let entries =
                    entries.map(|(key, value)| Some((keys.apply(key)?, change.apply(value)?)));
                Value::Map(entries.collect::<Option<_>>()?)
            }
            (Change::Fields { from, .. }, Value::Record(old)) => Value::Record(fields(from, old)?),
            (Change::Fields { from, .. }, Value::Tuple(old)) => Value::Tuple(fields(from, old)?),
            (Change::Variants(variants), Value::Variant(variant, values)) => {
                let (variant, changes) = variants.get(variant as usize)?.as_ref()?;
                let values = changes.iter().zip(values);
                let values = values.map(|(change, value)| change.apply(value));
                Value::Variant(*variant, values.collect::<Option<_>>()?)
            }
            _ => return None,
        })
    }
}

fn fields(origins: &[Origin], old: Vec<Value>) -> Option<Vec<Value>> {
    let mut old: Vec<Option<Value>> = old.into_iter().map(Some).collect();
    let field = |origin: &Origin| match origin {
        Origin::Old(index, change) => change.apply(old.get_mut(*index)?.take()?),
        Origin::Default(value) => Some(value.clone()),
    };
    origins.iter().map(field).collect()
}

pub(crate) fn default_of(
    defaults: &[FieldDefault],
    record: TypeId,
    field: usize,
) -> Option<&Value> {
    defaults
        .iter()
        .find(|it| (it.record, it.field as usize) == (record, field))
        .map(|it| &it.value)
}

impl Comparison<'_> {
    /// Whether the words of a value are the same for two types whose change is [`Change::Same`].
    pub(crate) fn has_same_layout(&self, old: TypeId, new: TypeId) -> bool {
        let (mut todo, mut seen) = (vec![(old, new)], BTreeSet::new());
        while let Some((old, new)) = todo.pop() {
            let (Some(before), Some(after)) = (self.old.get(old), self.new.get(new)) else {
                return false;
            };
            if !seen.insert((old, new)) {
                continue;
            }
            let (old_parts, parts) = (self.old.walk(old), self.new.walk(new));
            let has_same_slots = (0..self.old.variants(old).len())
                .all(|it| self.old.variant_slots(old, it) == self.new.variant_slots(new, it));
            if discriminant(before) != discriminant(after)
                || old_parts.len() != parts.len()
                || !has_same_slots
            {
                return false;
            }
            todo.extend(
                old_parts
                    .iter()
                    .zip(parts)
                    .map(|(old, new)| (old.ty, new.ty)),
            );
            if let (Type::List { element: old }, Type::List { element }) = (before, after) {
                todo.push((*old, *element));
            } else if let Some((old, new)) = before.entries().zip(after.entries()) {
                todo.push((old.0, new.0));
                todo.extend(old.1.zip(new.1));
            }
        }
        true
    }
}
