//! Reads the usual line of a trace without building a tree: a message whose `type` comes before its `body`.
//!
//! It gives `None` for any other line, and for a wrong one. The caller then parses the whole line, which gives the precise error.

use super::values::encode_open_text;
use crate::convert::{Context, Origin, Typed};
use crate::line::find_message;
use crate::notation::parse::{Key, MAX_PARTS};
use crate::numbers;
use crate::plan::Rules;
use pasc_vm::Program;
use pasc_vm::types::TypeId;
use serde::de::{Deserializer, Error, MapAccess, Visitor};
use serde_json::value::RawValue;
use std::borrow::Cow;
use std::fmt;

/// The keys of such a line.
#[derive(Default)]
pub(super) struct Envelope<'t> {
    pub(super) sender: Option<Cow<'t, str>>,
    pub(super) destination: Option<Cow<'t, str>>,
    pub(super) message: Option<TypeId>,
    /// The JSON of `at`.
    pub(super) time: Option<&'t str>,
    pub(super) ordinal: Option<u64>,
    pub(super) incarnation: Option<u64>,
    pub(super) number: Option<u64>,
}

pub(super) struct UsualLine<'a, 't> {
    pub(super) program: &'a Program,
    /// The messages that are marked as `open`, and the options for them.
    pub(super) open: &'a [TypeId],
    pub(super) rules: Option<&'a Rules>,
    pub(super) envelope: &'a mut Envelope<'t>,
    pub(super) body: &'a mut Vec<u8>,
}

impl<'t> UsualLine<'_, 't> {
    /// Fills in the envelope and the body.
    pub(super) fn read(self, line: &'t [u8]) -> Option<()> {
        let text = simdutf8::basic::from_utf8(line)
            .ok()
            .filter(|text| text.len() <= MAX_PARTS)?;
        let mut parser = serde_json::Deserializer::from_str(text);
        parser
            .deserialize_map(self)
            .and_then(|()| parser.end())
            .ok()
    }

    fn entries(mut self, mut entries: impl MapAccess<'t>) -> Option<()> {
        let mut has_body = false;
        while let Some(key) = entries.next_key::<&str>().ok()? {
            let envelope = &mut *self.envelope;
            match key {
                "from" => set(&mut envelope.sender, entries.next_value_seed(Key).ok()?),
                "to" => set(
                    &mut envelope.destination,
                    entries.next_value_seed(Key).ok()?,
                ),
                "type" => set(
                    &mut envelope.message,
                    find_message(self.program, entries.next_value().ok()?)?,
                ),
                "at" => set(&mut envelope.time, written(&mut entries)?),
                "ordinal" => set(
                    &mut envelope.ordinal,
                    numbers::unsigned(written(&mut entries)?)?,
                ),
                "incarnation" => set(
                    &mut envelope.incarnation,
                    numbers::unsigned(written(&mut entries)?)?,
                ),
                "number" => set(
                    &mut envelope.number,
                    numbers::unsigned(written(&mut entries)?)?,
                ),
                "body" if !has_body => {
                    has_body = true;
                    self.encode_body(&mut entries)
                }
                _ => None,
            }?;
        }
        if !has_body {
            self.body.clear();
            return self
                .program
                .types
                .fields(self.envelope.message?)
                .is_empty()
                .then_some(());
        }
        Some(())
    }

    fn encode_body(&mut self, entries: &mut impl MapAccess<'t>) -> Option<()> {
        let message = self.envelope.message?;
        if self.open.contains(&message) {
            *self.body =
                encode_open_text(self.program, self.rules, message, written(entries)?).ok()?;
            return Some(());
        }
        self.body.clear();
        let context = Context::of(self.program, Origin::Trace).for_text();
        entries
            .next_value_seed(Typed::new(&context, message, self.body))
            .ok()?
            .ok()
    }
}

/// Refuses a repeated key.
fn set<T>(place: &mut Option<T>, value: T) -> Option<()> {
    place.replace(value).is_none().then_some(())
}

fn written<'t>(entries: &mut impl MapAccess<'t>) -> Option<&'t str> {
    entries.next_value().ok().map(RawValue::get)
}

impl<'t> Visitor<'t> for UsualLine<'_, 't> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str("a message")
    }

    fn visit_map<A: MapAccess<'t>>(self, entries: A) -> Result<(), A::Error> {
        self.entries(entries)
            .ok_or_else(|| A::Error::custom("not a usual message"))
    }
}
