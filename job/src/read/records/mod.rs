//! The second stage of reading: finds the records of a table, of JSON or of XML, and their members, whose values are still text.
//!
//! A reader depends only on its input and its own state, so two instances can run side by side. None waits for a byte after the record
//! that it returns.

mod access_log;
mod batch;
mod cells;
mod events;
mod header;
mod lines;
mod markers;
mod quotes;
pub(crate) mod sheet;
pub(crate) mod table;
mod width;

pub use header::{Layout, Wanted};

use crate::read::other_formats;
use crate::read::stream::Stream;
use crate::read::xml::{Outline, Xml};
use encoding_rs::Encoding;
use events::Events;
use lines::Lines;
use pasc_traces::bytes::window::Window;
use pasc_traces::checksums;
use pasc_traces::doubt::Doubt;
use pasc_traces::options::{Options, TableOptions};
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, option, setting};
use pasc_traces::records::fields::Fields;
use pasc_traces::records::members::{Member, Members};
use pasc_traces::spelling::names;
use pasc_traces::text::BYTE_ORDER_MARK;
use pasc_traces::unusable::{Problem, Unusable};
use std::fmt::Display;
use std::io::{self, BufRead};
use table::Table;

/// A record that cannot be read.
pub(crate) struct Malformed {
    /// The line on which it starts.
    pub(crate) line: u64,
    pub(crate) text: Vec<u8>,
    /// The problem, without its place.
    pub(crate) reason: Phrase,
}

/// The most bytes of one record, and of the empty lines between two.
pub(crate) const MAX_RECORD_BYTES: usize = 32 << 20;

/// One record of a file.
pub struct Found<'r, 't> {
    /// Its fields, in the order of the file.
    pub members: &'r [Member<'t>],
    /// The whole record, as it is written, but without a check.
    pub text: &'t [u8],
    /// The line on which it starts.
    pub line: u64,
}

/// Like [`Found`], for a plan, which looks only at the members that it needs.
pub(crate) struct Scanned<'r, 't> {
    pub(crate) fields: Fields<'r, 't>,
    pub(crate) text: &'t [u8],
    pub(crate) line: u64,
}

/// Whether a file has the checks of `--checksums`, which are no part of its records.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Checks {
    Unseen,
    Seen,
    /// They are not in the last column or key, so the file has been edited.
    Moved,
    /// The program declares a field of that name, so they are ordinary data.
    Declared,
}

/// Finds the records of one file, which is a table, JSON, XML or plain text.
pub struct Records {
    pub(crate) stream: Stream,
    format: Format,
    /// Whether it has nothing but white space.
    pub(crate) is_blank: bool,
}

enum Format {
    Table(Box<Table>),
    Events(Box<Events>),
    Lines(Box<Lines>),
    Xml(Box<Xml>),
}

impl Records {
    /// `wanted` helps to find the header of a table. Without it, only the shape of the rows counts.
    pub fn open(
        name: &str,
        mut stream: Stream,
        options: &Options,
        wanted: Option<&[Wanted]>,
    ) -> Result<Records, Unusable> {
        if stream.first == pasc_traces::frames::FAMILY {
            return Err(Unusable::file(
                name,
                phrase!(
                    "this is a binary trace, which names its own messages; run it without {}",
                    option("as")
                ),
            ));
        }
        let unreadable = |error| Unusable::read(name, &error);
        let of_sheet = stream
            .is_workbook()
            .then(|| sheet::open(&mut stream, options));
        let of_sheet = of_sheet.transpose().map_err(unreadable)?;
        let options = of_sheet.as_ref().unwrap_or(options);
        let declared = stream.declared.filter(|_| options.text.is_none());
        let mut window = Window::for_records(options.encoding.or(declared), MAX_RECORD_BYTES);
        let first = match options.text {
            Some(_) => Some(&[][..]),
            None => first_line(&mut window, &mut stream.input).map_err(unreadable)?,
        };
        let is_blank = first.is_none();
        let names_element = options.records.is_some() && matches!(first, Some([b'<', ..]));
        let other = first
            .filter(|_| of_sheet.is_none())
            .and_then(other_formats::of_text);
        if names_element || matches!(other, Some("XML" | "OFX")) {
            let xml = Xml::new(name, window, Box::new(stream.take_input()), options);
            return Ok(Records {
                stream,
                format: Format::Xml(xml.into()),
                is_blank,
            });
        } else if let Some(format) = other {
            let problem = format!(
                "it is {format}, which pasc does not read; ask for an export as CSV or JSON"
            );
            return Err(Unusable::file(name, problem));
        }
        let input = &mut stream.input;
        for _ in 0..options.table.skipped_lines.unwrap_or(0) {
            if window.at(input, 0).map_err(unreadable)?.is_none() {
                return Err(Unusable::file(
                    name,
                    phrase!("it has fewer lines than {} skips", option("skip-lines")),
                ));
            }
            let length = window.line_length(input).map_err(unreadable)?;
            window.skip_line(length);
        }
        let is_check = |wanted: &Wanted| names::alike(&wanted.name, checksums::NAME);
        let checks = if wanted.unwrap_or_default().iter().any(is_check) {
            Checks::Declared
        } else {
            Checks::Unseen
        };
        let format = if let Some(kind) = options.text {
            Format::Lines(Lines::new(name, window, kind).into())
        } else if options.table.delimiter.is_none()
            && is_json(name, &mut window, input).map_err(unreadable)?
        {
            Format::Events(Events::new(name, window, options.records.as_deref(), checks).into())
        } else {
            Format::Table(Table::open(name, window, input, options, wanted, checks)?.into())
        };
        Ok(Records {
            stream,
            format,
            is_blank,
        })
    }

