//! Reads a file of expected outputs.
//!
//! It may have any layout and encoding that a trace may have. A message in it may leave out its `crc`, and fields that have their default
//! value. `{"error": "R18"}` expects a runtime error, and `{"refused": "F05"}` a refused input; with a `text`, the cause must contain that.
//! A first line `{"options": […]}` records how the trace is run.

use pasc_traces::{Objects, Problem, Unusable, Whose, json, jsonl};
use serde_json::Value as Json;
use std::fmt::Write;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::path::Path;

const OPTIONS: &str = "options";
/// The keys of a message, in the order in which a run writes them.
const KEYS: [&str; 4] = ["from", "to", "type", "body"];

/// An input that has ended without outputs.
#[doc(hidden)]
pub struct Failure {
    /// `error` or `refused`
    key: &'static str,
    code: String,
    cause: String,
}

impl Failure {
    pub fn of_error(error: &pasc_vm::error::RuntimeError) -> Failure {
        let cause = format!("{}: {}", error.code, error.values.join(", "));
        Failure {
            key: "error",
            code: error.code.code().to_string(),
            cause: cause.trim_end_matches([':', ' ']).to_owned(),
        }
    }

    pub fn of_refusal(refusal: pasc_vm::error::Refusal) -> Failure {
        Failure {
            key: "refused",
            code: refusal.code().to_string(),
            cause: refusal.to_string(),
        }
    }

    pub fn is_refusal(&self) -> bool {
        self.key == "refused"
    }

    /// The line that expects it. It has no place in the source, which any edit could move.
    pub fn line(&self) -> String {
        format!(
            "{{\"{}\": \"{}\", \"text\": {}}}",
            self.key,
            self.code,
            Json::from(self.cause.as_str())
        )
    }

    pub(super) fn fits(&self, line: &Line) -> bool {
        let Some(json) = &line.failure else {
            return false;
        };
        let text = json.get("text");
        json[self.key] == self.code
            && json
                .as_object()
                .is_some_and(|it| it.len() == 1 + usize::from(text.is_some()))
            && text.is_none_or(|it| it.as_str().is_some_and(|part| self.cause.contains(part)))
    }
}

/// One object of the file.
pub(super) struct Line {
    /// As a run would write it, without the checksum.
    pub(super) text: String,
    pub(super) crc: Option<String>,
    /// The object, if it expects a failure.
    failure: Option<Json>,
    /// Whether it is a line of a trace rather than an output.
    pub(super) is_input: bool,
    /// Where it starts in the file.
    pub(super) number: u64,
}

impl Line {
    pub(super) fn is_failure(&self) -> bool {
        self.failure.is_some()
    }
}

pub(super) struct Lines<'p> {
    /// `Expected` is public, and has these traits.
    input: Box<dyn BufRead + Send + Sync + UnwindSafe + RefUnwindSafe>,
    objects: Objects,
    /// The first is meant where a message names no sender.
    senders: Vec<Whose<'p>>,
    ahead: Option<Line>,
    pub(super) options: Vec<String>,
    /// Whether a message so far had a checksum.
    pub(super) has_checksums: bool,
}

impl<'p> Lines<'p> {
    pub(super) fn empty(name: &str, senders: Vec<Whose<'p>>) -> Lines<'p> {
        Lines {
            input: Box::new(std::io::empty()),
            objects: Objects::new(name),
            senders,
            ahead: None,
            options: Vec::new(),
            has_checksums: false,
        }
    }

    pub(super) fn open(
        path: &Path,
        name: &str,
        senders: Vec<Whose<'p>>,
    ) -> Result<Lines<'p>, Unusable> {
        let file = File::open(path).map_err(|error| Unusable::read(name, &error))?;
        Ok(Lines {
            input: Box::new(BufReader::new(file)),
            ..Lines::empty(name, senders)
        })
    }

    /// Skips the next line without parsing it, if it is exactly this text.
    pub(super) fn skip(&mut self, text: &str) -> Result<bool, Problem> {
        Ok(self.ahead.is_none() && self.objects.skip_line(&mut self.input, text)?)
    }

    pub(super) fn peek(&mut self) -> Result<Option<&Line>, Problem> {
        self.ahead = self.next()?;
        Ok(self.ahead.as_ref())
    }

    pub(super) fn next(&mut self) -> Result<Option<Line>, Problem> {
        if let Some(line) = self.ahead.take() {
            return Ok(Some(line));
        }
        let is_first = self.objects.line() == 0;
        let Some(mut json) = self.objects.read(&mut self.input)? else {
            return Ok(None);
        };
        if is_first && let Some(options) = json.get(OPTIONS).and_then(Json::as_array) {
            let texts = options
                .iter()
                .map(|it| it.as_str().map_or_else(|| it.to_string(), str::to_owned));
            self.options = texts.collect();
            return self.next();
        }
        let crc = json.as_object_mut().and_then(|it| it.shift_remove("crc"));
        self.has_checksums |= crc.is_some();
        Ok(Some(Line {
            text: self.text_of(&json),
            crc: crc.map(|it| it.to_string()),
            is_input: json.get("at").is_some()
                || json.get("to").is_none() && json.get("type").or(json.get("timer")).is_some(),
            number: self.objects.line(),
            failure: Some(json).filter(|it| it.get("error").or(it.get("refused")).is_some()),
        }))
    }

    fn text_of(&self, json: &Json) -> String {
        let Json::Object(object) = json else {
            return json.to_string();
        };
        let from = json.get("from").and_then(Json::as_str);
        let sender = self.senders.iter().find(|whose| Some(whose.own) == from);
        let sender = sender.or(self.senders.first());
        let body = sender.and_then(|whose| jsonl::complete_body(whose.program, json));
        let others = object
            .keys()
            .map(String::as_str)
            .filter(|it| !KEYS.contains(it));
        let mut line = "{".to_owned();
        for key in KEYS.into_iter().chain(others) {
            let value = match (&body, object.get(key)) {
                (Some(body), _) if key == "body" => body,
                (_, Some(value)) => &value.to_string(),
                _ => continue,
            };
            line += if line.len() > 1 { ", " } else { "" };
            json::quote(key, &mut line);
            // Writing to a String cannot fail.
            let _ = write!(line, ": {value}");
        }
        line + "}"
    }
}

/// The options that a file of expected outputs has recorded.
#[doc(hidden)]
pub fn read_options(path: &Path) -> Result<Vec<String>, Problem> {
    let mut lines =
        Lines::open(path, &path.display().to_string(), Vec::new()).map_err(Problem::Broken)?;
    lines.next().map(|_| lines.options)
}

/// The line that records options, with its newline. It is empty if there are none.
#[doc(hidden)]
pub fn options_line(options: &[String]) -> String {
    let quoted = Vec::from_iter(options.iter().map(|it| Json::from(it.as_str()).to_string()));
    match options {
        [] => String::new(),
        _ => format!("{{\"{OPTIONS}\": [{}]}}\n", quoted.join(", ")),
    }
}

/// Splits the line of an output into the line without its checksum, and the checksum.
#[doc(hidden)]
pub fn split_checksum(line: &str) -> (String, Option<&str>) {
    let parts = line
        .strip_suffix('}')
        .and_then(|it| it.rsplit_once(", \"crc\": "));
    match parts.filter(|it| it.1.parse::<u32>().is_ok()) {
        Some((message, crc)) => (format!("{message}}}"), Some(crc)),
        None => (line.to_owned(), None),
    }
}
