//! Text as editors and shells save it: UTF-8 or UTF-16, with or without a byte order mark, with any line ending.
//!
//! Decoding gives UTF-8 with `\n` and without the mark. A [`Style`] remembers the original form, so that a file can be
//! written back as it was saved. Legacy encodings such as Windows-1252 are refused, because they can only be guessed.

/// What may stand before a text in UTF-8 and says nothing.
pub const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// Stands for invalid UTF-16 in decoded bytes. No UTF-8 text contains it.
pub const INVALID: u8 = 0xff;

/// How characters are stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Encoding {
    Utf8,
    Utf16Le,
    Utf16Be,
}

impl Encoding {
    /// How many bytes [`Encoding::of`] looks at.
    pub(crate) const SAMPLE_BYTES: usize = 4;

    /// The encoding of a text that starts with these bytes; `None` for UTF-32. Without a byte order mark, the zero
    /// bytes of two ASCII characters reveal UTF-16.
    pub(crate) fn of(first: &[u8]) -> Option<Encoding> {
        match first {
            [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => None,
            [0xff, 0xfe, ..] | [1..0x80, 0, 1..0x80, 0, ..] => Some(Encoding::Utf16Le),
            [0xfe, 0xff, ..] | [0, 1..0x80, 0, 1..0x80, ..] => Some(Encoding::Utf16Be),
            _ => Some(Encoding::Utf8),
        }
    }

    /// The name in messages.
    pub fn name(self) -> &'static str {
        match self {
            Encoding::Utf8 => "UTF-8",
            Encoding::Utf16Le | Encoding::Utf16Be => "UTF-16",
        }
    }
}

/// Converts a stream to UTF-8, piece by piece. The result is valid UTF-8 only if the stream is valid in its encoding.
pub struct Decoder {
    pub encoding: Encoding,
    /// The first byte of a UTF-16 code unit.
    half: Option<u8>,
    /// The first code unit of a surrogate pair.
    surrogate: Option<u16>,
}

impl Decoder {
    pub fn new(encoding: Encoding) -> Decoder {
        Decoder {
            encoding,
            half: None,
            surrogate: None,
        }
    }

    /// Appends the bytes up to and including the first `\n`. Returns how many it used.
    pub(crate) fn line(&mut self, bytes: &[u8], out: &mut Vec<u8>) -> usize {
        let unit = match self.encoding {
            Encoding::Utf16Le => u16::from_le_bytes,
            Encoding::Utf16Be => u16::from_be_bytes,
            Encoding::Utf8 => {
                let used = memchr::memchr(b'\n', bytes).map_or(bytes.len(), |at| at + 1);
                out.extend_from_slice(&bytes[..used]);
                return used;
            }
        };
        for (at, &byte) in bytes.iter().enumerate() {
            let Some(first) = self.half.take() else {
                self.half = Some(byte);
                continue;
            };
            let unit = unit([first, byte]);
            self.push(unit, out);
            if unit == u16::from(b'\n') {
                return at + 1;
            }
        }
        bytes.len()
    }

    /// Appends all the bytes.
    pub fn all(&mut self, mut bytes: &[u8], out: &mut Vec<u8>) {
        if self.encoding == Encoding::Utf8 {
            return out.extend_from_slice(bytes);
        }
        while !bytes.is_empty() {
            bytes = &bytes[self.line(bytes, out)..];
        }
    }

    /// Ends the stream, which must not stop in the middle of a character.
    pub fn finish(&mut self, out: &mut Vec<u8>) {
        if self.half.take().is_some() | self.surrogate.take().is_some() {
            out.push(INVALID);
        }
    }

    fn push(&mut self, unit: u16, out: &mut Vec<u8>) {
        if self.surrogate.is_none() && (0xd800..0xdc00).contains(&unit) {
            self.surrogate = Some(unit);
            return;
        }
        for decoded in char::decode_utf16(self.surrogate.take().into_iter().chain([unit])) {
            match decoded {
                Ok(char) => out.extend_from_slice(char.encode_utf8(&mut [0; 4]).as_bytes()),
                Err(_) => out.push(INVALID),
            }
        }
    }
}

/// How a text was saved.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Style {
    encoding: Encoding,
    has_mark: bool,
    /// The ending of the first line.
    newline: &'static str,
}

impl Style {
    /// The bytes of a text in this style.
    pub fn encode(self, text: &str) -> Vec<u8> {
        let mark = if self.has_mark { "\u{feff}" } else { "" };
        let text = mark.to_owned() + &text.replace('\n', self.newline);
        match self.encoding {
            Encoding::Utf8 => text.into_bytes(),
            Encoding::Utf16Le => text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            Encoding::Utf16Be => text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        }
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

impl NotText {
    pub(crate) fn utf32() -> NotText {
        let problem = "UTF-32 is not supported; save the file as UTF-8".to_owned();
        NotText { line: 1, problem }
    }
}

/// The text of a file, and how it was saved.
pub fn decode(bytes: &[u8]) -> Result<(String, Style), NotText> {
    let encoding = Encoding::of(bytes).ok_or_else(NotText::utf32)?;
    let (mut decoder, mut decoded) = (Decoder::new(encoding), Vec::new());
    decoder.all(bytes, &mut decoded);
    decoder.finish(&mut decoded);
    let text = str::from_utf8(&decoded).map_err(|error| {
        let (valid, rest) = decoded.split_at(error.valid_up_to());
        let found = match encoding {
            Encoding::Utf8 => format!("byte 0x{:02x}", rest[0]),
            _ => "a character".to_owned(),
        };
        let name = encoding.name();
        NotText {
            line: memchr::memchr_iter(b'\n', valid).count() + 1,
            problem: format!("{found} is not {name} text; save the file as UTF-8"),
        }
    })?;
    let newline = match text.split_once('\n') {
        Some((first, _)) if first.ends_with('\r') => "\r\n",
        None if text.contains('\r') => "\r",
        _ => "\n",
    };
    let style = Style {
        encoding,
        has_mark: text.starts_with('\u{feff}'),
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
        for encoding in [Encoding::Utf8, Encoding::Utf16Le, Encoding::Utf16Be] {
            for has_mark in [false, true] {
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
    }

    #[test]
    fn invalid_text_is_refused_with_its_line() {
        let cases: [(&[u8], &str); 5] = [
            (b"a\r\ngr\xf6\xdfer", "line 2: byte 0xf6 is not UTF-8"),
            (
                b"\xff\xfe\n\0\x3d\xd8a\0",
                "line 2: a character is not UTF-16",
            ),
            (
                b"\xff\xfe\n\0\n\0\x3d\xd8",
                "line 3: a character is not UTF-16",
            ),
            (b"\xfe\xff\0a\0", "line 1: a character is not UTF-16"),
            (b"\xff\xfe\0\0a\0\0\0", "line 1: UTF-32 is not supported"),
        ];
        for (bytes, expected) in cases {
            let refused = decode(bytes).expect_err("invalid text").to_string();
            assert!(refused.starts_with(expected), "{refused}");
        }
    }
}
