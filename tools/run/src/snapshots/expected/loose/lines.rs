//! Reads the lines of a loose file, and writes each as a run would.
//!
//! A message may leave out its `crc`, and fields that have their default value.

use crate::snapshots::expected::failure::Failure;
use crate::snapshots::expected::source::Source;
use pasc_traces::{Problem, Whose, json, jsonl};
use serde_json::Value as Json;
use std::fmt::Write;

/// The keys of a message, in the order in which a run writes them.
const KEYS: [&str; 4] = ["from", "to", "type", "body"];

/// One object of the file.
pub(super) struct Line {
    /// As a run would write it, without the checksum.
    pub(super) text: String,
    pub(super) crc: Option<String>,
    /// The object, if it expects a failure.
    failure: Option<Json>,
    /// Where it starts in the file.
    pub(super) number: u64,
}

impl Line {
    pub(super) fn is_failure(&self) -> bool {
        self.failure.is_some()
    }

    pub(super) fn expects(&self, failure: &Failure) -> bool {
        self.failure.as_ref().is_some_and(|line| failure.fits(line))
    }
}

pub(super) struct Lines<'p> {
    source: Source,
    /// The first is meant where a message names no sender.
    senders: Vec<Whose<'p>>,
    ahead: Option<Line>,
}

impl<'p> Lines<'p> {
    pub(super) fn new(source: Source, senders: Vec<Whose<'p>>) -> Lines<'p> {
        Lines {
            source,
            senders,
            ahead: None,
        }
    }

    /// Skips the next line without parsing it, if it is exactly this text.
    pub(super) fn skip(&mut self, text: &str) -> Result<bool, Problem> {
        Ok(self.ahead.is_none() && self.source.skip(text)?)
    }

    pub(super) fn peek(&mut self) -> Result<Option<&Line>, Problem> {
        self.ahead = self.next()?;
        Ok(self.ahead.as_ref())
    }

    pub(super) fn next(&mut self) -> Result<Option<Line>, Problem> {
        if let Some(line) = self.ahead.take() {
            return Ok(Some(line));
        }
        let Some(mut json) = self.source.next()? else {
            return Ok(None);
        };
        let crc = json
            .as_object_mut()
            .and_then(|object| object.shift_remove("crc"));
        Ok(Some(Line {
            text: self.text_of(&json),
            crc: crc.map(|crc| crc.to_string()),
            number: self.source.line(),
            failure: Some(json).filter(Failure::is_in),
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

/// Splits the line of an output into the line without its checksum, and the checksum.
pub(super) fn split_checksum(line: &str) -> (String, Option<&str>) {
    let parts = line
        .strip_suffix('}')
        .and_then(|it| it.rsplit_once(", \"crc\": "));
    match parts.filter(|it| it.1.parse::<u32>().is_ok()) {
        Some((message, crc)) => (format!("{message}}}"), Some(crc)),
        None => (line.to_owned(), None),
    }
}
