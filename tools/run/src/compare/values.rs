//! Finds the innermost place where two values differ, and shows both sides briefly.

use pasc_vm::types::{Type, TypeId, TypeTable};
use pasc_vm::{Program, Value};
use std::collections::BTreeMap;

/// The most characters that are shown of a value.
const MAX_SHOWN: usize = 160;
/// How many characters are shown before the first one that differs, if a value is cut there.
const CONTEXT: usize = 40;

/// One thing that differs, with what the optimised and the unoptimised build have there.
pub(crate) struct Mismatch {
    pub(crate) subject: String,
    pub(crate) texts: [String; 2],
}

impl Mismatch {
    pub(crate) fn whole(subject: &str, texts: [String; 2]) -> Mismatch {
        let subject = subject.to_owned();
        Mismatch { subject, texts }
    }

    /// Cuts long texts around the first character that differs.
    pub(crate) fn cut(subject: String, texts: [String; 2]) -> Mismatch {
        let pairs = texts[0].chars().zip(texts[1].chars());
        let common = pairs.take_while(|(left, right)| left == right).count();
        let texts = texts.map(|text| match common < MAX_SHOWN - CONTEXT {
            true => shorten(&text),
            false => {
                let rest = text.chars().skip(common - CONTEXT).take(MAX_SHOWN + 1);
                format!("…{}", shorten(&rest.collect::<String>()))
            }
        });
        Mismatch { subject, texts }
    }
}

pub(crate) fn shorten(text: &str) -> String {
    match text.char_indices().nth(MAX_SHOWN) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// The first difference in each variable of two states.
pub(crate) fn variables(program: &Program, states: [&Value; 2]) -> Vec<Mismatch> {
    let [Value::Record(left), Value::Record(right)] = states else {
        return Vec::new();
    };
    let types = &program.types;
    let fields = types.fields(program.state_record).iter();
    let all = fields.zip(left.iter().zip(right));
    let different = all.filter(|(_, (left, right))| left != right);
    let located =
        different.map(|(field, pair)| locate(types, field.ty, pair.into(), field.name.clone()));
    located.collect()
}

/// The innermost difference of two values that are not equal.
fn locate(types: &TypeTable, ty: TypeId, pair: [&Value; 2], place: String) -> Mismatch {
    let inside = match (types.get(ty), pair) {
        (Some(Type::Record { fields, .. }), [Value::Record(left), Value::Record(right)]) => {
            first_unequal(left, right).map(|(index, pair)| {
                let field = &fields[index];
                locate(types, field.ty, pair, format!("{place}.{}", field.name))
            })
        }
        (Some(Type::Tuple { elements }), [Value::Tuple(left), Value::Tuple(right)]) => {
            first_unequal(left, right).map(|(index, pair)| {
                locate(types, elements[index], pair, format!("{place}.{index}"))
            })
        }
        (Some(Type::Option { value }), [Value::Option(Some(left)), Value::Option(Some(right))]) => {
            Some(locate(types, *value, [left, right], place.clone()))
        }
        (Some(Type::List { element }), [Value::List(left), Value::List(right)]) => {
            Some(in_lists(types, *element, [left, right], &place))
        }
        (
            Some(Type::Set { element } | Type::OrderedSet { element }),
            [Value::Set(left), Value::Set(right)],
        ) => {
            let entries = [left, right].map(|set| set.iter().map(|key| (key, key)).collect());
            in_maps(types, [*element; 2], entries, &place)
        }
        (
            Some(Type::Map { key, value } | Type::OrderedMap { key, value }),
            [Value::Map(left), Value::Map(right)],
        ) => {
            let entries = [left, right].map(|map| map.iter().map(|(k, v)| (k, v)).collect());
            in_maps(types, [*key, *value], entries, &place)
        }
        _ => None,
    };
    inside.unwrap_or_else(|| at(&place, pair.map(|value| value.display(types, ty))))
}

fn at(place: &str, texts: [String; 2]) -> Mismatch {
    Mismatch::cut(format!("the variable `{place}`"), texts)
}

fn first_unequal<'v>(left: &'v [Value], right: &'v [Value]) -> Option<(usize, [&'v Value; 2])> {
    let mut pairs = left.iter().zip(right).map(<[_; 2]>::from).enumerate();
    pairs.find(|(_, [left, right])| left != right)
}

fn in_lists(types: &TypeTable, element: TypeId, lists: [&[Value]; 2], place: &str) -> Mismatch {
    if let Some((index, pair)) = first_unequal(lists[0], lists[1]) {
        return locate(types, element, pair, format!("{place}[{index}]"));
    }
    let index = lists[0].len().min(lists[1].len());
    let text = |list: &[Value]| match list.get(index) {
        Some(value) => value.display(types, element),
        None => "no such element".to_owned(),
    };
    at(&format!("{place}[{index}]"), lists.map(text))
}

/// Compares entries by key, and then their order, which loops see.
fn in_maps(
    types: &TypeTable,
    [key_type, value_type]: [TypeId; 2],
    entries: [Vec<(&Value, &Value)>; 2],
    place: &str,
) -> Option<Mismatch> {
    let maps = entries
        .each_ref()
        .map(|entries| entries.iter().copied().collect::<BTreeMap<_, _>>());
    let mut keys = entries.iter().flatten().map(|(key, _)| *key);
    let Some(key) = keys.find(|key| maps[0].get(key) != maps[1].get(key)) else {
        let mut pairs = entries[0].iter().zip(&entries[1]).enumerate();
        let (index, (left, right)) = pairs.find(|(_, (left, right))| left != right)?;
        let texts = [left, right].map(|(key, _)| key.display(types, key_type));
        let subject = format!("key number {} in the order of `{place}`", index + 1);
        return Some(Mismatch::cut(subject, texts));
    };
    let place = format!("{place}[{}]", shorten(&key.display(types, key_type)));
    Some(match maps.each_ref().map(|map| map.get(key).copied()) {
        [Some(left), Some(right)] => locate(types, value_type, [left, right], place),
        values => {
            let text = |value: &Value| value.display(types, value_type);
            at(
                &place,
                values.map(|it| it.map_or("no such key".to_owned(), text)),
            )
        }
    })
}
