//! An output never destroys a file of another kind.
//!
//! A file is known by how it starts, so an earlier output can have any name. A name decides only if nothing but pasc uses it, as with
//! `.pascb`; such a file is replaced even if it is damaged.

use crate::exit::Failed;
use crate::target::names_descriptor;
use pasc_traces::{Objects, checksums, json};
use serde_json::{Map, Value as Json};
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

/// How much of a file is searched for the marks of its kind.
const START_BYTES: u64 = 64 << 10;
const MAX_PLACEHOLDER_BYTES: usize = 32;

/// The first two keys of each JSON report of `profile`, `sim`, `model` and `inject`.
const REPORT_KEYS: [[&str; 2]; 9] = [
    ["inputs", "instructions"],
    ["cluster", "first_seed"],
    ["cluster", "states"],
    ["format", "level"],
    ["level", "mode"],
    ["check", "mode"],
    ["nodes", "mode"],
    ["mode", "seed"],
    ["faults", "median_pause_ms"],
];

const FOREIGN_EXTENSIONS: [&str; 17] = [
    "7z", "arrow", "bz2", "db", "gz", "html", "numbers", "ods", "parquet", "pdf", "sqlite", "tsv",
    "xls", "xlsx", "xml", "zip", "zst",
];

type Object = Map<String, Json>;

/// What a command is about to write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FileKind<'a> {
    Backup,
    BuiltProgram,
    Chart,
    Dump,
    ExpectedOutputs,
    FaultPage,
    FlameGraph,
    JsonReport,
    Junit,
    Lcov,
    Outcome,
    /// Messages with these fields, as CSV, JSON Lines or frames. A file with any other column may hold somebody's notes.
    Results(&'a [&'a str]),
    SimulationLog,
    Trace,
}

impl FileKind<'_> {
    /// Refuses a file that holds something else. Call this before the work starts.
    pub fn protect(self, path: &Path) -> Result<(), Failed> {
        let name = path.display();
        match self.may_replace(path) {
            Ok(true) => Ok(()),
            Ok(false) => Err(Failed::usage(format!(
                "{name} is not {}, and would be overwritten; choose another output",
                self.noun_and_extensions().0
            ))),
            Err(error) => Err(Failed::read(name, &error)),
        }
    }

    fn may_replace(self, path: &Path) -> io::Result<bool> {
        if self.owns_name(path) {
            return Ok(true);
        }
        let start = start_of(path)?;
        Ok(start.is_empty() || self.is_placeholder(path, &start) || self.recognises(path, &start))
    }

    fn noun_and_extensions(self) -> (&'static str, &'static [&'static str]) {
        match self {
            FileKind::Backup => ("a backup", &["backup"]),
            FileKind::BuiltProgram => ("a built program", &[]),
            FileKind::Chart => ("a chart of messages", &["html"]),
            FileKind::Dump => ("a dump", &["jsonl"]),
            FileKind::ExpectedOutputs => ("a file of expected outputs", &[]),
            FileKind::FaultPage => ("a report of `pasc inject`", &["html"]),
            FileKind::FlameGraph => ("a flame graph", &["svg"]),
            FileKind::JsonReport => ("a JSON report of pasc", &["json"]),
            FileKind::Junit => ("a JUnit report", &["xml"]),
            FileKind::Lcov => ("a coverage report", &["info", "lcov"]),
            FileKind::Outcome => ("the outcome of a run", &["json"]),
            FileKind::Results(_) => ("a file of these results", &["csv", "tsv", "jsonl"]),
            FileKind::SimulationLog => ("a log of `pasc sim`", &["log"]),
            FileKind::Trace => ("a trace", &["jsonl"]),
        }
    }

    fn owns_name(self, path: &Path) -> bool {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        match self {
            FileKind::BuiltProgram => name.ends_with(".pascb"),
            FileKind::ExpectedOutputs => {
                name == "expected.jsonl" || name.ends_with(".expected.jsonl")
            }
            // Results can be frames too.
            FileKind::Trace => name.ends_with(".frames") && !starts_with_message(path),
            _ => false,
        }
    }

    /// A few words, such as `not yet` in `report.xml`, are no file of any kind.
    fn is_placeholder(self, path: &Path, text: &str) -> bool {
        let (_, usual) = self.noun_and_extensions();
        let extension = path.extension().unwrap_or_default();
        usual.iter().any(|usual| extension == *usual)
            && text.len() <= MAX_PLACEHOLDER_BYTES
            && text
                .bytes()
                .all(|byte| byte.is_ascii_alphabetic() || byte == b' ')
    }

    fn recognises(self, path: &Path, start: &str) -> bool {
        let has_markup = |mark| start.starts_with('<') && start.contains(mark);
        let first_is =
            |test: &dyn Fn(&Object) -> bool| first_object(path).is_some_and(|first| test(&first));
        match self {
            FileKind::Backup => start.starts_with("PSCK"),
            FileKind::BuiltProgram => start.starts_with("PSCB"),
            FileKind::Chart => {
                start.starts_with("Time goes down.") || has_markup("</style></head>\n<body><h1>")
            }
            FileKind::Dump => first_is(&|first| {
                first.contains_key("pasc_dump")
                    || first.contains_key("pasc_state")
                    || has_keys(first, &["variable"], &["key", "value", "element"])
            }),
            FileKind::ExpectedOutputs => match first_object(path) {
                Some(first) => is_expectation(&first),
                // A merge conflict can have damaged the first lines.
                None => start.lines().any(|line| {
                    matches!(json::parse(line), Ok(Json::Object(line)) if is_expectation(&line))
                }),
            },
            FileKind::FaultPage => has_markup("<title>Fault injection: "),
            FileKind::FlameGraph => has_markup("Flame graph stack visualization"),
            FileKind::JsonReport => {
                let is_report = |first: &Object| {
                    REPORT_KEYS.iter().any(|keys| keys.iter().all(|key| first.contains_key(*key)))
                };
                start == "[]" || first_is(&is_report)
            }
            FileKind::Junit => has_markup("<testsuite"),
            FileKind::Lcov => start.starts_with("SF:") || start.starts_with("TN:"),
            FileKind::Outcome => first_is(&|first| first.contains_key("pasc_outcome")),
            FileKind::Results(fields) if start.starts_with('{') => first_is(&|first| {
                is_output(first) || are_among(first.keys().map(String::as_str), fields)
            }),
            FileKind::Results(fields) => {
                let header = start.lines().next().unwrap_or_default();
                let columns = header.split([',', ';', '\t', '|']);
                starts_with_message(path)
                    || are_among(columns.map(|column| column.trim_matches('"')), fields)
            }
            FileKind::SimulationLog => start.split_once(' ').is_some_and(|(seconds, _)| {
                seconds.parse::<f64>().is_ok_and(|number| format!("{number:.6}") == seconds)
            }),
            FileKind::Trace => start.starts_with("PSCF") || first_is(&pasc_traces::jsonl::is_input),
        }
    }
}

