//! Reads the usual line of a trace without building a tree: a message whose `type` comes before its `body`.
//!
//! It gives `None` for any other line, and for a wrong one. The caller then parses the whole line, which gives the precise error.

use super::values::encode_open_text;
use crate::convert::{Context, Origin, Typed};
use crate::line::find_message;
use crate::notation::parse::{Key, MAX_PARTS};
use crate::numbers;
use crate::plan::Rules;
use crate::records::tokens::Tokens;
use pasc_vm::Program;
use pasc_vm::types::TypeId;
use serde_json::value::RawValue;
use std::borrow::Cow;
use std::marker::PhantomData;

/// The keys of such a line.
#[derive(Default)]
pub(super) struct Envelope<'t> {
    pub(super) sender: Option<Cow<'t, [u8]>>,
    pub(super) destination: Option<Cow<'t, [u8]>>,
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
    pub(super) fn read(mut self, line: &'t [u8]) -> Option<()> {
        let tokens = &mut Tokens::new(line).filter(|_| line.len() <= MAX_PARTS)?;
        let mut has_body = false;
        tokens.take(b'{')?;
        loop {
            let key = key(tokens)?;
            let envelope = &mut *self.envelope;
            match key {
                b"from" => set(&mut envelope.sender, string(tokens)?),
                b"to" => set(&mut envelope.destination, string(tokens)?),
                b"type" => set(
                    &mut envelope.message,
                    find_message(self.program, tokens.plain_string()?)?,
                ),
                b"at" => set(&mut envelope.time, written(tokens)?),
                b"ordinal" => set(&mut envelope.ordinal, numbers::unsigned(written(tokens)?)?),
                b"incarnation" => set(
                    &mut envelope.incarnation,
                    numbers::unsigned(written(tokens)?)?,
                ),
                b"number" => set(&mut envelope.number, numbers::unsigned(written(tokens)?)?),
                b"body" if !has_body => {
                    has_body = true;
                    self.encode_body(tokens)
                }
                _ => None,
            }?;
            if tokens.take(b',').is_none() {
                break;
            }
        }
        tokens.take(b'}').filter(|()| tokens.is_at_end())?;
        if !has_body {
            self.body.clear();
            let fields = self.program.types.fields(self.envelope.message?);
            return fields.is_empty().then_some(());
        }
        Some(())
    }

    fn encode_body(&mut self, tokens: &mut Tokens) -> Option<()> {
        let message = self.envelope.message?;
        if self.open.contains(&message) {
            *self.body =
                encode_open_text(self.program, self.rules, message, written(tokens)?).ok()?;
            return Some(());
        }
        self.body.clear();
        let context = Context::of(self.program, Origin::Trace).for_text();
        Typed::new(&context, message, self.body).next_value(tokens)
    }
}

/// Refuses a repeated key.
fn set<T>(place: &mut Option<T>, value: T) -> Option<()> {
    place.replace(value).is_none().then_some(())
}

/// Takes a key and its colon. Trying the usual ones is faster than searching for the end.
#[inline(always)]
fn key<'t>(tokens: &mut Tokens<'t>) -> Option<&'t [u8]> {
    for usual in ["from", "type", "body"] {
        if tokens.key(usual).is_some() {
            return Some(usual.as_bytes());
        }
    }
    tokens
        .plain_string()
        .filter(|_| tokens.take(b':').is_some())
}

#[inline(always)]
fn string<'t>(tokens: &mut Tokens<'t>) -> Option<Cow<'t, [u8]>> {
    match tokens.plain_string() {
        Some(plain) => Some(plain.into()),
        None => Some(tokens.deserialize(Key)?.into_owned().into_bytes().into()),
    }
}

fn written<'t>(tokens: &mut Tokens<'t>) -> Option<&'t str> {
    tokens
        .deserialize(PhantomData::<&RawValue>)
        .map(RawValue::get)
}
