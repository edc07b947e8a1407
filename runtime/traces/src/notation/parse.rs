//! Text to JSON values in which no key occurs twice, where other readers take the last.
//!
//! A parsed value can take a hundred times the memory of its text, so the number of its parts has a limit.

use crate::unusable::brief;
use encoding_rs::Encoding;
use serde::de::{DeserializeSeed, Error, MapAccess, SeqAccess, Visitor};
use serde_json::Value as Json;
use std::borrow::Cow;
use std::cell::Cell;
use std::io::{self, Read};

/// The most keys and values in one JSON value. A frame of the default size holds half as many numbers.
pub(crate) const MAX_PARTS: usize = 1 << 22;

/// Why a text is not JSON.
pub struct SyntaxError {
    kind: Kind,
    /// From 1.
    pub line: usize,
    /// In bytes, from 1.
    pub column: usize,
    /// The text ends too early.
    pub(crate) is_incomplete: bool,
}

enum Kind {
    Syntax(String),
    Encoding(&'static Encoding),
    TooManyParts,
}

impl SyntaxError {
    /// The message, for a caller that names the line.
    pub(crate) fn in_line(&self) -> String {
        let column = self.column;
        match &self.kind {
            Kind::Syntax(text) => format!("malformed JSON: {text} at column {column}"),
            Kind::Encoding(encoding) => {
                format!("byte {column} of the line is not {} text", encoding.name())
            }
            Kind::TooManyParts => {
                format!("too large; a JSON object has at most {MAX_PARTS} keys and values")
            }
        }
    }
}

/// Parses one JSON value, all of `text`; a key that occurs twice is an error.
pub fn parse(text: &str) -> Result<Json, String> {
    whole(text).map_err(|error| match &error.kind {
        Kind::Syntax(text) if error.line > 1 => {
            let (line, column) = (error.line, error.column);
            format!("malformed JSON: {text} at line {line}, column {column}")
        }
        _ => error.in_line(),
    })
}

/// Parses bytes that should be UTF-8. `origin` is the encoding that they were decoded from.
pub(crate) fn bytes(bytes: &[u8], origin: &'static Encoding) -> Result<Json, SyntaxError> {
    whole(str::from_utf8(bytes).map_err(|error| {
        let mut lines = bytes[..error.valid_up_to()].rsplit(|byte| *byte == b'\n');
        SyntaxError {
            kind: Kind::Encoding(origin),
            column: lines.next().map_or(0, <[u8]>::len) + 1,
            line: lines.count() + 1,
            is_incomplete: false,
        }
    })?)
}

/// Parses the object that a stream starts with, and reads nothing after its `}`. `None` if it is malformed.
pub(crate) fn first_object(input: impl Read) -> io::Result<Option<Json>> {
    let mut parser = serde_json::Deserializer::from_reader(input);
    match Unique(&Cell::new(0)).deserialize(&mut parser) {
        Err(error) if error.is_io() => Err(error.into()),
        parsed => Ok(parsed.ok()),
    }
}

fn whole(text: &str) -> Result<Json, SyntaxError> {
    let mut parser = serde_json::Deserializer::from_str(text);
    let parts = Cell::new(0);
    let mut value = Unique(&parts)
        .deserialize(&mut parser)
        .and_then(|value| parser.end().map(|()| value));
    if let Ok(json) = &mut value {
        crate::numbers::check_json(json, text.as_bytes());
    }
    value.map_err(|error| {
        let message = error.to_string();
        let message = message.split(" at line ").next().unwrap_or_default();
        // The parser places an error at a line break on the line after it.
        let (line, column) = match (error.line(), error.column()) {
            (line @ 2.., 0) => (line - 1, text.lines().nth(line - 2).map_or(0, str::len) + 1),
            (line, column) => (line.max(1), column),
        };
        SyntaxError {
            kind: match parts.get() > MAX_PARTS {
                true => Kind::TooManyParts,
                false => Kind::Syntax(message.to_owned()),
            },
            line,
            column,
            is_incomplete: error.is_eof(),
        }
    })
}

/// Builds a JSON value in which no key occurs twice, and counts its keys and values.
#[derive(Clone, Copy)]
struct Unique<'c>(&'c Cell<usize>);

