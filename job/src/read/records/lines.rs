//! The records of plain text: one for each line.

use super::Malformed;
use super::{Scanned, access_log, text_of};
use pasc_traces::bytes::window::Window;
use pasc_traces::doubt::{Cause, Doubt, Place};
use pasc_traces::options::Text;
use pasc_traces::phrase;
use pasc_traces::phrase::setting;
use pasc_traces::records::fields::Fields;
use pasc_traces::spelling::cited;
use pasc_traces::unusable::{Problem, Unusable};
use std::io::BufRead;

pub(super) struct Lines {
    name: String,
    pub(super) window: Window,
    kind: Text,
    /// The same for every record, like the header of a table.
    pub(super) names: Vec<String>,
    /// The last line, and its number.
    text: String,
    pub(super) line: u64,
    pub(super) malformed: Option<Malformed>,
}

impl Lines {
    pub(super) fn new(name: &str, window: Window, kind: Text) -> Lines {
        let names = match kind {
            Text::Lines => &["text"][..],
            Text::AccessLog => &access_log::NAMES,
        };
        Lines {
            name: name.to_owned(),
            window,
            kind,
            names: names.iter().map(|name| (*name).to_owned()).collect(),
            text: String::new(),
            line: 0,
            malformed: None,
        }
    }

    pub(super) fn read<T>(
        &mut self,
        input: &mut impl BufRead,
        take: impl FnOnce(&Scanned) -> T,
    ) -> Result<Option<T>, Problem> {
        if !self.next_line(input).map_err(Problem::Broken)? {
            return Ok(None);
        }
        let cells: &[&str] = match self.kind {
            Text::Lines => &[&self.text],
            Text::AccessLog => match access_log::split(&self.text) {
                Ok(cells) => &{ cells },
                Err(expected) => return Err(self.refuse(expected)),
            },
        };
        Ok(Some(take(&Scanned {
            fields: Fields::Line {
                names: &self.names,
                cells,
            },
            text: self.text.as_bytes(),
            line: self.line,
        })))
    }

    #[cold]
    fn refuse(&mut self, expected: &str) -> Problem {
        let reason = format!("this is not a line of an access log: expected {expected}");
        let finding = format!("{reason} in {}", cited(&self.text));
        let advice = phrase!("{} passes on whole lines", setting("layout", "lines"));
        self.malformed = Some(Malformed {
            line: self.line,
            text: self.text.clone().into(),
            reason: reason.into(),
        });
        Doubt::at(
            Cause::Malformed,
            Place::line(&self.name, self.line),
            finding,
        )
        .with_advice(advice)
        .into()
    }

    /// Returns false at the end. An empty line is a record, except in a log.
    fn next_line(&mut self, input: &mut impl BufRead) -> Result<bool, Unusable> {
        let mut skipped_bytes = 0;
        loop {
            let line = self.window.line();
            let place = std::fmt::from_fn(|f| write!(f, "{}:{line}", self.name));
            let unreadable = |error| Unusable::read(&place, &error);
            self.window.check_gap(skipped_bytes).map_err(unreadable)?;
            let length = self.window.line_length(input).map_err(unreadable)?;
            if self.window.bytes().is_empty() {
                return Ok(false);
            }
            let text = text_of(&self.window, length, &place)?;
            self.text.clear();
            self.text += text.trim_start_matches('\u{feff}');
            self.window.skip_line(length);
            if self.kind == Text::Lines || !self.text.trim().is_empty() {
                self.line = line;
                return Ok(true);
            }
            skipped_bytes += length + 1;
        }
    }

    /// A request that is cut off inside its size, or right after it, still reads as a line of a `common` log.
    pub(super) fn doubt_at_end(&self, ends_inside_line: bool) -> Option<Doubt> {
        if self.kind != Text::AccessLog || !ends_inside_line || self.text.ends_with('"') {
            return None;
        }
        let finding = "the log seems to be cut off, because its last line has no end";
        Some(
            Doubt::at(Cause::CutOff, Place::line(&self.name, self.line), finding)
                .with_advice("copy it again"),
        )
    }
}
