//! The records of a JSON file: objects on lines, joined, in an array, or in an array inside an object.
//!
//! One pass over a record finds its end and its members. [`Objects`] knows the punctuation between records.

use super::Malformed;
use super::{Checks, Members, Scanned};
use pasc_traces::Unusable;
use pasc_traces::bytes::window::Window;
use pasc_traces::checksums::{self, is_closing};
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, option, setting};
use pasc_traces::records::fields::{Fields, Parts};
use pasc_traces::records::objects::{Fault, Nesting, Next, Objects};
use pasc_traces::records::scan::{self, Node};
use pasc_traces::spelling::{cited, names};
use pasc_traces::unusable::Problem;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::Deserializer;
use std::io::{self, BufRead, ErrorKind};

pub(super) struct Events {
    pub(super) objects: Objects,
    /// The keys that lead to the array of records. It is empty if the records are at the top.
    path: Vec<String>,
    is_inside: bool,
    is_first: bool,
    /// The parts of the present record.
    nodes: Vec<Node>,
    /// The present record without its check, if it has one.
    unchecked: Vec<u8>,
    pub(super) checks: Checks,
    pub(super) malformed: Option<Malformed>,
}

impl Events {
    pub(super) fn new(name: &str, window: Window, path: Option<&str>, checks: Checks) -> Events {
        Events {
            objects: Objects::with_window(name, window),
            path: path
                .into_iter()
                .flat_map(|path| path.split('.'))
                .map(str::to_owned)
                .collect(),
            is_inside: false,
            is_first: true,
            nodes: Vec::new(),
            unchecked: Vec::new(),
            checks,
            malformed: None,
        }
    }

    pub(super) fn read<T>(
        &mut self,
        input: &mut impl BufRead,
        take: impl FnMut(&Scanned) -> T,
    ) -> Result<Option<T>, Problem> {
        let record = self.next(input, take);
        record.map_err(|fault| match fault {
            Fault::Read(error)
                if error.kind() == ErrorKind::FileTooLarge && self.path.is_empty() =>
            {
                let text = phrase!(
                    "{error}; if the records are in an array inside this one, name that with {}",
                    option("records")
                );
                self.objects
                    .problem(Unusable::io_error(error.kind(), text).into())
            }
            fault => self.objects.problem(fault),
        })
    }

    fn next<T>(
        &mut self,
        input: &mut impl BufRead,
        mut take: impl FnMut(&Scanned) -> T,
    ) -> Result<Option<T>, Fault> {
        while self.seek(input)? {
            if let Some(taken) = self.record(input, &mut take)? {
                return Ok(Some(taken));
            }
        }
        Ok(None)
    }

    /// Moves to the next record. Returns false at the end.
    fn seek(&mut self, input: &mut impl BufRead) -> Result<bool, Fault> {
        loop {
            while !self.path.is_empty() && !self.is_inside {
                if self.objects.skip_space(input)?.is_none() {
                    return Ok(false);
                }
                self.enter(input)?;
            }
            match self.objects.seek(input)? {
                Next::Value => return Ok(true),
                Next::End => return Ok(false),
                Next::Closed if self.is_inside => self.leave(input)?,
                Next::Closed => {}
            }
        }
    }

