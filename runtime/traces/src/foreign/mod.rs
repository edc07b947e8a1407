//! Other systems' files, in stages: bytes ([`Stream`]), then records ([`Records`]), then frames (`messages.rs`).
//!
//! A format only finds records and their fields. Each stage depends only on its input and its own state, so two instances can run side
//! by side. No stage waits for a byte after the record that it returns. `docs/reference/files.md` has the rules.

mod cells;
mod events;
mod header;
pub(crate) mod messages;
mod table;
mod write;

pub use crate::json::members::{Member, Members, Raw, minified};
pub use crate::json::rules::FieldOptions;
pub use crate::stream::Stream;
pub use encoding_rs::Encoding;
pub use header::{Layout, Wanted};
pub use messages::{find_message, named};
pub use write::{CsvWriter, Looks};

use crate::text::BYTE_ORDER_MARK;
use crate::unusable::{Problem, Unusable};
use crate::window::Window;
use events::Events;
use std::io::{self, BufRead};
use table::Table;

/// The most bytes of one record, and of the empty lines between two.
const MAX_RECORD_BYTES: usize = 32 << 20;

/// How to read the files of a run.
#[derive(Clone, Default, Debug)]
pub struct Options {
    /// The message that every record becomes.
    pub message: Option<String>,
    /// The field that names each record's message.
    pub type_field: Option<String>,
    /// The fields that together give the time, such as a date and a time of day.
    pub time_fields: Vec<String>,
    pub sender_field: Option<String>,
    /// The object that holds the message's fields.
    pub body_field: Option<String>,
    /// The path to the array of records inside a JSON object.
    pub records: Option<String>,
    pub encoding: Option<&'static Encoding>,
    pub table: TableOptions,
    pub fields: FieldOptions,
}

#[derive(Clone, Default, Debug)]
pub struct TableOptions {
    pub delimiter: Option<u8>,
    /// The number of lines above the header, or above the first row if there is no header.
    pub skipped_lines: Option<u64>,
    pub has_no_header: bool,
    pub has_no_quotes: bool,
    pub keeps_spaces: bool,
    /// Whether a row may leave out the empty cells at its end.
    pub has_short_rows: bool,
    /// The start of the line at which the table ends.
    pub footer: Option<String>,
}

impl Options {
    /// Whether the files hold other systems' records, and not traces.
    pub fn is_foreign(&self) -> bool {
        self.message.is_some() || self.type_field.is_some()
    }
}

/// One record of a file.
pub struct Found<'r, 't> {
    pub members: &'r [Member<'t>],
    /// The whole record, as it is written.
    pub text: &'t [u8],
}

/// Finds the records of one file, which is a table or JSON.
pub struct Records {
    pub(crate) stream: Stream,
    format: Format,
}

enum Format {
    Table(Box<Table>),
    Events(Box<Events>),
}

impl Records {
    /// `wanted` helps to find the header of a table. Without it, only the shape of the rows counts.
    pub fn open(
        name: &str,
        mut stream: Stream,
        options: &Options,
        wanted: Option<&[Wanted]>,
    ) -> Result<Records, Unusable> {
        if stream.first == crate::frames::FAMILY {
            return Err(Unusable::file(
                name,
                "this is a binary trace, which names its own messages; run it without `--as`",
            ));
        }
        let unreadable = |error| Unusable::read(name, &error);
        let mut window = Window::for_records(MAX_RECORD_BYTES);
        let input = &mut stream.input;
        for _ in 0..options.table.skipped_lines.unwrap_or(0) {
            if window.at(input, 0).map_err(unreadable)?.is_none() {
                return Err(Unusable::file(
                    name,
                    "it has fewer lines than `--skip-lines` skips",
                ));
            }
            let length = window.line_length(input).map_err(unreadable)?;
            window.skip_line(length);
        }
        let format = if options.table.delimiter.is_none()
            && is_json(name, &mut window, input).map_err(unreadable)?
        {
            Format::Events(Events::new(name, window, options.records.as_deref()).into())
        } else {
            Format::Table(Table::open(name, window, input, options, wanted)?.into())
        };
        Ok(Records { stream, format })
    }

    /// Gives the next record to `take`; `None` at the end.
    pub fn read<T>(&mut self, take: impl FnOnce(Found) -> T) -> Result<Option<T>, Problem> {
        match &mut self.format {
            Format::Table(table) => table.read(&mut self.stream.input, take),
            Format::Events(events) => events.read(&mut self.stream.input, take),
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
        }
    }

    /// The layout of a table, and the names of its columns.
    pub fn table(&self) -> Option<(Layout, &[String])> {
        match &self.format {
            Format::Table(table) => Some((table.layout, &table.names)),
            Format::Events(_) => None,
        }
    }

    /// The header of a table, as it is written.
    pub fn header(&self) -> Option<&str> {
        match &self.format {
            Format::Table(table) => table.header.as_deref(),
            Format::Events(_) => None,
        }
    }

    /// Lines for people about what was detected and skipped so far.
    pub fn notes(&self) -> Vec<String> {
        match &self.format {
            Format::Table(table) => table.notes(),
            Format::Events(_) => Vec::new(),
        }
    }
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
