//! Turns the text of a result into the bytes of its file. Each side of a run does so on its own.

use super::Table;
#[cfg(feature = "workbooks")]
use super::workbook::Writer;
use encoding_rs::Encoding;
use flate2::Compression;
use flate2::write::GzEncoder;
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, option};
use pasc_traces::spelling::cited;
use pasc_traces::text::encode;
use sha2::{Digest, Sha256};
use std::io::Write;

#[derive(Clone, Default)]
pub(crate) struct Packing {
    /// UTF-8 if it is `None`.
    pub(crate) encoding: Option<&'static Encoding>,
    /// Whether the file starts with a byte order mark.
    pub(crate) has_mark: bool,
    pub(crate) is_gzipped: bool,
    /// Set for a workbook.
    pub(crate) sheet: Option<SheetLayout>,
}

#[derive(Clone)]
#[cfg_attr(
    not(feature = "workbooks"),
    expect(dead_code, reason = "only the writer reads it")
)]
pub(crate) struct SheetLayout {
    pub(crate) name: String,
    pub(crate) table: Table,
    /// For each field of the message.
    pub(crate) values: Vec<Values>,
}

/// What a field's values are, where their JSON does not tell.
#[derive(Clone, Copy)]
pub(crate) enum Values {
    /// Dates or durations.
    Times,
    Floats,
    Others,
}

impl Packing {
    pub(crate) fn can_fail(&self) -> bool {
        self.encoding.is_some() || self.sheet.is_some()
    }
}

pub(crate) struct Packer {
    encoding: Option<&'static Encoding>,
    lacks_mark: bool,
    is_finished: bool,
    /// Takes the bytes before gzip, whose output can differ between computers.
    hasher: Option<Sha256>,
    gzip: Option<GzEncoder<Vec<u8>>>,
    #[cfg(feature = "workbooks")]
    workbook: Option<Box<Writer>>,
}

impl Packer {
    pub(crate) fn new(packing: &Packing, takes_digest: bool) -> Packer {
        Packer {
            encoding: packing.encoding,
            lacks_mark: packing.has_mark,
            is_finished: false,
            hasher: takes_digest.then(Sha256::new),
            gzip: packing
                .is_gzipped
                .then(|| GzEncoder::new(Vec::new(), Compression::fast())),
            #[cfg(feature = "workbooks")]
            workbook: packing.sheet.as_ref().map(|it| Writer::new(it).into()),
        }
    }

    pub(crate) fn sha256(&self) -> Option<String> {
        Some(pasc_traces::json::hex(&self.hasher.clone()?.finalize()))
    }

    /// Whether it has packed the last lines.
    pub(crate) fn is_finished(&self) -> bool {
        self.is_finished
    }

    /// Replaces whole lines by the bytes that the file gets for them now.
    pub(crate) fn pack(&mut self, lines: &mut Vec<u8>, is_last: bool) -> Result<(), Phrase> {
        if let Some(encoding) = self.encoding {
            let mark = if std::mem::take(&mut self.lacks_mark) {
                "\u{feff}"
            } else {
                ""
            };
            let text = mark.to_owned() + &String::from_utf8_lossy(lines);
            *lines = encode(&text, encoding).ok_or_else(|| unwritable(&text, encoding))?;
        }
        #[cfg(feature = "workbooks")]
        if let Some(workbook) = &mut self.workbook {
            workbook.push(&std::mem::take(lines))?;
            if let Some(workbook) = self.workbook.take_if(|_| is_last) {
                *lines = workbook.finish().map_err(|error| error.to_string())?;
            }
        }
        if let Some(hasher) = &mut self.hasher {
            hasher.update(&lines);
        }
        if let Some(gzip) = &mut self.gzip {
            let written = gzip.write_all(lines);
            let finished = written.and_then(|()| if is_last { gzip.try_finish() } else { Ok(()) });
            finished.map_err(|error| error.to_string())?;
            *lines = std::mem::take(gzip.get_mut());
        }
        self.is_finished = is_last;
        Ok(())
    }
}

#[cold]
fn unwritable(text: &str, encoding: &'static Encoding) -> Phrase {
    let mut words = text.split(|char: char| char.is_ascii() && !char.is_ascii_alphanumeric());
    let word = cited(
        words
            .find(|word| encode(word, encoding).is_none())
            .unwrap_or(text),
    );
    let name = encoding.name();
    phrase!(
        "{word} has a character that {name} lacks; choose another {}, or replace that character in the program",
        option("encoding")
    )
}
