//! Comparing what processes send with a file of expected outputs, as the messages come.
//!
//! The file may have any layout and encoding that a trace may have. A message in it may leave out its `crc`, and fields
//! that have their default value.

use crate::difference::Sides;
use pasc_traces::{Objects, Problem, Unusable, Whose, json, jsonl};
use serde_json::Value as Json;
use std::fmt::Write;
use std::fs::File;
use std::io::BufReader;
use std::path::Path;

/// A file of expected outputs, and how the outputs so far differ from it.
pub struct Expected<'p> {
    input: BufReader<File>,
    objects: Objects,
    /// The first is meant where a message names no sender.
    senders: Vec<Whose<'p>>,
    sides: Sides,
    /// How many outputs agreed.
    agreed: u64,
    /// The line of the first message that differs.
    first_line: Option<u64>,
}

impl<'p> Expected<'p> {
    /// Opens the file with the outputs of these processes. `name` is for messages.
    pub fn open(path: &Path, name: &str, senders: Vec<Whose<'p>>) -> Result<Self, Unusable> {
        let file = File::open(path).map_err(|error| Unusable::read(name, &error))?;
        Ok(Expected {
            input: BufReader::new(file),
            objects: Objects::new(name),
            senders,
            sides: Sides::default(),
            agreed: 0,
            first_line: None,
        })
    }

    /// Takes the line of the next output.
    pub fn take(&mut self, got: &str) -> Result<(), Problem> {
        if self.sides.differ() {
            self.sides.get(got.to_owned());
            return Ok(());
        }
        let expected = match self.objects.skip_line(&mut self.input, got)? {
            true => Some(got.to_owned()),
            false => self.next()?,
        };
        match expected {
            Some(expected) if agree(&expected, got) => {
                self.agreed += 1;
                self.sides.agree(expected);
            }
            expected => {
                expected.into_iter().for_each(|line| self.lacks(line));
                self.sides.get(got.to_owned());
            }
        }
        Ok(())
    }

    /// The difference, if there is one. Of a run that was cut off, nothing further is expected.
    pub fn finish(mut self, cut_off: bool, coloured: bool) -> Result<Option<String>, Problem> {
        while !cut_off
            && !self.sides.is_full()
            && let Some(line) = self.next()?
        {
            self.lacks(line);
        }
        // The difference numbers the messages, which may not be one to a line.
        let number = self.agreed + 1;
        let note = match self.first_line {
            Some(line) if line != number => {
                format!("message {number} is on line {line} of the file\n")
            }
            _ => String::new(),
        };
        Ok(self.sides.shown(agree, coloured).map(|shown| shown + &note))
    }

    fn lacks(&mut self, line: String) {
        if !self.sides.differ() {
            self.first_line = Some(self.objects.line());
        }
        self.sides.expect(line);
    }

    /// The next message of the file as one line, with its defaults filled in.
    fn next(&mut self) -> Result<Option<String>, Problem> {
        let Some(json) = self.objects.read(&mut self.input)? else {
            return Ok(None);
        };
        let from = json.get("from").and_then(Json::as_str);
        let sender = self.senders.iter().find(|whose| Some(whose.own) == from);
        let sender = sender.or(self.senders.first());
        let body = sender.and_then(|whose| jsonl::complete_body(whose.program, &json));
        let Json::Object(object) = json else {
            return Ok(Some(json.to_string()));
        };
        let mut line = "{".to_owned();
        for (key, value) in object {
            if key == "body" && body.is_some() {
                continue;
            }
            line += if line.len() > 1 { ", " } else { "" };
            json::quote(&key, &mut line);
            // Writing to a String cannot fail.
            let _ = write!(line, ": {value}");
            if let Some(body) = body.as_ref().filter(|_| key == "type") {
                let _ = write!(line, ", \"body\": {body}");
            }
        }
        Ok(Some(line + "}"))
    }
}

/// Whether a line is what was expected: the same text, or the same object; the `crc` may be left out.
pub fn agree(expected: &str, got: &str) -> bool {
    if expected == got {
        return true;
    }
    let (Ok(expected), Ok(mut got)) = (json::parse(expected), json::parse(got)) else {
        return false;
    };
    if expected.get("crc").is_none()
        && let Some(got) = got.as_object_mut()
    {
        got.shift_remove("crc");
    }
    expected == got
}
