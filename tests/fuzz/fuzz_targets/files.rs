//! Other systems' files: reading ends without a panic, gives valid messages, and does not depend on how the bytes arrive.
//!
//! It is built once for each reader: `csv` detects the format, `json` reads JSON events, `lines` and `log` read plain text, and `jsonl`
//! reads traces. The first byte chooses options.
#![no_main]

use encoding_rs::Encoding;
use libfuzzer_sys::fuzz_target;
use pasc_job::read::{Files, Reader};
use pasc_traces::options::{Options, Text};
use pasc_traces::spelling::Setting;
use pasc_traces::spelling::formats::DateFormat;
use pasc_traces::{Problem, Record, Whose};
use pasc_vm::frame::Frame;
use pasc_vm::{Program, wire};
use std::io::{self, Cursor, Read};
use std::sync::LazyLock;

const READER: &str = env!("CARGO_BIN_NAME");

const SOURCE: &str = "use std.decimal
    enum Kind { Plain, Pair(int, text) }
    record Part { i: int = 0, l: list<option<Decimal>> = [], m: map<text, set<int>> = {} }
    message Row {
        i: int = 0, t: text = \"\", d: option<Decimal>, f: option<float>, w: option<duration>, b: option<bool>
        k: option<Kind>, p: option<Part>, y: option<bytes>, a: option<address>, o: option<option<(int, bool)>>
        ps: list<Part> = [], text: text = \"\", status: int = 0, time: option<duration>
    }
    on Row {}";

static PROGRAM: LazyLock<Program> = LazyLock::new(|| {
    let source = pasc_lang::SourceFile::new("files.pasc", SOURCE);
    pasc_lang::compile(&source).expect("no errors").program
});

struct Pieces(Cursor<Vec<u8>>, u64);

impl pasc_job::read::intake::Source for Pieces {}

impl Read for Pieces {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        (&mut self.0).take(self.1).read(buffer)
    }
}

fn options(choice: u8) -> Options {
    if READER == "jsonl" {
        return Options::default();
    }
    let chosen = |bit: u8, text: &str| (choice >> bit & 1 == 1).then(|| text.to_owned());
    let mut options = Options {
        message: Some("Row".to_owned()),
        records: chosen(0, "r"),
        time_fields: chosen(1, "w").into_iter().collect(),
        encoding: chosen(2, "shift_jis").and_then(|name| Encoding::for_label(name.as_bytes())),
        text: match READER {
            "lines" => Some(Text::Lines),
            "log" => Some(Text::AccessLog),
            _ => None,
        },
        ..Options::default()
    };
    // A table has no path to its records, so the first bit is free.
    options.table.has_backslash_escapes = chosen(0, "").is_some();
    options.table.has_short_rows = chosen(6, "").is_some();
    options.table.has_no_header = chosen(3, "").is_some();
    options
        .fields
        .columns
        .extend(chosen(4, "p.i").map(|path| ("i".to_owned(), path)));
    options.table.footer = chosen(7, "Total");
    options.table.skipped_rows.extend(chosen(7, "Sub"));
    options.table.unescapes = chosen(7, "").is_some();
    let settings = chosen(5, "%y%m%d %H")
        .and_then(|format| DateFormat::new(&format))
        .map(|format| [Setting::DateFormat(format), Setting::UnitNanos(1_000_000)]);
    options.fields.settings.extend(
        settings
            .into_iter()
            .flatten()
            .map(|setting| (None, setting)),
    );
    options
}

/// The records, with `None` for a malformed one. Gives `None` if the file is broken.
fn read(choice: u8, bytes: Vec<u8>, piece_bytes: u64) -> Option<Vec<Option<Record>>> {
    let mut files = Files::new(
        [concat!("fuzzed.", env!("CARGO_BIN_NAME")).into()],
        options(choice),
    );
    files.open =
        std::sync::Arc::new(move |_| Ok(Box::new(Pieces(Cursor::new(bytes.clone()), piece_bytes))));
    let mut reader = Reader::open_files(
        files,
        vec![Whose {
            program: &PROGRAM,
            own: "p",
        }],
    )
    .ok()?;
    let mut records = Vec::new();
    loop {
        match reader.read() {
            Ok(None) => return Some(records),
            Ok(record) => records.push(record),
            Err(Problem::Malformed(_)) => records.push(None),
            Err(Problem::Broken(_)) => return None,
            Err(Problem::Corrupted(text)) => panic!("{text}"),
        }
    }
}

fuzz_target!(|data: &[u8]| {
    let Some((&choice, bytes)) = data.split_first() else {
        return;
    };
    let whole = read(choice, bytes.to_vec(), u64::MAX);
    assert_eq!(
        whole,
        read(choice, bytes.to_vec(), 1 + u64::from(choice >> 6))
    );
    if READER == "jsonl" {
        // A trace can also hold timers and damaged frames.
        return;
    }
    for record in whole.into_iter().flatten().flatten() {
        let frame = Frame::parse(&record.frame).expect("a frame");
        assert!(
            wire::decode_value(&PROGRAM.types, PROGRAM.messages[0].record, frame.body).is_some()
        );
    }
});
