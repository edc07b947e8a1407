//! The ways to read JSON by type. An error is a sentence that begins with the place in the value, such as `body.votes[3]`.

use crate::convert::{Context, Origin, Typed};
use crate::notation::body::Cursor;
use crate::notation::parse::{MAX_PARTS, parse};
use crate::phrase;
use crate::phrase::Phrase;
use crate::plan::Rules;
use pasc_vm::program::FieldDefault;
use pasc_vm::types::{TypeId, TypeTable};
use pasc_vm::{Program, Value};
use serde::de::DeserializeSeed;
use serde_json::Value as Json;

/// The value of type `ty` that `json` stands for; records need all their fields. The error is a sentence that begins
/// with `place`.
pub fn read(types: &TypeTable, ty: TypeId, json: &Json, place: &str) -> Result<Value, String> {
    value(&Context::new(types, &[], Origin::Setting), ty, json, place)
}

/// Like [`read`], but a field that is left out gets the default that the program declares, at any depth.
pub fn read_with_defaults(
    program: &Program,
    ty: TypeId,
    json: &Json,
    place: &str,
) -> Result<Value, String> {
    value(&Context::of(program, Origin::Setting), ty, json, place)
}

/// Like [`read_with_defaults`], but an integer may also be a string, because JavaScript rounds large numbers.
pub fn read_request(
    program: &Program,
    ty: TypeId,
    json: &Json,
    place: &str,
) -> Result<Value, String> {
    value(&Context::of(program, Origin::Request), ty, json, place)
}

/// Like [`read_request`], for a value of a state, in which maps and sets keep their order.
pub fn read_stored(
    types: &TypeTable,
    defaults: &[FieldDefault],
    ty: TypeId,
    json: &Json,
    place: &str,
) -> Result<Value, String> {
    value(
        &Context::new(types, defaults, Origin::Dump),
        ty,
        json,
        place,
    )
}

/// Like [`read_request`], from the text of an HTTP body straight to the bytes of a message.
pub fn encode_request(program: &Program, ty: TypeId, text: &str) -> Result<Vec<u8>, String> {
    encode_text(program, Origin::Request, ty, text, "body")
}

/// Like [`read_with_defaults`], from text. A `Decimal` then keeps all its digits.
pub fn read_text(program: &Program, ty: TypeId, text: &str, place: &str) -> Result<Value, String> {
    decode(
        &program.types,
        ty,
        &encode_text(program, Origin::Setting, ty, text, place)?,
        place,
    )
}

fn encode_text(
    program: &Program,
    origin: Origin,
    ty: TypeId,
    text: &str,
    place: &str,
) -> Result<Vec<u8>, String> {
    let directly = || {
        let mut parser = serde_json::Deserializer::from_str(text);
        let bytes = encode(
            &Context::of(program, origin).for_text(),
            ty,
            &mut parser,
            place,
        )?;
        parser.end().map_err(|error| format!("{place}: {error}"))?;
        Ok(bytes)
    };
    if text.len() <= MAX_PARTS
        && let Ok(bytes) = directly()
    {
        return Ok(bytes);
    }
    // Malformed JSON is reported first, wherever it is in the text.
    let json = parse(text).map_err(|why| format!("{place}: {why}"))?;
    let context = Context::of(program, origin);
    let bytes = encode(&context, ty, &json, place)?;
    if context.float_digits.get() > 0 {
        directly()
    } else {
        Ok(bytes)
    }
}

/// Like [`encode_request`], for a message that is marked as `open`.
pub fn encode_open_request(program: &Program, ty: TypeId, text: &str) -> Result<Vec<u8>, String> {
    encode_open(program, &Rules::of_request(program), ty, text)
        .map_err(|why| why.plain().to_owned())
}

pub(crate) fn encode_open(
    program: &Program,
    rules: &Rules,
    ty: TypeId,
    text: &str,
) -> Result<Vec<u8>, Phrase> {
    let mut bytes = Vec::new();
    let outcome =
        Typed::new(&Context::of(program, Origin::Trace), ty, &mut bytes).open_object(rules, text);
    outcome
        .map(|()| bytes)
        .map_err(|mismatch| phrase!("body{}", mismatch.0))
}

pub(crate) fn encode<'de>(
    context: &Context,
    ty: TypeId,
    json: impl serde::Deserializer<'de>,
    place: &str,
) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    match Typed::new(context, ty, &mut bytes).deserialize(json) {
        Ok(Ok(())) => Ok(bytes),
        Ok(Err(mismatch)) => Err(format!("{place}{}", mismatch.0.plain())),
        Err(error) => Err(format!("{place}: {error}")),
    }
}

pub(super) fn value(
    context: &Context,
    ty: TypeId,
    json: &Json,
    place: &str,
) -> Result<Value, String> {
    let bytes = encode(context, ty, json, place)?;
    if context.float_digits.get() > f64::DIGITS as usize {
        return Err(format!(
            "{place}: write a `Decimal` with more than {} digits in quotes, so that it is not rounded",
            f64::DIGITS
        ));
    }
    decode(context.types, ty, &bytes, place)
}

fn decode(types: &TypeTable, ty: TypeId, bytes: &[u8], place: &str) -> Result<Value, String> {
    let value = Cursor(bytes).value(types, ty);
    value.ok_or_else(|| format!("{place}: the value is no {}", types.name(ty)))
}
