//! The formats other than tables and JSON. Those that pasc does not read are refused by their names, so that none is taken for a table.

/// The first bytes of a ZIP archive, and of the container of Excel 97.
pub(super) const WORKBOOKS: [&[u8]; 2] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0"];

/// The first bytes of each, and what to do with it.
pub(super) const BINARY: [(&[u8], &str); 13] = [
    (
        b"PAR1\x15",
        "a Parquet file; export it as CSV or JSON, or give a job a `command` that does",
    ),
    (b"ARROW1\0", "an Arrow file; export it as CSV or JSON"),
    (b"Obj\x01", "an Avro file; export it as CSV or JSON"),
    (
        b"SQLite format 3\0",
        "an SQLite database; export a query as CSV, or give a job a `command` that does",
    ),
    (b"%PDF-", "a PDF file; ask for an export as CSV or JSON"),
    (
        b"\x89PNG\r",
        "a PNG image; ask for an export as CSV or JSON",
    ),
    (
        b"\xff\xd8\xff",
        "a JPEG image; ask for an export as CSV or JSON",
    ),
    (b"7z\xbc\xaf", "a 7-Zip archive; unpack it"),
    (b"Rar!\x1a", "a RAR archive; unpack it"),
    (
        b"\x28\xb5\x2f\xfd",
        "compressed with zstd; pipe it through `zstd -dc`, and read `-`",
    ),
    (
        b"\x04\x22\x4d\x18",
        "compressed with LZ4; pipe it through `lz4 -dc`, and read `-`",
    ),
    (
        b"\xfd7zXZ",
        "compressed with xz; pipe it through `xz -dc`, and read `-`",
    ),
    (
        b"BZh91AY",
        "compressed with bzip2; pipe it through `bzip2 -dc`, and read `-`",
    ),
];

/// This much of the first line is enough to recognise the format.
pub(super) const MAX_START_BYTES: usize = 1000;

/// How the first line of each starts, in lower case.
const TEXT: [(&[&str], &str); 7] = [
    (&["<!doctype html", "<html", "<table", "<meta"], "HTML"),
    (&["ofxheader", "<?ofx", "<ofx>"], "OFX"),
    (&["<?xml", "<!doctype", "<!--"], "XML"),
    (&["!type:", "!account", "!option:"], "QIF"),
    (&[":20:", ":940:", "{1:f01"], "MT940"),
    (&["{\\rtf"], "RTF"),
    (&["begin:vcalendar", "begin:vcard"], "iCalendar or vCard"),
];

/// The name of the format that has this first line. A header such as `<DATE>,<CLOSE>` is not XML.
pub(super) fn of_text(line: &[u8]) -> Option<&'static str> {
    let line = String::from_utf8_lossy(&line[..line.len().min(MAX_START_BYTES)]).to_lowercase();
    let line = line.trim();
    let known = TEXT
        .iter()
        .find(|(starts, _)| starts.iter().any(|start| line.starts_with(start)));
    let is_markup = line.contains("</")
        || line.contains("/>")
        || line.contains("xmlns")
        || line.ends_with('>') && !line.contains([',', ';', '\t', '|']);
    known
        .map(|(_, name)| *name)
        .or((line.starts_with('<') && is_markup).then_some("XML"))
}
