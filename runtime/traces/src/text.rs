//! Text as editors and shells save it: UTF-8, or UTF-16 with a byte order mark, with any line ending.
//!
//! Decoding gives UTF-8 with `\n` and without the mark. A [`Style`] remembers the original form, so that a file can be
//! written back as it was saved. No encoding is guessed.

use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8, UTF_16BE, UTF_16LE};

/// What may stand before a text in UTF-8 and says nothing.
pub const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// Stands for bytes that are invalid in their encoding, so that whoever meets it can name the line. No UTF-8 text contains it.
const INVALID: u8 = 0xff;

/// Appends a piece of a stream as UTF-8.
pub fn decode_into(decoder: &mut Decoder, mut piece: &[u8], is_last: bool, out: &mut Vec<u8>) {
    /// Enough for one character, and for those that the decoder holds back.
    const SPARE_BYTES: usize = 16;
    const MAX_STEP_BYTES: usize = 1 << 13;
    loop {
        let start = out.len();
        out.resize(start + piece.len().min(MAX_STEP_BYTES) + SPARE_BYTES, 0);
        let (result, read, written) =
            decoder.decode_to_utf8_without_replacement(piece, &mut out[start..], is_last);
        out.truncate(start + written);
        piece = &piece[read..];
        match result {
            DecoderResult::InputEmpty => return,
            DecoderResult::OutputFull => {}
            DecoderResult::Malformed(..) => out.push(INVALID),
        }
    }
}

/// The bytes of a text in an encoding. `None` if they would not read back as that text.
pub fn encode(text: &str, encoding: &'static Encoding) -> Option<Vec<u8>> {
    let bytes = if encoding == UTF_16LE {
        text.encode_utf16().flat_map(u16::to_le_bytes).collect()
    } else if encoding == UTF_16BE {
        text.encode_utf16().flat_map(u16::to_be_bytes).collect()
    } else {
        encoding.encode(text).0.into_owned()
    };
    (encoding.decode_without_bom_handling(&bytes).0 == text).then_some(bytes)
}

/// Whether a decoded text starts as UTF-32 does, or UTF-16 without its mark.
pub(crate) fn starts_with_zero(text: &[u8]) -> bool {
    text.iter().take(2).any(|byte| *byte == 0)
}

/// How a text was saved.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Style {
    encoding: &'static Encoding,
    has_mark: bool,
    /// The ending of the first line.
    newline: &'static str,
}

impl Style {
    /// The bytes of a text in this style.
    pub fn encode(self, text: &str) -> Vec<u8> {
        let mark = if self.has_mark { "\u{feff}" } else { "" };
        let text = mark.to_owned() + &text.replace('\n', self.newline);
        encode(&text, self.encoding).unwrap_or_else(|| text.into_bytes())
    }
}

/// Why bytes are not text.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("line {line}: {problem}")]
pub struct NotText {
    /// The line of the first invalid character, from 1.
    pub line: usize,
    /// What is wrong there.
    pub problem: String,
}

/// The text of a file, and how it was saved.
pub fn decode(bytes: &[u8]) -> Result<(String, Style), NotText> {
    let (mut decoder, mut decoded) = (UTF_8.new_decoder(), Vec::new());
    decode_into(&mut decoder, bytes, true, &mut decoded);
    let encoding = decoder.encoding();
    let refused = |valid: usize| NotText {
        line: memchr::memchr_iter(b'\n', &decoded[..valid]).count() + 1,
        problem: format!(
            "this is not {} text; save the file as UTF-8",
            encoding.name()
        ),
    };
    let text = str::from_utf8(&decoded).map_err(|error| refused(error.valid_up_to()))?;
    if starts_with_zero(&decoded) {
        return Err(refused(0));
    }
    let newline = match text.split_once('\n') {
        Some((first, _)) if first.ends_with('\r') => "\r\n",
        None if text.contains('\r') => "\r",
        _ => "\n",
    };
    let style = Style {
        encoding,
        has_mark: Encoding::for_bom(bytes).is_some(),
        newline,
    };
    // In a text that has `\n`, a lone `\r` may be part of a literal.
    let ending = if newline == "\r" { "\r" } else { "\r\n" };
    let text = text.trim_start_matches('\u{feff}').replace(ending, "\n");
    Ok((text, style))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_style_is_recognised_and_written_back() {
        let text = "// größer 😀\n\nmessage A\n";
        for (encoding, has_mark) in [
            (UTF_8, false),
            (UTF_8, true),
            (UTF_16LE, true),
            (UTF_16BE, true),
        ] {
            for newline in ["\n", "\r\n", "\r"] {
                let style = Style {
                    encoding,
                    has_mark,
                    newline,
                };
                assert_eq!(decode(&style.encode(text)), Ok((text.to_owned(), style)));
            }
        }
    }

    #[test]
    fn invalid_text_is_refused_with_its_line() {
        let cases: [(&[u8], &str); 6] = [
            (b"a\r\ngr\xf6\xdfer", "line 2: this is not UTF-8"),
            (b"\xff\xfe\n\0\x3d\xd8a\0", "line 2: this is not UTF-16"),
            (b"\xff\xfe\n\0\n\0\x3d\xd8", "line 3: this is not UTF-16"),
            (b"\xfe\xff\0a\0", "line 1: this is not UTF-16"),
            (b"\xff\xfe\0\0a\0\0\0", "line 1: this is not UTF-16"),
            (b"a\0b\0", "line 1: this is not UTF-8"),
        ];
        for (bytes, expected) in cases {
            let refused = decode(bytes).expect_err("invalid text").to_string();
            assert!(refused.starts_with(expected), "{refused}");
        }
    }
}
