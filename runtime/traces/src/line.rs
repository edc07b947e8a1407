//! The keys of one line of a trace, before they are interpreted.

use crate::json;
use crate::notation::words::are_equal;
use crate::records::members::{Members, Raw};
use crate::time::{self, Zone};
use pasc_vm::Program;
use pasc_vm::types::{Type, TypeId};
use serde_json::{Map, Value as Json};

pub struct Object<'t> {
    /// In the order of the line.
    pub fields: Map<String, Json>,
    /// The whole line, if the program needs the exact text of values.
    pub(crate) written: Option<&'t str>,
}

impl<'t> Object<'t> {
    pub(crate) fn keys(&self) -> impl Iterator<Item = &str> {
        self.fields.keys().map(String::as_str)
    }

    pub(crate) fn has(&self, key: &str) -> bool {
        self.json(key).is_some()
    }

    pub(crate) fn json(&self, key: &str) -> Option<&Json> {
        // A line has few keys, so this is faster than hashing.
        self.fields
            .iter()
            .find_map(|(name, value)| (name == key).then_some(value))
    }

    /// The JSON of a value as it is written, if the line's text was kept.
    pub(crate) fn written(&self, key: &str) -> Option<&'t str> {
        let Members(members) = Members::parse(self.written?).ok()?;
        match members.iter().find(|member| member.name == key)?.value {
            Raw::Json(text) | Raw::Cell { text, .. } => Some(text),
        }
    }

    pub(crate) fn number(&self, key: &str) -> Result<Option<u64>, String> {
        let Some(json) = self.json(key) else {
            return Ok(None);
        };
        let wrong = || {
            format!(
                "`{key}` must be a whole number that is not negative, not {}",
                json::describe(json)
            )
        };
        json.as_u64().map(Some).ok_or_else(wrong)
    }

    pub(crate) fn time(&self, previous: Time) -> Result<Time, String> {
        match self.text("at") {
            Ok(Some(text)) => previous.then(text),
            _ => Ok(self.number("at")?.map_or(previous, Time::of_number)),
        }
    }

    pub fn text(&self, key: &str) -> Result<Option<&str>, String> {
        match self.json(key) {
            None => Ok(None),
            Some(Json::String(text)) => Ok(Some(text)),
            Some(json) => Err(format!(
                "`{key}` must be a string, not {}",
                json::describe(json)
            )),
        }
    }
}

/// The record of the message with this name.
pub(crate) fn find_message(program: &Program, name: impl AsRef<[u8]>) -> Option<TypeId> {
    let is_wanted = |known: &str| are_equal(known.as_bytes(), name.as_ref());
    let mut records = program.declared_messages();
    records.find(|it| record_name(program, *it).is_some_and(is_wanted))
}

pub fn record_name(program: &Program, record: TypeId) -> Option<&str> {
    match program.types.get(record)? {
        Type::Record { name, .. } => Some(name),
        _ => None,
    }
}

/// The time of a line.
#[derive(Clone, Copy, Default)]
pub struct Time {
    pub micros: u64,
    /// Whether it is written as a date, or as a duration. `None` for a number, which can be either.
    pub is_date: Option<bool>,
}

impl Time {
    pub(crate) fn of_number(micros: u64) -> Time {
        Time {
            micros,
            is_date: None,
        }
    }

    /// Reads the time of the next line. After a `+`, it counts from this one.
    pub(crate) fn then(self, text: &str) -> Result<Time, String> {
        let later = text.strip_prefix('+');
        let micros = time::micros(later.unwrap_or(text), Zone::Optional)
            .map_err(|why| format!("`at`: {why}"))?;
        let micros = u64::try_from(micros).map_err(|_| "`at` cannot be negative")?;
        Ok(match later {
            Some(_) => Time {
                micros: self.micros.saturating_add(micros),
                ..self
            },
            None => Time {
                micros,
                is_date: Some(text.as_bytes().get(4) == Some(&b'-')),
            },
        })
    }
}
