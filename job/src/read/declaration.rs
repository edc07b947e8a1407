//! The encoding that XML or OFX declares in its first lines.

use encoding_rs::Encoding;
use std::io::{self, Read};

const STARTS: [&[u8]; 2] = [b"<?xml", b"OFXHEADER"];
const MAX_BYTES: usize = 256;

/// Reads more of the file for as long as its start could be a declaration.
pub(super) fn read(
    source: &mut impl Read,
    first: &mut Vec<u8>,
) -> io::Result<Option<&'static Encoding>> {
    let may_declare = |first: &[u8]| {
        let text = first.trim_ascii_start();
        STARTS
            .iter()
            .any(|start| text.starts_with(start) || start.starts_with(text))
    };
    while (1..MAX_BYTES).contains(&first.len()) && may_declare(first) && !first.ends_with(b"?>") {
        if source.take(1).read_to_end(first)? == 0 {
            break;
        }
    }
    let text = String::from_utf8_lossy(first);
    let after = |key: &str| {
        let value = text
            .split_once(key)?
            .1
            .trim_start_matches([' ', '=', '"', '\'']);
        value
            .split(|it: char| it.is_whitespace() || "\"'<".contains(it))
            .next()
    };
    let label = match after("ENCODING:") {
        Some("USASCII") => after("CHARSET:"),
        Some(_) => None,
        None => after("encoding"),
    };
    let named = |label: &str| {
        let labels = ["", "windows-", "iso-"].map(|start| format!("{start}{label}"));
        labels
            .iter()
            .find_map(|it| Encoding::for_label_no_replacement(it.as_bytes()))
    };
    // A declaration that can be read in this way is not in UTF-16, whatever it says.
    Ok(label.and_then(named).map(Encoding::output_encoding))
}
