//! The fields of a record as a file has them: names, and values that are still text. Every format produces these.

use crate::notation::parse::Key;
use crate::spelling::cited;
use serde::de::{Deserialize, Deserializer, Error, MapAccess, Visitor};
use serde_json::value::RawValue;
use std::borrow::Cow;
use std::fmt;

/// The most fields of one record.
pub const MAX_MEMBERS: usize = 1 << 16;

/// A value before its type is known.
#[derive(Clone, Copy, Debug)]
pub enum Raw<'t> {
    /// Valid JSON.
    Json(&'t str),
    /// A cell of a table. With commas between the columns, a point in a number is a decimal mark.
    Cell { text: &'t str, between_commas: bool },
}

impl<'t> Raw<'t> {
    /// The content of a cell or string, or else the JSON itself.
    #[inline]
    pub fn text(self) -> Result<Cow<'t, str>, String> {
        match self {
            Raw::Json(json) if json.starts_with('"') => {
                if !json.contains('\\') {
                    return Ok(json[1..json.len() - 1].into());
                }
                let text = serde_json::from_str::<String>(json).map(Cow::Owned);
                text.map_err(|_| {
                    format!(
                        "{} has an escape that is not a Unicode character",
                        cited(json)
                    )
                })
            }
            Raw::Json(text) | Raw::Cell { text, .. } => Ok(text.into()),
        }
    }

    /// Whether it is a cell or a string.
    pub fn is_text(self) -> bool {
        !matches!(self, Raw::Json(json) if !json.starts_with('"'))
    }

    /// Whether it is `null` or an empty cell.
    pub fn is_null(self) -> bool {
        matches!(self, Raw::Json("null") | Raw::Cell { text: "", .. })
    }

    /// Whether the point of `1.250` is certainly a decimal mark. In the text of an `int`, it more likely marks thousands.
    pub fn trusts_point(self, is_for_int: bool) -> bool {
        match self {
            Raw::Json(_) => !(is_for_int && self.is_text()),
            Raw::Cell { between_commas, .. } => between_commas && !is_for_int,
        }
    }
}

#[derive(Debug)]
pub struct Member<'t> {
    pub name: Cow<'t, str>,
    pub value: Raw<'t>,
}

/// The members of a JSON object. Their values are checked, but not parsed.
pub struct Members<'t>(pub Vec<Member<'t>>);

impl<'t> Members<'t> {
    pub fn parse(json: &'t str) -> Result<Members<'t>, String> {
        serde_json::from_str(json).map_err(|error| format!("malformed JSON: {error}"))
    }
}

impl<'de> Deserialize<'de> for Members<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Members(Vec::with_capacity(20)))
    }
}

impl<'de> Visitor<'de> for Members<'de> {
    type Value = Members<'de>;

    fn expecting(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut entries: A) -> Result<Self, A::Error> {
        while let Some(name) = entries.next_key_seed(Key)? {
            if self.0.len() == MAX_MEMBERS {
                return Err(A::Error::custom(format_args!(
                    "a record has at most {MAX_MEMBERS} fields"
                )));
            }
            let value = Raw::Json(entries.next_value::<&RawValue>()?.get());
            self.0.push(Member { name, value });
        }
        Ok(self)
    }
}

/// The first names, for a message.
pub(crate) fn listed(members: &[Member]) -> String {
    const MAX_NAMES: usize = 20;
    let mut names = Vec::from_iter(
        members
            .iter()
            .take(MAX_NAMES)
            .map(|member| cited(&member.name)),
    );
    names.extend(members.get(MAX_NAMES).map(|_| "…".to_owned()));
    if names.is_empty() {
        "no fields".to_owned()
    } else {
        names.join(", ")
    }
}

/// Valid JSON without the white space between its tokens.
pub fn minified(json: &str) -> String {
    let mut in_string = false;
    let mut is_escaped = false;
    let is_kept = |char: &char| {
        in_string ^= *char == '"' && !is_escaped;
        is_escaped = *char == '\\' && !is_escaped;
        in_string || !char.is_ascii_whitespace()
    };
    json.chars().filter(is_kept).collect()
}
