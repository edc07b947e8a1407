//! Suggests the encoding of a sample that is not UTF-8. A run never guesses one, so the suggestion goes into the job file.

use crate::cli::files::FileArgs;
use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use pasc_job::read::{Stream, intake};
use pasc_traces::BYTE_ORDER_MARK;
use pasc_traces::spelling::cited;
use std::io::{self, BufRead, Read};
use std::path::Path;

/// How many bytes of lines that are not ASCII the detector gets.
const ENOUGH_BYTES: usize = 1 << 18;

/// Returns a note that lets the user check the suggestion.
pub(super) fn find(path: &Path, args: &mut FileArgs) -> io::Result<Option<String>> {
    let stream = Stream::new(intake::open(path)?)?;
    let (is_workbook, declared, mut input) = (stream.is_workbook(), stream.declared, stream.input);
    let (mut line, mut text) = (Vec::new(), Vec::new());
    while args.encoding.is_none()
        && !is_workbook
        && text.len() < ENOUGH_BYTES
        && input
            .by_ref()
            .take(ENOUGH_BYTES as u64)
            .read_until(b'\n', &mut line)?
            > 0
    {
        if !line.is_ascii() {
            text.extend(&line);
        }
        line.clear();
    }
    let is_utf8 = str::from_utf8(&text)
        .err()
        .is_none_or(|error| error.error_len().is_none());
    // Some banks declare an old encoding, and write UTF-8.
    if let Some(declared) = declared.filter(|it| it.name() != "UTF-8") {
        let note = format!(
            "note: the file declares {}, but seems to be UTF-8; see `encoding` in pasc.toml",
            declared.name()
        );
        let is_wrong = is_utf8 && !text.is_empty();
        args.encoding = args
            .encoding
            .take()
            .or(is_wrong.then(|| "utf-8".to_owned()));
        return Ok(is_wrong.then_some(note));
    }
    if is_utf8 || text.starts_with(BYTE_ORDER_MARK) || text.contains(&0) {
        return Ok(None);
    }
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Allow);
    detector.feed(&text, true);
    let encoding = detector.guess(None, Utf8Detection::Deny);
    let name = args.encoding.insert(encoding.name().to_lowercase());
    let decoded = encoding.decode(&text).0;
    let words = decoded.split(|char: char| char.is_ascii() && !char.is_ascii_alphanumeric());
    let examples =
        Vec::from_iter(words.filter(|word| !word.is_ascii()).take(3).map(cited)).join(", ");
    Ok(Some(format!(
        "note: the file is not UTF-8, and seems to be {name}, which gives {examples}; if that is misspelt, delete the project and create it again with `--encoding NAME`"
    )))
}
