//! The keys of one line of a trace, before they are interpreted.

use crate::json;
use crate::json::members::{Members, Raw};
use crate::json::parse::{Key, MAX_PARTS};
use crate::json::typed::{Context, Origin, Typed};
use crate::time::{self, Zone};
use pasc_vm::Program;
use pasc_vm::types::{Type, TypeId};
use serde::de::{Deserializer, Error, IgnoredAny, MapAccess, Visitor};
use serde_json::{Map, Value as Json};
use smallvec::SmallVec;
use std::borrow::Cow;
use std::fmt;

/// The value of a key.
enum Field<'t> {
    Text(Cow<'t, str>),
    Json(Json),
}

/// The keys in the order of the line.
#[derive(Default)]
pub(crate) struct Object<'t> {
    fields: SmallVec<[(Cow<'t, str>, Field<'t>); 3]>,
    /// The bytes of the `body`, if it was encoded while the text was parsed. It is then not among the fields.
    pub(crate) body: Option<Vec<u8>>,
    /// The whole line, if the program needs the exact text of values.
    pub(crate) written: Option<&'t str>,
}

impl From<Map<String, Json>> for Object<'_> {
    fn from(object: Map<String, Json>) -> Self {
        let fields = object
            .into_iter()
            .map(|(key, value)| (key.into(), Field::Json(value)));
        Object {
            fields: fields.collect(),
            ..Object::default()
        }
    }
}

impl<'t> Object<'t> {
    /// Parses a line whose `type` comes before its `body`, without building a tree. It gives `None` for any other line, and for a
    /// wrong one: the caller then parses the whole line, which gives the precise error.
    pub(crate) fn of_message(
        program: &Program,
        open: &[TypeId],
        text: &'t str,
    ) -> Option<Object<'t>> {
        let mut parser =
            serde_json::Deserializer::from_str(Some(text).filter(|it| it.len() <= MAX_PARTS)?);
        let mut object = parser.deserialize_map(MessageLine { program, open }).ok()?;
        object.written = Some(text);
        parser.end().ok().map(|()| object)
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &str> {
        self.fields
            .iter()
            .map(|it| &*it.0)
            .chain(self.body.as_ref().map(|_| "body"))
    }

    pub(crate) fn has(&self, key: &str) -> bool {
        self.keys().any(|it| it == key)
    }

    fn get(&self, key: &str) -> Option<&Field<'t>> {
        self.fields.iter().find(|it| it.0 == key).map(|it| &it.1)
    }

    pub(crate) fn json(&self, key: &str) -> Option<Cow<'_, Json>> {
        Some(match self.get(key)? {
            Field::Text(text) => Cow::Owned(Json::from(&**text)),
            Field::Json(json) => Cow::Borrowed(json),
        })
    }

    /// The JSON of a value as it is written, if the line's text was kept.
    pub(crate) fn written(&self, key: &str) -> Option<&'t str> {
        let Members(members) = Members::parse(self.written?).ok()?;
        match members.iter().find(|member| member.name == key)?.value {
            Raw::Json(text) | Raw::Cell { text, .. } => Some(text),
        }
    }

    /// Whether the line's time is written as a date, or as a duration. `None` for a number, which can be either.
    pub(crate) fn has_date(&self, previous: Option<bool>) -> Option<bool> {
        match self.text("at").ok()? {
            Some(text) if !text.starts_with('+') => Some(text.as_bytes().get(4) == Some(&b'-')),
            _ => previous,
        }
    }

    pub(crate) fn number(&self, key: &str) -> Result<Option<u64>, String> {
        let Some(json) = self.json(key) else {
            return Ok(None);
        };
        let wrong = || {
            format!(
                "`{key}` must be a whole number that is not negative, not {}",
                json::describe(&json)
            )
        };
        json.as_u64().map(Some).ok_or_else(wrong)
    }

    /// The time of the line. After a `+`, it counts from that of the previous line.
    pub(crate) fn time(&self, previous: u64) -> Result<u64, String> {
        let Ok(Some(text)) = self.text("at") else {
            return Ok(self.number("at")?.unwrap_or(previous));
        };
        let (start, text) = text
            .strip_prefix('+')
            .map_or((0, text), |rest| (previous, rest));
        let micros = time::micros(text, Zone::Optional).map_err(|why| format!("`at`: {why}"))?;
        let micros = u64::try_from(micros).map_err(|_| "`at` cannot be negative")?;
        Ok(start.saturating_add(micros))
    }

    pub(crate) fn text(&self, key: &str) -> Result<Option<&str>, String> {
        match self.get(key) {
            None => Ok(None),
            Some(Field::Text(text)) => Ok(Some(text)),
            Some(Field::Json(Json::String(text))) => Ok(Some(text)),
            Some(Field::Json(json)) => Err(format!(
                "`{key}` must be a string, not {}",
                json::describe(json)
            )),
        }
    }
}

/// The record of the message with this name.
pub(crate) fn find_message(program: &Program, name: &str) -> Option<TypeId> {
    let mut records = program.messages.iter().map(|it| it.record);
    records.find(|it| record_name(program, *it) == Some(name))
}

pub(crate) fn record_name(program: &Program, record: TypeId) -> Option<&str> {
    match program.types.get(record)? {
        Type::Record { name, .. } => Some(name),
        _ => None,
    }
}

struct MessageLine<'p> {
    program: &'p Program,
    /// The body of these messages is read later, from its text.
    open: &'p [TypeId],
}

impl<'de> Visitor<'de> for MessageLine<'_> {
    type Value = Object<'de>;

    fn expecting(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str("a message")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Object<'de>, A::Error> {
        let (mut object, unusual) = (Object::default(), || {
            A::Error::custom("not a usual message")
        });
        while let Some(key) = entries.next_key_seed(Key)? {
            let field = match &*key {
                _ if object.has(&key) => return Err(unusual()),
                "from" | "to" | "type" => Field::Text(entries.next_value_seed(Key)?),
                "at" | "ordinal" | "incarnation" | "number" => Field::Json(entries.next_value()?),
                "body" => {
                    let name = object.text("type").ok().flatten();
                    let record = name
                        .and_then(|it| find_message(self.program, it))
                        .ok_or_else(unusual)?;
                    if self.open.contains(&record) {
                        entries.next_value::<IgnoredAny>()?;
                        object.fields.push((key, Field::Json(Json::Null)));
                        continue;
                    }
                    let (context, body) = (
                        Context::of(self.program, Origin::Trace),
                        object.body.insert(Vec::with_capacity(256)),
                    );
                    entries
                        .next_value_seed(Typed::new(&context, record, body))?
                        .map_err(|_| unusual())?;
                    continue;
                }
                _ => return Err(unusual()),
            };
            object.fields.push((key, field));
        }
        Ok(object)
    }
}