    /// `None` for the closing line of `--checksums`.
    fn record<T>(
        &mut self,
        input: &mut impl BufRead,
        take: impl FnOnce(&Scanned) -> T,
    ) -> Result<Option<T>, Fault> {
        let line = self.objects.line();
        let mut pending = Pending::default();
        let error = loop {
            let window = &mut self.objects.window;
            let bytes = window.bytes();
            if let Some(object) = scan::object(bytes, &mut self.nodes)
                && let Ok(text) = simdutf8::basic::from_utf8(&bytes[..object.length])
            {
                let mut parts = Parts {
                    text,
                    nodes: &self.nodes,
                };
                let mut text = text.as_bytes();
                let mut is_record = true;
                if let Some(last) = object.last_member
                    && parts.written_key(last) == checksums::NAME.as_bytes()
                    && self.checks != Checks::Declared
                {
                    self.checks = Checks::Seen;
                    let check = parts.value(last).raw;
                    is_record = last > 0 || !check.text().is_ok_and(|text| is_closing(&text));
                    parts.nodes = &parts.nodes[..last];
                    text = without_check(text, &mut self.unchecked);
                }
                let fields = Fields::Object(parts);
                if std::mem::take(&mut self.is_first)
                    && self.checks == Checks::Unseen
                    && fields.members().iter().any(|it| it.name == checksums::NAME)
                {
                    self.checks = Checks::Moved;
                }
                let taken = is_record.then(|| take(&Scanned { fields, text, line }));
                self.objects.skip_object(&object);
                return Ok(taken);
            }
            let error = Deserializer::from_slice(bytes)
                .into_iter::<Members>()
                .next();
            let error = error.and_then(Result::err);
            match error {
                Some(error) if !is_at_end(&error, bytes) => break Some(error),
                _ if !pending.grow(window, input)? => break error,
                _ => {}
            }
        };
        Err(self.malformed(input, error)?)
    }

    /// Skips a malformed record.
    #[cold]
    fn malformed(
        &mut self,
        input: &mut impl BufRead,
        error: Option<serde_json::Error>,
    ) -> io::Result<Fault> {
        let length = self.objects.malformed_length(input)?;
        let bytes = &self.objects.window.bytes()[..length];
        let mut line = self.objects.line();
        let text = match error.filter(|_| str::from_utf8(bytes).is_ok()) {
            None => phrase!(
                "this record is not UTF-8; name the encoding, as in {}",
                setting("encoding", "windows-1252")
            ),
            Some(_) if !bytes.starts_with(b"{") => format!(
                "expected a JSON object, found {}",
                cited(&String::from_utf8_lossy(bytes))
            )
            .into(),
            Some(error) => {
                // Apart from the lines after it, a record that is cut off gets the error in its own line.
                let error = serde_json::from_slice::<Members>(bytes)
                    .err()
                    .unwrap_or(error);
                line += error.line().saturating_sub(1) as u64;
                let indent = if error.line() == 1 {
                    self.objects.window.column()
                } else {
                    0
                };
                format!("{} at column {}", syntax(&error), indent + error.column()).into()
            }
        };
        self.malformed = Some(Malformed {
            line: self.objects.line(),
            text: bytes.to_vec(),
            reason: text.clone(),
        });
        self.objects.window.skip(length);
        Ok(Fault::Malformed(line, text))
    }

    /// Goes from the start of an outer object into its array of records, or past the closing line of `--checksums`.
    fn enter(&mut self, input: &mut impl BufRead) -> io::Result<()> {
        for wanted in self.path.clone() {
            self.expect(input, b'{')?;
            let missing = || {
                let name = cited(&wanted);
                unfit(phrase!(
                    "the object has no field {name} for {}",
                    option("records")
                ))
            };
            if self.takes(input, b'}')? {
                return Err(missing());
            }
            let mut key = self.key(input)?;
            if key == checksums::NAME && is_closing(&self.value::<String>(input)?) {
                return self.expect(input, b'}');
            }
            while !names::alike(&key, &wanted) {
                self.value::<IgnoredAny>(input)?;
                if !self.takes(input, b',')? {
                    return Err(missing());
                }
                key = self.key(input)?;
            }
        }
        self.expect(input, b'[')?;
        self.objects.open_array();
        self.is_inside = true;
        Ok(())
    }

