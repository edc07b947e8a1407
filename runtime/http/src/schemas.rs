//! JSON Schemas of the language's types, in the form that `pasc_traces::json` reads and writes.

use pasc_traces::json;
use pasc_traces::notation::write::Dialect;
use pasc_vm::Program;
use pasc_vm::frame::MAX_ADDRESS_BYTES;
use pasc_vm::types::{Field, Type, TypeId, Variant};
use serde_json::{Map, Value as Json, json};
use std::collections::HashMap;

/// Collects the records and enums that schemas refer to.
pub(crate) struct Schemas<'p> {
    program: &'p Program,
    dialect: Dialect,
    /// Whether the schema that is being built is part of an open message. A type has a component for each case.
    is_open: bool,
    names: HashMap<(TypeId, bool), String>,
    pub(crate) components: Map<String, Json>,
}

pub(crate) fn reference(name: &str) -> Json {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

/// An object with exactly these properties.
pub(crate) fn object(properties: Json) -> Json {
    let required = Vec::from_iter(properties.as_object().into_iter().flat_map(Map::keys));
    json!({ "type": "object", "properties": properties, "required": required, "additionalProperties": false })
}

pub(crate) fn integer() -> Json {
    json!({ "type": "integer", "format": "int64", "minimum": i64::MIN, "maximum": i64::MAX })
}

impl<'p> Schemas<'p> {
    pub(crate) fn new(program: &'p Program, dialect: Dialect) -> Schemas<'p> {
        Schemas {
            program,
            dialect,
            is_open: false,
            names: HashMap::new(),
            components: Map::new(),
        }
    }

    /// The schema of an open message. It has the usual spelling of each value, although the server accepts more.
    pub(crate) fn of_open(&mut self, ty: TypeId) -> Json {
        self.is_open = true;
        let schema = self.of(ty);
        self.is_open = false;
        schema
    }

    pub(crate) fn of(&mut self, ty: TypeId) -> Json {
        let types = &self.program.types;
        let Some(found) = types.get(ty) else {
            return false.into();
        };
        match found {
            Type::Duration if self.is_open => {
                json!({ "type": "string", "description": "a time with its zone, or a duration such as `90s`" })
            }
            _ if self.is_open && json::is_decimal(types, found) => {
                json!({ "type": ["number", "string"], "format": "decimal" })
            }
            _ if json::is_date(types, found)
                && (self.is_open || !self.dialect.dates_are_records) =>
            {
                json!({ "type": "string", "format": "date" })
            }
            _ if json::is_decimal(types, found) && !self.dialect.decimals_are_records => {
                json!({ "type": "string", "format": "decimal" })
            }
            Type::Int | Type::Duration if self.dialect.quotes_integers => {
                json!({ "type": "string", "format": "int64", "pattern": "^(0|-?[1-9][0-9]{0,18})$" })
            }
            Type::Int => integer(),
            Type::Duration => with(integer(), "description", "microseconds"),
            Type::Float => {
                json!({ "anyOf": [{ "type": "number" }, { "type": "string", "enum": ["inf", "-inf"] }] })
            }
            Type::Bool => json!({ "type": "boolean" }),
            Type::Text => json!({ "type": "string" }),
            Type::Address => json!({
                "type": "string", "minLength": 1, "maxLength": MAX_ADDRESS_BYTES,
                "description": format!("at most {MAX_ADDRESS_BYTES} bytes of UTF-8"),
            }),
            Type::Bytes => {
                let digits = json!({ "type": "string", "pattern": "^([0-9a-fA-F]{2})*$" });
                json!({ "anyOf": [{ "type": "string" }, object(json!({ "hex": digits }))] })
            }
            Type::List { element } => json!({ "type": "array", "items": self.of(*element) }),
            Type::Set { element } | Type::OrderedSet { element } => {
                json!({ "type": "array", "items": self.of(*element), "uniqueItems": true })
            }
            Type::Map { key, value } | Type::OrderedMap { key, value } => self.map(*key, *value),
            Type::Tuple { elements } => self.tuple(elements),
            Type::Option { value } => {
                let content = match types.get(*value) {
                    Some(Type::Option { .. }) => object(json!({ "some": self.of(*value) })),
                    _ => self.of(*value),
                };
                json!({ "anyOf": [content, { "type": "null" }] })
            }
            Type::Record { name, fields } => self.named(ty, name, |it| it.record(ty, fields)),
            Type::Enum { name, variants } => self.named(ty, name, |it| it.variants(variants)),
        }
    }

    /// Adds a component under a name like `wanted` that is still free, and returns that name.
    pub(crate) fn add(&mut self, wanted: &str, schema: Json) -> String {
        let mut name = wanted.replace(|c: char| !c.is_ascii_alphanumeric() && c != '.', "_");
        while self.components.contains_key(&name) {
            name.push('_');
        }
        self.components.insert(name.clone(), schema);
        name
    }

    fn named(&mut self, ty: TypeId, name: &str, build: impl FnOnce(&mut Self) -> Json) -> Json {
        let key = (ty, self.is_open);
        if !self.names.contains_key(&key) {
            let schema = build(self);
            let name = self.add(name, schema);
            self.names.insert(key, name);
        }
        reference(&self.names[&key])
    }

    fn record(&mut self, ty: TypeId, fields: &[Field]) -> Json {
        let (mut properties, mut required) = (Map::new(), Vec::new());
        for (index, field) in (0..).zip(fields) {
            let mut schema = self.of(field.ty);
            let mut defaults = self.program.lifetime.defaults.iter();
            match defaults.find(|it| (it.record, it.field) == (ty, index)) {
                Some(default) => {
                    let mut text = String::new();
                    json::write_as(
                        if self.is_open {
                            json::Style::Snapshot
                        } else {
                            json::Style::Http(self.dialect)
                        },
                        &self.program.types,
                        field.ty,
                        &default.value,
                        &mut text,
                    );
                    schema["default"] = json::parse(&text).unwrap_or_default();
                }
                None if self.is_open
                    && matches!(self.program.types.get(field.ty), Some(Type::Option { .. })) => {}
                None => required.push(field.name.as_str()),
            }
            properties.insert(field.name.clone(), schema);
        }
        let schema = with(object(properties.into()), "required", required);
        with(schema, "additionalProperties", self.is_open)
    }

    fn variants(&mut self, variants: &[Variant]) -> Json {
        let (bare, loaded): (Vec<_>, Vec<_>) = variants.iter().partition(|it| it.fields.is_empty());
        let names = Vec::from_iter(bare.iter().map(|it| &it.name));
        let bare = (!names.is_empty()).then(|| json!({ "type": "string", "enum": names }));
        let loaded = loaded.iter();
        let loaded = loaded.map(|it| object(json!({ &it.name: self.tuple(&it.fields) })));
        match &Vec::from_iter(bare.into_iter().chain(loaded))[..] {
            [only] => only.clone(),
            all => json!({ "oneOf": all }),
        }
    }

    fn tuple(&mut self, elements: &[TypeId]) -> Json {
        let items = Vec::from_iter(elements.iter().map(|ty| self.of(*ty)));
        json!({ "type": "array", "prefixItems": items, "minItems": items.len(), "maxItems": items.len() })
    }

    fn map(&mut self, key: TypeId, value: TypeId) -> Json {
        let keys = match self.program.types.get(key) {
            Some(Type::Text | Type::Address) => self.of(key),
            Some(Type::Bool) => json!({ "enum": ["false", "true"] }),
            Some(Type::Int) => json!({ "pattern": "^(0|-?[1-9][0-9]{0,18})$" }),
            _ => {
                let pairs = json!({ "type": "array", "items": self.tuple(&[key, value]), "uniqueItems": true });
                return with(
                    pairs,
                    "description",
                    "pairs of key and value; no key occurs twice",
                );
            }
        };
        json!({ "type": "object", "propertyNames": keys, "additionalProperties": self.of(value) })
    }
}

fn with(mut schema: Json, key: &str, value: impl Into<Json>) -> Json {
    schema[key] = value.into();
    schema
}
