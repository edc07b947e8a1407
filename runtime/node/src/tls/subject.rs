//! Writes the subject of a certificate in the form of RFC 2253. Where that leaves a choice, this follows Java, because
//! existing access lists hold such names, and they are compared as text.

use x509_parser::der_parser::asn1_rs::{Tag, ToDer};
use x509_parser::x509::{AttributeTypeAndValue, X509Name};

const KEYWORDS: [(&str, &str); 9] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];

pub(super) fn rfc2253(name: &X509Name) -> String {
    let parts = name
        .iter()
        .map(|part| Vec::from_iter(part.iter().map(attribute)).join("+"));
    let mut parts = Vec::from_iter(parts);
    parts.reverse();
    parts.join(",")
}

fn attribute(attribute: &AttributeTypeAndValue) -> String {
    let (id, value) = (attribute.attr_type().to_id_string(), attribute.attr_value());
    let keyword = KEYWORDS.iter().find(|it| it.0 == id).map(|it| it.1);
    let text = match value.tag() {
        Tag::T61String => str::from_utf8(value.data).ok(),
        _ => attribute.as_str().ok(),
    };
    if let (Some(keyword), Some(text)) = (keyword, text) {
        return format!("{keyword}={}", escaped(text));
    }
    let bytes = value.to_der_vec().unwrap_or_else(|_| value.data.to_vec());
    let digits = bytes.iter().map(|byte| format!("{byte:02x}"));
    format!("{}=#{}", keyword.unwrap_or(&id), String::from_iter(digits))
}

fn escaped(text: &str) -> String {
    let blanks = [' ', '\r'];
    let inner =
        text.len() - text.trim_start_matches(blanks).len()..text.trim_end_matches(blanks).len();
    let characters = text.char_indices().map(|(at, character)| match character {
        '\0' => "\\00".to_owned(),
        _ if ",=+<>#;\"\\".contains(character) || !inner.contains(&at) => format!("\\{character}"),
        _ => character.to_string(),
    });
    characters.collect()
}
