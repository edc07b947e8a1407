//! One line of a dump: the value of a variable, one entry of a collection, or one timer that is set.

use super::invalid::Invalid;
use pasc_traces::dump_line::{self, inner_types};
use pasc_traces::json;
use pasc_vm::Value;
use pasc_vm::program::FieldDefault;
use pasc_vm::record::contents::{Item, Part};
use pasc_vm::types::TypeTable;
use serde_json::Value as Json;

/// Appends a line without its end.
pub(super) fn write(types: &TypeTable, part: &Part, item: &Item, out: &mut String) {
    dump_line::write(json::Style::Portable, types, part, item, out);
}

/// The name of the part that a line is about.
pub(super) fn subject(line: &Json) -> Result<String, Invalid> {
    match (line["variable"].as_str(), line["timer"].as_str()) {
        (Some(name), None) if !name.contains(' ') => Ok(name.to_owned()),
        (None, Some(name)) => Ok(format!("timer {name}")),
        _ => Err(Invalid::NoSubject),
    }
}

/// A large number is in quotes.
pub(super) fn whole_number(json: &Json) -> Option<u64> {
    json.as_u64()
        .or_else(|| pasc_traces::numbers::unsigned(json.as_str()?))
}

/// A timer without an order gets 0.
pub(super) fn read(
    types: &TypeTable,
    part: &Part,
    line: &Json,
    defaults: &[FieldDefault],
) -> Result<Item, Invalid> {
    let has = |keys: &[&str]| {
        line.as_object().is_some_and(|it| {
            it.len() == 1 + keys.len() && keys.iter().all(|key| it.contains_key(*key))
        })
    };
    let field = |name: &str, ty| {
        json::read_stored(types, defaults, ty, &line[name], name).map_err(Invalid::Value)
    };
    let number = |name: &'static str| {
        line.get(name)
            .map_or(Some(0), whole_number)
            .and_then(|it| i64::try_from(it).ok())
            .ok_or(Invalid::Number(name))
    };
    let expected = match inner_types(types, part.ty) {
        Some((key, _)) if part.name.starts_with("timer ") => {
            match has(&["key", "deadline", "order"]) || has(&["key", "deadline"]) {
                true => {
                    return Ok(Item::Entry(
                        field("key", key)?,
                        Value::Record(vec![
                            Value::Duration(number("deadline")?),
                            Value::Int(number("order")?),
                        ]),
                    ));
                }
                false => "`key` and `deadline`",
            }
        }
        _ if has(&["value"]) => return field("value", part.ty).map(Item::Whole),
        Some((element, None)) if has(&["element"]) => {
            return field("element", element).map(Item::Element);
        }
        Some((key, Some(content))) if has(&["key", "value"]) => {
            return Ok(Item::Entry(field("key", key)?, field("value", content)?));
        }
        Some((_, None)) => "`element`",
        Some(_) => "`key` and `value`",
        None => "`value`",
    };
    Err(Invalid::Keys {
        variable: part.name.clone(),
        keys: expected,
    })
}
