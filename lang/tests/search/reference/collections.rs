//! The methods of lists, sets, maps and options.

use std::rc::Rc;

use super::Result;
use super::value::{Map, Value};

/// The methods that change the variable that they are called on.
pub(super) const CHANGING: [&str; 11] = [
    "push",
    "append",
    "pop",
    "push_front",
    "pop_front",
    "insert",
    "add",
    "remove",
    "truncate",
    "clear",
    "extend",
];

pub(super) fn change(collection: &mut Value, name: &str, arguments: &[Value]) -> Result {
    match collection {
        Value::List(items) => change_list(Rc::make_mut(items), name, arguments),
        Value::Map(map) => Ok(change_map(map, name, arguments)),
        _ => panic!("{collection} has no method `{name}`"),
    }
}

fn change_list(items: &mut Vec<Value>, name: &str, arguments: &[Value]) -> Result {
    let len = items.len();
    match (name, arguments) {
        ("pop", []) => return Ok(Value::option(items.pop())),
        ("pop_front", []) => return Ok(Value::option((len > 0).then(|| items.remove(0)))),
        ("remove", [at]) => return Ok(items.remove(at.index(len)?)),
        ("push" | "append", [item]) => items.push(item.clone()),
        ("push_front", [item]) => items.insert(0, item.clone()),
        ("insert", [at, item]) => items.insert(at.index(len + 1)?, item.clone()),
        ("truncate", [kept]) => items.truncate(kept.index(usize::MAX)?),
        ("extend", [more]) => items.extend(more.elements()),
        ("clear", []) => items.clear(),
        _ => panic!("lists have no method `{name}`"),
    }
    Ok(Value::Nothing)
}

fn change_map(map: &mut Map, name: &str, arguments: &[Value]) -> Value {
    match (name, arguments) {
        ("insert" | "add", [key]) => return Value::Bool(map.insert(key.clone(), Value::Nothing)),
        ("remove", [key]) => {
            let at = map.position(key);
            let removed = at.map(|at| Rc::make_mut(&mut map.entries).remove(at));
            return Value::Bool(removed.is_some());
        }
        ("pop", [key]) => {
            let value = map.get(key);
            change_map(map, "remove", arguments);
            return Value::option(value);
        }
        ("insert", [key, value]) => _ = map.insert(key.clone(), value.clone()),
        ("extend", [Value::Map(more)]) => {
            for (key, value) in more.entries.iter().cloned() {
                map.insert(key, value);
            }
        }
        ("clear", []) => map.entries = Rc::default(),
        _ => panic!("sets and maps have no method `{name}`"),
    }
    Value::Nothing
}

/// The first of the smallest values for `min`, and of the largest for `max`.
pub(super) fn extreme(name: &str, values: &[Value]) -> Option<Value> {
    let is_better = |it, best| if name == "min" { it < best } else { it > best };
    let best = (values.iter()).reduce(|best, it| if is_better(it, best) { it } else { best });
    best.cloned()
}

fn sorted(mut items: Vec<Value>) -> Value {
    items.sort();
    Value::list(items)
}

pub(super) fn of_list(items: &[Value], name: &str, arguments: &[Value]) -> Result {
    let get = |at: &Value| Some(items[at.index(items.len()).ok()?].clone());
    Ok(match (name, arguments) {
        ("get", [at]) => Value::option(get(at)),
        ("get_or", [at, default]) => get(at).unwrap_or(default.clone()),
        ("take", [count]) => Value::list(items.iter().take(count.int().max(0) as usize).cloned()),
        ("first", []) => Value::option(items.first().cloned()),
        ("last", []) => Value::option(items.last().cloned()),
        ("contains", [item]) => Value::Bool(items.contains(item)),
        ("count", [item]) => Value::count(items.iter().filter(|it| *it == item).count()),
        ("index_of", [item]) => {
            Value::option(items.iter().position(|it| it == item).map(Value::count))
        }
        ("min" | "max", []) => Value::option(extreme(name, items)),
        ("sorted", []) => sorted(items.to_vec()),
        ("reversed", []) => Value::list(items.iter().rev().cloned()),
        ("to_set", []) => {
            let mut set = Map::default();
            for item in items {
                set.insert(item.clone(), Value::Nothing);
            }
            Value::Map(set)
        }
        ("join", [separator]) => {
            let parts: Vec<&[u8]> = items.iter().map(Value::bytes).collect();
            separator.like(&parts.join(separator.bytes()))?
        }
        _ => panic!("lists have no method `{name}`"),
    })
}

