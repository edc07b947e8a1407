//! Values as TOML files hold them.

use pasc_vm::types::{Type, TypeId, TypeTable};
use serde_json::Value as Json;
use toml::Value as Toml;

/// JSON for a value of TOML. The error is a sentence.
pub fn to_json(value: &Toml) -> Result<Json, String> {
    Ok(match value {
        Toml::String(text) => Json::String(text.clone()),
        Toml::Integer(int) => Json::from(*int),
        Toml::Boolean(bool) => Json::Bool(*bool),
        Toml::Array(items) => Json::Array(items.iter().map(to_json).collect::<Result<_, _>>()?),
        Toml::Table(table) => {
            let entry = |(name, value): (&String, &Toml)| Ok((name.clone(), to_json(value)?));
            Json::Object(table.iter().map(entry).collect::<Result<_, String>>()?)
        }
        // JSON has no infinite numbers, so they become the text that a `float` accepts.
        Toml::Float(number) if number.is_infinite() => Json::from(number.to_string()),
        Toml::Float(number) if !number.is_nan() => Json::from(*number),
        // A plain date becomes the text that a `Date` accepts.
        Toml::Datetime(date) if date.time.is_none() => Json::from(date.to_string()),
        Toml::Float(_) | Toml::Datetime(_) => {
            return Err(format!("`{value}`: programs have no such values"));
        }
    })
}

/// Texts that stand where a number belongs become numbers; times become microseconds.
pub fn coerce(types: &TypeTable, ty: TypeId, json: &mut Json) {
    match (types.get(ty), json) {
        (Some(Type::Int), value @ Json::String(_)) => {
            if let Some(int) = value.as_str().and_then(|text| text.parse::<i64>().ok()) {
                *value = Json::from(int);
            }
        }
        (Some(Type::Duration), value @ Json::String(_)) => {
            let span = value
                .as_str()
                .and_then(|text| crate::Span::parse(text).ok());
            if let Some(span) = span {
                *value = Json::from(span.0);
            }
        }
        (
            Some(Type::List { element } | Type::Set { element } | Type::OrderedSet { element }),
            Json::Array(items),
        ) => {
            items
                .iter_mut()
                .for_each(|item| coerce(types, *element, item));
        }
        (Some(Type::Option { value }), inner) => coerce(types, *value, inner),
        (Some(Type::Map { value, .. } | Type::OrderedMap { value, .. }), Json::Object(entries)) => {
            entries
                .values_mut()
                .for_each(|item| coerce(types, *value, item));
        }
        (Some(Type::Tuple { elements }), Json::Array(items)) => {
            for (ty, item) in elements.iter().zip(items) {
                coerce(types, *ty, item);
            }
        }
        (Some(Type::Record { fields, .. }), Json::Object(entries)) => {
            for field in fields {
                if let Some(item) = entries.get_mut(&field.name) {
                    coerce(types, field.ty, item);
                }
            }
        }
        (Some(Type::Enum { variants, .. }), Json::Object(entries)) => {
            for variant in variants {
                if let Some(Json::Array(items)) = entries.get_mut(&variant.name) {
                    for (ty, item) in variant.fields.iter().zip(items) {
                        coerce(types, *ty, item);
                    }
                }
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::{Json, Toml, to_json};

    #[test]
    fn a_date_needs_no_quotes_but_a_time_is_refused() {
        let read = |text: &str| text.parse().ok().map(|it| to_json(&Toml::Datetime(it)));
        assert_eq!(read("2030-01-31"), Some(Ok(Json::from("2030-01-31"))));
        assert!(matches!(read("2030-01-31T08:00:00Z"), Some(Err(_))));
    }
}
