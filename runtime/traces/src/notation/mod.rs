//! JSON as text, below any plan: parsing it, and writing values and message bodies as it.

pub mod body;
pub mod parse;
pub mod places;
pub mod words;
pub mod write;

use serde_json::Value as Json;

/// A JSON value as an error names it.
pub fn describe(json: &Json) -> String {
    match json {
        Json::Null => "null".to_owned(),
        Json::Bool(bool) => bool.to_string(),
        Json::Number(number) => format!("the number {number}"),
        Json::String(text) if text.chars().count() > 40 => {
            format!(
                "the string {:?}…",
                text.chars().take(40).collect::<String>()
            )
        }
        Json::String(text) => format!("the string {text:?}"),
        Json::Array(_) => "an array".to_owned(),
        Json::Object(_) => "an object".to_owned(),
    }
}

/// The bytes that hexadecimal digits, two for each, stand for.
pub fn unhex(text: &str) -> Option<Vec<u8>> {
    let digit = |byte: u8| (byte as char).to_digit(16).map(|digit| digit as u8);
    let pairs = text.as_bytes().chunks(2);
    pairs
        .map(|pair| Some((digit(pair[0])? << 4) | digit(*pair.get(1)?)?))
        .collect()
}