    /// Gives the next record to `take`; `None` at the end.
    pub fn read<T>(&mut self, mut take: impl FnMut(Found) -> T) -> Result<Option<T>, Problem> {
        self.scan(|scanned| {
            take(Found {
                members: &scanned.fields.members(),
                text: scanned.text,
                line: scanned.line,
            })
        })
    }

    /// Like [`Records::read`], without a list of the members.
    #[inline]
    pub(crate) fn scan<T>(
        &mut self,
        take: impl FnMut(&Scanned) -> T,
    ) -> Result<Option<T>, Problem> {
        match &mut self.format {
            Format::Table(table) => table.read(&mut self.stream.input, take),
            Format::Events(events) => events.read(&mut self.stream.input, take),
            Format::Lines(lines) => lines.read(&mut self.stream.input, take),
            Format::Xml(xml) => xml.read(take),
        }
    }

    #[inline]
    pub(crate) fn rows(&self) -> Option<&Table> {
        match &self.format {
            Format::Table(table) => Some(table),
            Format::Events(_) | Format::Lines(_) | Format::Xml(_) => None,
        }
    }

    /// The record that the last read has refused. `None` if the problem is between records, as in an array that is cut off.
    pub(crate) fn take_malformed(&mut self) -> Option<Malformed> {
        match &mut self.format {
            Format::Table(table) => table.malformed.take(),
            Format::Events(events) => events.malformed.take(),
            Format::Lines(lines) => lines.malformed.take(),
            Format::Xml(xml) => xml.malformed.take(),
        }
    }

    #[inline]
    pub(crate) fn has_checks(&self) -> bool {
        match &self.format {
            Format::Table(table) => matches!(table.checks, Checks::Seen | Checks::Moved),
            Format::Events(events) => matches!(events.checks, Checks::Seen | Checks::Moved),
            Format::Lines(_) | Format::Xml(_) => false,
        }
    }