fn starts_with_message(path: &Path) -> bool {
    let mut magic = [0; 4];
    let read = File::open(path).and_then(|mut file| file.read_exact(&mut magic));
    read.is_ok() && magic == *b"PSC1"
}

fn first_object(path: &Path) -> Option<Object> {
    let mut input = BufReader::new(File::open(path).ok()?);
    match Objects::new("").read(&mut input).ok()?? {
        Json::Object(object) => Some(object),
        _ => None,
    }
}

fn has_keys(object: &Object, required: &[&str], optional: &[&str]) -> bool {
    let is_known = |key: &str| required.contains(&key) || optional.contains(&key);
    required.iter().all(|key| object.contains_key(*key)) && object.keys().all(|key| is_known(key))
}

fn is_output(line: &Object) -> bool {
    has_keys(
        line,
        &["to", "type"],
        &["from", "body", "crc", checksums::NAME],
    )
}

fn is_expectation(line: &Object) -> bool {
    is_output(line)
        || has_keys(line, &["options"], &["format"])
        || ["input", "event", "error", "refused"]
            .iter()
            .any(|key| has_keys(line, &[key], &["text"]))
}

/// A nested field has columns such as `address.city`.
fn are_among<'c>(columns: impl Iterator<Item = &'c str>, fields: &[&str]) -> bool {
    let mut columns = columns.filter(|column| *column != checksums::NAME);
    columns.all(|column| fields.contains(&column.split('.').next().unwrap_or(column)))
}

/// Refuses a name that promises a format which pasc does not write.
pub fn check_name(path: &Path) -> Result<(), String> {
    let extension = path.extension().unwrap_or_default().to_ascii_lowercase();
    match FOREIGN_EXTENSIONS
        .iter()
        .find(|foreign| **foreign == extension)
    {
        Some(foreign) => Err(format!(
            "pasc does not write `.{foreign}` files; choose another name, and convert that file afterwards"
        )),
        None => Ok(()),
    }
}

/// Whether a file starts as a trace does.
pub fn holds_trace(path: &Path) -> bool {
    start_of(path).is_ok_and(|start| {
        !start.is_empty()
            && (FileKind::Trace.owns_name(path) || FileKind::Trace.recognises(path, &start))
    })
}

/// It is empty unless replacing the path would lose something.
fn start_of(path: &Path) -> io::Result<String> {
    if path.as_os_str() == "-" || !path.is_file() || names_descriptor(path) {
        return Ok(String::new());
    }
    let mut start = Vec::new();
    File::open(path)?
        .take(START_BYTES)
        .read_to_end(&mut start)?;
    let start = String::from_utf8_lossy(&start);
    Ok(start.trim_start_matches('\u{feff}').trim().to_owned())
}