    /// Goes from the end of the array to the end of the outer object.
    fn leave(&mut self, input: &mut impl BufRead) -> io::Result<()> {
        for wanted in self.path.clone().iter().rev() {
            while self.takes(input, b',')? {
                if names::alike(&self.key(input)?, wanted) {
                    let name = cited(wanted);
                    return Err(unfit(phrase!(
                        "two fields match {name} of {}",
                        option("records")
                    )));
                }
                self.value::<IgnoredAny>(input)?;
            }
            self.expect(input, b'}')?;
        }
        self.is_inside = false;
        Ok(())
    }

    fn key(&mut self, input: &mut impl BufRead) -> io::Result<String> {
        let key: String = self.value(input)?;
        if key == checksums::NAME {
            self.checks = Checks::Seen;
        }
        self.expect(input, b':').map(|()| key)
    }

    /// Reads a key or value of an outer object.
    fn value<T: DeserializeOwned>(&mut self, input: &mut impl BufRead) -> io::Result<T> {
        let mut peek = pasc_traces::bytes::window::Peek {
            window: &mut self.objects.window,
            input,
            count: 0,
        };
        let mut values = Deserializer::from_reader(&mut peek).into_iter::<T>();
        let value = values
            .next()
            .ok_or_else(|| io::Error::other("malformed JSON: the file ends inside an object"))?;
        let value = value.map_err(|error| {
            if error.is_io() {
                error.into()
            } else {
                io::Error::other(syntax(&error))
            }
        })?;
        let length = values.byte_offset();
        self.objects.window.skip(length);
        Ok(value)
    }

    fn takes(&mut self, input: &mut impl BufRead, byte: u8) -> io::Result<bool> {
        let is_next = self.objects.skip_space(input)? == Some(byte);
        self.objects.window.skip(usize::from(is_next));
        Ok(is_next)
    }

    fn expect(&mut self, input: &mut impl BufRead, byte: u8) -> io::Result<()> {
        if self.takes(input, byte)? {
            return Ok(());
        }
        let char = char::from(byte);
        Err(unfit(phrase!(
            "expected `{char}`, because {} names an array inside a JSON object",
            option("records")
        )))
    }
}

/// A record without its last member.
fn without_check<'b>(record: &[u8], buffer: &'b mut Vec<u8>) -> &'b [u8] {
    let end = memchr::memrchr(b',', record).unwrap_or("{".len());
    record[..end].clone_into(buffer);
    buffer.push(b'}');
    buffer
}

/// The file does not fit `--records`.
fn unfit(problem: Phrase) -> io::Error {
    Unusable::io_error(ErrorKind::Other, problem)
}

fn syntax(error: &serde_json::Error) -> String {
    let text = error.to_string();
    format!(
        "malformed JSON: {}",
        pasc_traces::brief(text.split(" at line ").next().unwrap_or_default())
    )
}

/// Whether more text could mend the error. The parser calls a number such as `1.` invalid, not incomplete.
fn is_at_end(error: &serde_json::Error, text: &[u8]) -> bool {
    let line_start = || match error.line().checked_sub(2) {
        Some(breaks) => memchr::memchr_iter(b'\n', text)
            .nth(breaks)
            .map_or(0, |at| at + 1),
        None => 0,
    };
    error.is_eof() || line_start() + error.column() >= text.len()
}

/// A record whose end has not arrived yet.
#[derive(Default)]
struct Pending {
    nesting: Nesting,
    scanned: usize,
}

impl Pending {
    /// Reads until the record's brackets are closed, or its size has doubled. So parsing it again and again takes linear time.
    /// Returns false if the input has ended.
    fn grow(&mut self, window: &mut Window, input: &mut impl BufRead) -> io::Result<bool> {
        let held = window.bytes().len();
        while window.at(input, window.bytes().len())?.is_some() && window.bytes().len() < 2 * held {
            for byte in &window.bytes()[self.scanned..] {
                self.scanned += 1;
                if self.nesting.take(*byte) && self.nesting.depth <= 0 {
                    return Ok(true);
                }
            }
        }
        Ok(window.bytes().len() > held)
    }
}
