//! Reads a file of expected outputs: its header, and then one object at a time.

use super::header::Header;
use pasc_traces::doubt::Place;
use pasc_traces::{Objects, Problem, Unusable};
use serde_json::Value as Json;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;

pub struct Source {
    name: String,
    input: Box<dyn BufRead>,
    objects: Objects,
    header: Option<Header>,
    ahead: Option<Json>,
}

impl Source {
    /// What a file that does not exist yet expects.
    pub(crate) fn empty(name: &str) -> Source {
        Source {
            name: name.to_owned(),
            input: Box::new(std::io::empty()),
            objects: Objects::new(name),
            header: None,
            ahead: None,
        }
    }

    /// `name` is for messages.
    pub fn open(path: &Path, name: &str) -> Result<Source, Unusable> {
        let file = File::open(path).map_err(|error| Unusable::read(name, &error))?;
        Ok(Source {
            input: Box::new(BufReader::new(file)),
            ..Source::empty(name)
        })
    }

    pub(crate) fn header(&mut self) -> Result<&Header, Problem> {
        if self.header.is_none() {
            let first = self.objects.read(&mut self.input)?;
            let header = first.as_ref().map_or(Ok(None), Header::of);
            let header = header
                .map_err(|why| Problem::malformed(Place::line(&self.name, self.line()), why))?;
            self.ahead = first.filter(|_| header.is_none());
            self.header = header;
        }
        Ok(self.header.get_or_insert_default())
    }

    /// Whether the file begins as a trace does.
    pub(crate) fn holds_inputs(&mut self) -> bool {
        self.peek().ok().flatten().is_some_and(|first| {
            let has = |key| first.get(key).is_some();
            has("at") || !has("to") && (has("type") || has("timer"))
        })
    }

    /// Skips the next line without parsing it, if it is exactly this text.
    pub(super) fn skip(&mut self, text: &str) -> Result<bool, Problem> {
        Ok(self.ahead.is_none() && self.objects.skip_line(&mut self.input, text)?)
    }

    pub(super) fn peek(&mut self) -> Result<Option<&Json>, Problem> {
        self.ahead = self.next()?;
        Ok(self.ahead.as_ref())
    }

    pub(super) fn next(&mut self) -> Result<Option<Json>, Problem> {
        self.header()?;
        match self.ahead.take() {
            Some(object) => Ok(Some(object)),
            None => self.objects.read(&mut self.input),
        }
    }

    /// The line on which the last object starts.
    pub(super) fn line(&self) -> u64 {
        self.objects.line()
    }
}