impl Unique<'_> {
    fn count<E: Error>(self) -> Result<(), E> {
        self.0.set(self.0.get() + 1);
        if self.0.get() > MAX_PARTS {
            return Err(E::custom("too many keys and values"));
        }
        Ok(())
    }
}

impl<'de> DeserializeSeed<'de> for Unique<'_> {
    type Value = Json;

    fn deserialize<D: serde::Deserializer<'de>>(self, deserializer: D) -> Result<Json, D::Error> {
        self.count()?;
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Unique<'_> {
    type Value = Json;

    fn expecting(&self, f: &mut std::fmt::Formatter) -> std::fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Json, E> {
        Ok(Json::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Json, E> {
        Ok(Json::Bool(value))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Json, E> {
        Ok(Json::from(value))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Json, E> {
        Ok(Json::from(value))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Json, E> {
        Ok(Json::from(value))
    }

    fn visit_str<E>(self, value: &str) -> Result<Json, E> {
        Ok(Json::from(value))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Json, A::Error> {
        let mut array = Vec::new();
        while let Some(element) = elements.next_element_seed(self)? {
            array.push(element);
        }
        array.shrink_to_fit();
        Ok(Json::Array(array))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Json, A::Error> {
        let mut object = serde_json::Map::new();
        while let Some(key) = entries.next_key::<String>()? {
            self.count()?;
            let value = entries.next_value_seed(self)?;
            if object.contains_key(&key) {
                let key = brief(&key);
                return Err(A::Error::custom(format_args!(
                    "the key {key:?} occurs twice"
                )));
            }
            object.insert(key, value);
        }
        Ok(Json::Object(object))
    }
}

/// Reads a string, without copying it unless it has escapes.
pub(crate) struct Key;

impl<'de> DeserializeSeed<'de> for Key {
    type Value = Cow<'de, str>;

    fn deserialize<D: serde::Deserializer<'de>>(
        self,
        deserializer: D,
    ) -> Result<Self::Value, D::Error> {
        deserializer.deserialize_str(self)
    }
}

impl<'de> Visitor<'de> for Key {
    type Value = Cow<'de, str>;

    fn expecting(&self, f: &mut std::fmt::Formatter) -> std::fmt::Result {
        f.write_str("a string")
    }

    fn visit_borrowed_str<E>(self, text: &'de str) -> Result<Self::Value, E> {
        Ok(Cow::Borrowed(text))
    }

    fn visit_str<E>(self, text: &str) -> Result<Self::Value, E> {
        Ok(Cow::Owned(text.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_that_stands_twice_is_refused_at_any_depth() {
        for text in [
            "{\"a\": 1, \"a\": 1}",
            "[{\"b\": {\"a\": 1, \"\\u0061\": 2}}]",
        ] {
            let refused = parse(text).expect_err("a key occurs twice");
            assert!(
                refused.contains("the key \"a\" occurs twice at column"),
                "{refused}"
            );
        }
        assert!(parse("[{\"a\": 1}, {\"a\": 1}]").is_ok());
    }

    #[test]
    fn depth_has_a_bound() {
        let nested = |depth: usize| "[".repeat(depth) + &"]".repeat(depth);
        assert!(parse(&nested(100)).is_ok());
        let refused = parse(&nested(100_000)).expect_err("too deep");
        assert!(refused.contains("recursion limit"), "{refused}");
    }

    #[test]
    fn anything_after_the_value_is_refused() {
        assert!(parse("{} ").is_ok());
        assert!(parse("{} x").is_err());
        assert!(parse("").is_err());
    }
}
