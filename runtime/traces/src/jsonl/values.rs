//! Encodes the `body` or `key` of a line: strictly, or by the rules for open messages.

use crate::convert::{Context, Origin};
use crate::json;
use crate::line::{Object, find_message};
use crate::options::FieldOptions;
use crate::phrase::Phrase;
use crate::plan::Rules;
use pasc_vm::Program;
use pasc_vm::program::marks::Marks;
use pasc_vm::types::TypeId;

/// The value of a key. A record may be left out if none of its fields is required.
pub(super) fn encode(
    program: &Program,
    ty: TypeId,
    object: &Object,
    key: &str,
) -> Result<Vec<u8>, String> {
    let context = || Context::of(program, Origin::Trace);
    let read = |text| {
        json::read::encode(
            &context().for_text(),
            ty,
            &mut serde_json::Deserializer::from_str(text),
            key,
        )
    };
    match (object.written(key), object.json(key)) {
        (Some(text), _) => read(text),
        (None, Some(json)) => json::read::encode(&context(), ty, json, key),
        (None, None) => read("{}").map_err(|_| format!("the key `{key}` is missing")),
    }
}

pub(super) fn encode_open(
    program: &Program,
    rules: Option<&Rules>,
    message: TypeId,
    object: &Object,
) -> Result<Vec<u8>, Phrase> {
    let text = match (object.written("body"), object.json("body")) {
        (Some(text), _) => text,
        (None, Some(json)) => &json.to_string(),
        (None, None) => "{}",
    };
    encode_open_text(program, rules, message, text)
}

pub(super) fn encode_open_text(
    program: &Program,
    rules: Option<&Rules>,
    message: TypeId,
    text: &str,
) -> Result<Vec<u8>, Phrase> {
    let rules = match rules {
        Some(rules) => rules,
        None => &Rules::of_file(program, &FieldOptions::default()),
    };
    json::read::encode_open(program, rules, message, text)
}

/// The name of a line's message, if its body can be read only as that of an open message.
pub fn fits_if_open<'o>(program: &Program, object: &'o Object) -> Option<&'o str> {
    let name = object.text("type").ok()??;
    let message =
        find_message(program, name).filter(|_| !Marks::of(program).open.contains(name))?;
    let fits = encode(program, message, object, "body").is_err()
        && encode_open(program, None, message, object).is_ok();
    fits.then_some(name)
}