    pub(crate) fn encoding(&self) -> &'static Encoding {
        match &self.format {
            Format::Table(table) => table.window.encoding(),
            Format::Events(events) => events.objects.window.encoding(),
            Format::Lines(lines) => lines.window.encoding(),
            Format::Xml(xml) => xml.window().encoding(),
        }
    }

    pub(crate) fn doubt_at_start(&self) -> Option<Doubt> {
        match &self.format {
            Format::Table(table) => table.doubt_at_start(),
            Format::Events(_) | Format::Lines(_) | Format::Xml(_) => None,
        }
    }

    pub(crate) fn doubts_at_end(&self, ends_inside_line: bool) -> Vec<Doubt> {
        match &self.format {
            Format::Table(table) => table.doubts_at_end(),
            Format::Lines(lines) => Vec::from_iter(lines.doubt_at_end(ends_inside_line)),
            Format::Events(_) | Format::Xml(_) => Vec::new(),
        }
    }

    /// A cell with a decimal comma, if this is a table with commas between its columns.
    pub(crate) fn decimal_comma(&self) -> Option<&str> {
        match &self.format {
            Format::Table(table) => table.decimal_comma.as_deref(),
            Format::Events(_) | Format::Lines(_) | Format::Xml(_) => None,
        }
    }

    pub(crate) fn escaped_formula(&self, is_unused: &dyn Fn(&str) -> bool) -> Option<Doubt> {
        match &self.format {
            Format::Table(table) => table.escaped_formula(is_unused),
            Format::Events(_) | Format::Lines(_) | Format::Xml(_) => None,
        }
    }

    /// Whether the last read has found no record because it skipped a line of the footer. More lines may follow.
    pub(crate) fn is_in_footer(&self) -> bool {
        matches!(&self.format, Format::Table(table) if table.is_in_footer)
    }

    /// The line on which the last record starts.
    pub fn line(&self) -> u64 {
        match &self.format {
            Format::Table(table) => table.line,
            Format::Events(events) => events.objects.line(),
            Format::Lines(lines) => lines.line,
            Format::Xml(xml) => xml.line,
        }
    }

    /// The layout of a table, and the names of its columns. Plain text counts as a table with fixed names.
    pub fn table(&self) -> Option<(Layout, &[String])> {
        match &self.format {
            Format::Table(table) => Some((table.layout, table.own_names())),
            Format::Lines(lines) => Some((Layout::default(), &lines.names)),
            Format::Events(_) | Format::Xml(_) => None,
        }
    }

    pub fn is_sheet(&self) -> bool {
        self.stream.is_workbook()
    }

    pub(crate) fn is_statement(&self) -> bool {
        matches!(&self.format, Format::Xml(xml) if xml.is_statement())
    }

    pub fn is_xml(&self) -> bool {
        matches!(self.format, Format::Xml(_))
    }

    /// Reads the structure of a whole XML file instead of its records.
    pub fn outline(&mut self) -> Result<Option<Outline>, Unusable> {
        match &mut self.format {
            Format::Xml(xml) => xml.outline().map(Some),
            _ => Ok(None),
        }
    }

    /// The header of a table, as it is written.
    pub fn header(&self) -> Option<&str> {
        match &self.format {
            Format::Table(table) => Some(table.without_check(table.header.as_deref()?)),
            Format::Events(_) | Format::Lines(_) | Format::Xml(_) => None,
        }
    }

    /// The row of a table that the last read has refused.
    pub fn refused_row(&self) -> Option<&str> {
        let Format::Table(table) = &self.format else {
            return None;
        };
        str::from_utf8(&table.malformed.as_ref()?.text).ok()
    }

    /// Lines for people about what was detected and skipped so far.
    pub(crate) fn notes(&self) -> Vec<Phrase> {
        match &self.format {
            Format::Table(table) => table.notes(),
            Format::Events(_) | Format::Lines(_) | Format::Xml(_) => Vec::new(),
        }
    }
}

/// The first line that is not blank; `None` if there is none. For JSON and XML, which can be one long line, this is only its start.
fn first_line<'w>(
    window: &'w mut Window,
    input: &mut impl BufRead,
) -> io::Result<Option<&'w [u8]>> {
    for at in 0.. {
        let end = match window.at(input, at)? {
            None => break,
            Some(byte) if byte.is_ascii_whitespace() || BYTE_ORDER_MARK.contains(&byte) => continue,
            Some(b'{') if matches!(window.at(input, at + 1)?, Some(b'1' | b'\\')) => {
                window.line_end(input, at)?
            }
            Some(b'{' | b'[') => at + 1,
            Some(b'<' | b'O') => {
                let mut end = at;
                while end < at + other_formats::MAX_START_BYTES
                    && window.at(input, end)?.is_some_and(|byte| byte != b'\n')
                {
                    end += 1;
                }
                end
            }
            Some(_) => window.line_end(input, at)?,
        };
        return Ok(Some(&window.bytes()[at..end]));
    }
    Ok(None)
}

/// The first line of a window, which has this length.
fn text_of(window: &Window, length: usize, place: impl Display) -> Result<&str, Unusable> {
    simdutf8::basic::from_utf8(&window.bytes()[..length]).map_err(|_| {
        let encoding = window.encoding().name();
        let text = phrase!(
            "this line is not {encoding} text; name the file's encoding, as in {} for most exports from Western Europe and the Americas; `pasc new --sample` suggests one",
            setting("encoding", "windows-1252")
        );
        Unusable::file(place, text)
    })
}

/// The first bytes tell the format. The name counts too, so that a stray first line in a JSON file gets an error about JSON.
fn is_json(name: &str, window: &mut Window, input: &mut impl BufRead) -> io::Result<bool> {
    let name = name.to_lowercase();
    if [".json", ".jsonl", ".ndjson"]
        .iter()
        .any(|ending| name.trim_end_matches(".gz").ends_with(ending))
    {
        return Ok(true);
    }
    let mut opening = None;
    for at in 0.. {
        match (opening, window.at(input, at)?) {
            (_, Some(byte)) if byte.is_ascii_whitespace() || BYTE_ORDER_MARK.contains(&byte) => {}
            (None, Some(byte @ (b'{' | b'['))) => opening = Some(byte),
            (Some(b'{'), Some(b'"' | b'\'' | b'}'))
            | (Some(b'['), Some(b'{' | b'[' | b'"' | b']'))
            | (_, None) => break,
            _ => return Ok(false),
        }
    }
    Ok(true)
}

fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
