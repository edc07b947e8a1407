//! Turns messages into text, tables and workbooks. Lines of JSON or CSV are written by a [plan] for each type of message.

mod aligned;
mod csv;
pub(crate) mod formulas;
mod packing;
mod plan;
pub mod printer;
pub(crate) mod result_file;
#[cfg(test)]
mod tests;
#[cfg(feature = "workbooks")]
mod workbook;

pub(crate) use aligned::aligned;
pub(crate) use csv::{Column, Table, content};
pub(crate) use packing::{Packer, Packing, SheetLayout, Values};

use csv::Rows;
use pasc_traces::json::{self, Style};
use pasc_traces::notation::body::Cursor;
use pasc_traces::notation::places::Places;
use pasc_traces::notation::write::{Forms, write_first};
use pasc_traces::numbers;
use pasc_traces::phrase::Phrase;
use pasc_traces::spelling::times::Durations;
use pasc_vm::Program;
use pasc_vm::frame::Frame;
use pasc_vm::types::{TypeId, TypeTable};
use plan::{Member, Pen, Plan, quote};

pub const INVALID_DATE: &str = "an output has a `Date` that does not exist; calculate dates with `date.add_days` and `date.add_months`, and use an `option<Date>` for a missing one";

/// For an output that is not printed.
pub fn has_invalid_date_in(program: &Program, frame: &Frame) -> bool {
    let written = || {
        let record = program.message_record(program.find_fingerprint(frame.fingerprint)?)?;
        let (body, out) = (Cursor(frame.body), &mut String::new());
        write_first(
            Style::Plain,
            Places::default(),
            &mut Forms::default(),
            &program.types,
            record,
            body,
            out,
        )
    };
    written().is_some_and(|written| written.has_invalid_date)
}

/// How the values in results are written.
#[derive(Clone, Default, Debug)]
pub(crate) struct Looks {
    pub durations: Durations,
    /// Pads decimals and floats to this many digits after the point, and never rounds. Each entry is for all fields, or for one
    /// that is named as `net` or `Invoice.net`.
    pub places: Vec<(Option<String>, u32)>,
    pub table: Table,
}

impl Looks {
    /// The style, which has no places.
    pub(crate) fn style(&self) -> Style {
        Style::People(self.durations)
    }
}

/// What a line has of a message.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Lines {
    /// The whole frame, as in [`pasc_traces::jsonl::output_line`].
    Messages {
        names_sender: bool,
    },
    Bodies,
    Csv {
        escapes_formulas: bool,
        /// Whether a reader is to remove a `'` in front of a formula.
        escapes_quotes: bool,
    },
    /// The only field, as it is.
    Plain,
    /// Cells without control characters, and with tabs between them, for [`aligned`].
    Cells,
}

/// Writes the messages of one type.
pub(crate) struct MessageWriter<'p> {
    types: &'p TypeTable,
    looks: Looks,
    layout: Layout,
    scratch: String,
    /// Whether a message has had a `Date` that does not exist.
    pub(crate) has_invalid_date: bool,
}

enum Layout {
    Messages {
        names_sender: bool,
        /// What stands between the receiver and the body.
        middle: String,
        body: Plan,
    },
    Bodies(Plan),
    Csv(Rows, Vec<Member>),
}

impl<'p> MessageWriter<'p> {
    pub(crate) fn new(types: &'p TypeTable, record: TypeId, lines: Lines, looks: &Looks) -> Self {
        let (style, places) = (looks.style(), Places::new(&looks.places));
        let mut looks = looks.clone();
        let layout = match lines {
            Lines::Messages { names_sender } => {
                let mut middle = ", \"type\": ".to_owned();
                json::quote(&types.name(record), &mut middle);
                looks = Looks::default();
                Layout::Messages {
                    names_sender,
                    middle: middle + ", \"body\": ",
                    body: Plan::new(Style::Plain, Places::default(), types, record),
                }
            }
            Lines::Bodies => Layout::Bodies(Plan::new(style, places, types, record)),
            Lines::Csv { .. } | Lines::Plain | Lines::Cells => Layout::Csv(
                Rows::new(lines, &looks.table, types, record),
                Member::all(style, places, types, record),
            ),
        };
        MessageWriter {
            types,
            looks,
            layout,
            scratch: String::new(),
            has_invalid_date: false,
        }
    }

    /// Appends a line. Returns `None`, and appends nothing, if the body is no value of the type.
    pub(crate) fn push(&mut self, frame: &Frame, out: &mut Vec<u8>) -> Option<()> {
        let start = out.len();
        let mut pen = Pen {
            style: match self.layout {
                Layout::Messages { .. } => Style::Plain,
                _ => self.looks.style(),
            },
            places: Places::new(&self.looks.places),
            types: self.types,
            input: Cursor(frame.body),
            out,
            scratch: &mut self.scratch,
            has_invalid_date: false,
        };
        if self.layout.push(frame, &mut pen).is_none() || !pen.input.0.is_empty() {
            out.truncate(start);
            return None;
        }
        self.has_invalid_date |= pen.has_invalid_date;
        Some(())
    }

    /// The first line of a table, if it has a header.
    pub(crate) fn header(&self) -> &[u8] {
        match &self.layout {
            Layout::Csv(rows, _) => &rows.header,
            _ => &[],
        }
    }

    /// Why the last message, although it has the right type, could not be written without loss.
    pub(crate) fn take_problem(&mut self) -> Option<Phrase> {
        match &mut self.layout {
            Layout::Csv(rows, _) => rows.problem.take(),
            _ => None,
        }
    }

    /// The cells that got a `'` in front, so that a spreadsheet does not run them.
    pub(crate) fn escaped_cells(&self) -> u64 {
        match &self.layout {
            Layout::Csv(rows, _) => rows.escaped,
            _ => 0,
        }
    }
}

impl Layout {
    #[inline]
    fn push(&mut self, frame: &Frame, pen: &mut Pen) -> Option<()> {
        match self {
            Layout::Messages {
                names_sender,
                middle,
                body,
            } => {
                pen.out.push(b'{');
                if *names_sender {
                    pen.out.extend_from_slice(b"\"from\": ");
                    quote(frame.sender.as_bytes(), pen.out)?;
                    pen.out.extend_from_slice(b", ");
                }
                pen.out.extend_from_slice(b"\"to\": ");
                quote(frame.destination.as_bytes(), pen.out)?;
                pen.out.extend_from_slice(middle.as_bytes());
                pen.value(body)?;
                pen.out.extend_from_slice(b", \"crc\": ");
                numbers::append_int(frame.crc.into(), pen.out);
                pen.out.extend_from_slice(b"}\n");
            }
            Layout::Bodies(body) => {
                pen.value(body)?;
                pen.out.push(b'\n');
            }
            Layout::Csv(rows, members) => rows.push(pen, members)?,
        }
        Some(())
    }
}
