//! Detects the encoding of a table.

use pasc_traces::phrase;
use pasc_traces::phrase::setting;
use pasc_traces::unusable::Unusable;
use std::borrow::Cow;
use std::fmt::Display;

/// The first line that is not ASCII decides between UTF-8 and Windows-1252, and later lines must agree.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Charset {
    Unknown,
    Unicode,
    Windows,
}

impl Charset {
    /// `place` is that of the line.
    pub(super) fn decode_at<'l>(
        &mut self,
        line: &'l [u8],
        place: impl Display,
    ) -> Result<Cow<'l, str>, Unusable> {
        self.decode(line).map_err(|problem| {
            let text = phrase!(
                "{problem}; name the encoding, as in {} or {}",
                setting("encoding", "windows-1251"),
                setting("encoding", "shift_jis")
            );
            Unusable::file(place, text)
        })
    }

    fn decode<'l>(&mut self, line: &'l [u8]) -> Result<Cow<'l, str>, &'static str> {
        match (*self, simdutf8::basic::from_utf8(line)) {
            (Charset::Unicode, Ok(text)) => Ok(text.into()),
            (_, Ok(text)) if text.is_ascii() => Ok(text.into()),
            (Charset::Windows, Ok(_)) => Err("this line is UTF-8, but earlier lines are not"),
            (_, Ok(text)) => {
                *self = Charset::Unicode;
                Ok(text.into())
            }
            (Charset::Unicode, Err(_)) => Err("this line is not valid in the encoding of the file"),
            (_, Err(_)) => {
                // Western languages have few special letters in a row, and leave these five bytes unused.
                let has_run = line
                    .windows(4)
                    .any(|run| run.iter().all(|byte| !byte.is_ascii()) && run[0] != run[1]);
                if has_run
                    || line
                        .iter()
                        .any(|byte| b"\x81\x8d\x8f\x90\x9d".contains(byte))
                {
                    return Err("this line is not UTF-8, and does not look like Windows-1252");
                }
                *self = Charset::Windows;
                Ok(encoding_rs::WINDOWS_1252
                    .decode_without_bom_handling(line)
                    .0)
            }
        }
    }
}
