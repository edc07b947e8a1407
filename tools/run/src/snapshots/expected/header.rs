//! The first line of a file of expected outputs, which has its format and the options of its run.

use super::exact::Kind;
use pasc_traces::json;
use serde_json::Value as Json;
use std::fs::File;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;

/// The format that this version writes.
pub const FORMAT: u64 = 3;
/// The format of files that name none.
const LOOSE_FORMAT: u64 = 1;
/// How much of a damaged file is searched for its header.
const MAX_SEARCHED_BYTES: u64 = 1 << 20;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Header {
    pub format: u64,
    pub options: Vec<String>,
}

impl Default for Header {
    fn default() -> Header {
        Header {
            format: LOOSE_FORMAT,
            options: Vec::new(),
        }
    }
}

impl Header {
    pub(crate) fn is_exact(&self) -> bool {
        self.format > LOOSE_FORMAT
    }

    /// Refuses a format that this version cannot compare.
    pub(crate) fn check_format(&self) -> Result<(), String> {
        let format = self.format;
        if format > FORMAT {
            Err(format!(
                "its format is {format}, and this version of pasc knows only {FORMAT}; use a newer pasc"
            ))
        } else if self.is_exact() && format < FORMAT {
            Err(format!(
                "its format is {format}, which this version of pasc no longer reads"
            ))
        } else {
            Ok(())
        }
    }

    /// The header of a new file, without a newline.
    pub(crate) fn line(options: &[String]) -> String {
        let quoted = Vec::from_iter(
            options
                .iter()
                .map(|option| Json::from(option.as_str()).to_string()),
        );
        format!(
            "{{\"format\": {FORMAT}, \"options\": [{}]}}",
            quoted.join(", ")
        )
    }

    /// Reads the first object of a file, which need not be a header.
    pub(super) fn of(first: &Json) -> Result<Option<Header>, &'static str> {
        let options = first.get("options").and_then(Json::as_array);
        let format = match (first.get("format"), options) {
            (None, None) if Kind::of(first).is_some() => {
                return Err("the first line, with the format and the options, is missing");
            }
            (None, None) => return Ok(None),
            (None, Some(_)) => LOOSE_FORMAT,
            (Some(format), _) => format.as_u64().ok_or("`format` must be a number")?,
        };
        if options.is_none() && format <= FORMAT {
            return Err("`options` must be a list");
        }
        let text = |option: &Json| {
            option
                .as_str()
                .map_or_else(|| option.to_string(), str::to_owned)
        };
        let options = options.into_iter().flatten().map(text).collect();
        Ok(Some(Header { format, options }))
    }

    /// The header of a file that does not start with one, as after a merge conflict. `None` if there is any doubt.
    pub(crate) fn salvage(path: &Path) -> Option<Header> {
        let lines = first_lines(path);
        let objects = Vec::from_iter(lines.iter().filter_map(|line| json::parse(line).ok()));
        let mut headers =
            Vec::from_iter(objects.iter().filter_map(|object| Header::of(object).ok()?));
        headers.dedup();
        let has_conflict = lines.first()?.starts_with("<<<<<<<");
        let is_loose = objects.iter().all(|object| Kind::of(object).is_none());
        match &headers[..] {
            [] if has_conflict && is_loose => Some(Header::default()),
            [only] => Some(only.clone()),
            _ => headers
                .into_iter()
                .find(|header| header.check_format().is_err()),
        }
    }
}

fn first_lines(path: &Path) -> Vec<String> {
    let start = File::open(path).map(|file| BufReader::new(file.take(MAX_SEARCHED_BYTES)));
    let lines = start
        .into_iter()
        .flat_map(|start| start.split(b'\n').map_while(Result::ok));
    lines
        .map(|line| String::from_utf8_lossy(&line).into_owned())
        .collect()
}