pub(super) fn of_map(map: &Map, name: &str, arguments: &[Value]) -> Value {
    let with = |entries: Vec<_>| {
        let entries = entries.into();
        Value::Map(Map { entries, ..*map })
    };
    let entries = || map.entries.iter().cloned();
    let keep =
        |wanted: &dyn Fn(&Value) -> bool| with(entries().filter(|it| wanted(&it.0)).collect());
    let has = |map: &Map, key: &Value| map.position(key).is_some();
    let picked = |at: usize| {
        Value::option(entries().nth(at).map(|entry| match entry {
            (key, Value::Nothing) => key,
            (key, _) if name.ends_with("_key") => key,
            (key, value) => Value::tuple(vec![key, value]),
        }))
    };
    let count = |count: &Value| count.int().max(0) as usize;
    match (name, arguments) {
        ("contains" | "contains_key", [key]) => Value::Bool(has(map, key)),
        ("get", [key]) => Value::option(map.get(key)),
        ("get_or", [key, default]) => map.get(key).unwrap_or(default.clone()),
        ("keys" | "to_list", []) => Value::list(map.keys()),
        ("values", []) => Value::list(entries().map(|(_, value)| value)),
        ("entries", []) => Value::list(entries().map(|(k, v)| Value::tuple(vec![k, v]))),
        ("sorted", []) => sorted(map.keys().collect()),
        ("is_subset", [Value::Map(other)]) => Value::Bool(map.keys().all(|it| has(other, &it))),
        ("intersection", [Value::Map(other)]) => keep(&|key| has(other, key)),
        ("difference", [Value::Map(other)]) => keep(&|key| !has(other, key)),
        ("union", [_]) => {
            let mut union = map.clone();
            change_map(&mut union, "extend", arguments);
            Value::Map(union)
        }
        ("first" | "first_key", []) => picked(0),
        ("last" | "last_key", []) => picked(map.entries.len().wrapping_sub(1)),
        ("nth" | "nth_key", [at]) => picked(at.index(usize::MAX).unwrap_or(usize::MAX)),
        ("element_after" | "key_after", [key]) => {
            Value::option(map.position(key).and_then(|at| map.keys().nth(at + 1)))
        }
        ("rank", [key]) => Value::count(map.keys().filter(|it| it < key).count()),
        ("from", [bound]) => keep(&|key| key >= bound),
        ("after", [bound]) => keep(&|key| key > bound),
        ("before", [bound]) => keep(&|key| key < bound),
        ("up_to", [bound]) => keep(&|key| key <= bound),
        ("range", [from, before]) => keep(&|key| from <= key && key < before),
        ("skip", [n]) => with(entries().skip(count(n)).collect()),
        ("limit", [n]) => with(entries().take(count(n)).collect()),
        // Only the header of a loop sees this result.
        ("reversed", []) => with(entries().rev().collect()),
        _ => panic!("sets and maps have no method `{name}`"),
    }
}

pub(super) fn of_option(content: &[Value], name: &str, arguments: &[Value]) -> Value {
    match (name, arguments) {
        ("is_some", []) => Value::Bool(!content.is_empty()),
        ("is_none", []) => Value::Bool(content.is_empty()),
        ("get_or" | "unwrap_or", [default]) => content.first().unwrap_or(default).clone(),
        _ => panic!("options have no method `{name}`"),
    }
}
