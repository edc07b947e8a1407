//! The last stage of a run: turns frames into the bytes of an output format. It depends only on those frames.

use crate::describe::options::printing::Format;
use crate::read::find_message;
use crate::write::{Lines, Looks, MessageWriter, Packing};
use pasc_console::exit::{Code, Failed};
use pasc_console::report::count_grouped;
use pasc_traces::checksums::{NAME, Stamper};
use pasc_traces::json::Style;
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, option, setting, switch};
use pasc_traces::{Whose, jsonl};
use pasc_vm::Program;
use pasc_vm::frame::Frame;
use pasc_vm::types::{TypeId, TypeTable};

/// Which outputs to print, and how.
#[derive(Default)]
pub struct Printing {
    pub format: Format,
    /// The types of the messages to print; all if it is empty.
    pub only: Vec<String>,
    pub(crate) looks: Looks,
    pub(crate) keeps_formulas: bool,
    pub(crate) has_checksums: bool,
    pub(crate) packing: Packing,
    /// Whether a terminal gets these messages as a table.
    pub(crate) is_aligned: bool,
}

impl Printing {
    pub(crate) fn stamper(&self) -> Option<Stamper> {
        let delimiter = self.looks.table.delimiter.unwrap_or(b',');
        self.has_checksums
            .then(|| Stamper::new((self.format == Format::Csv).then_some(delimiter)))
    }

    pub(crate) fn style(&self) -> Style {
        match self.format {
            Format::Bodies | Format::Csv | Format::Lines => self.looks.style(),
            Format::Jsonl | Format::Frames => Style::Plain,
        }
    }
}

pub struct Printer<'a> {
    /// `None` for binary frames.
    lines: Option<Lines>,
    looks: Looks,
    /// The fingerprints of the messages to print; all if it is empty.
    only: Vec<u64>,
    writers: Vec<Planned<'a>>,
    /// The fingerprint and name of the message whose fields the CSV header names.
    columns: Option<(u64, String)>,
}

struct Planned<'a> {
    program: &'a Program,
    fingerprint: u64,
    writer: MessageWriter<'a>,
}

impl<'a> Printer<'a> {
    /// Appends what comes before all messages.
    pub fn new(
        printing: &Printing,
        processes: &[Whose],
        out: &mut Vec<u8>,
    ) -> Result<Printer<'a>, Failed> {
        let mut printer = Printer {
            lines: match printing.format {
                _ if printing.is_aligned => Some(Lines::Cells),
                Format::Lines => Some(Lines::Plain),
                Format::Jsonl => Some(Lines::Messages {
                    names_sender: processes.len() > 1,
                }),
                Format::Bodies => Some(Lines::Bodies),
                Format::Csv => Some(Lines::Csv {
                    escapes_formulas: !printing.keeps_formulas,
                    escapes_quotes: !printing.keeps_formulas || printing.has_checksums,
                }),
                Format::Frames => None,
            },
            looks: printing.looks.clone(),
            only: Vec::new(),
            writers: Vec::new(),
            columns: None,
        };
        let uses_name = |Whose { program, .. }: &Whose| {
            program
                .messages
                .iter()
                .flat_map(|message| program.types.fields(message.record))
                .any(|field| field.name == NAME)
        };
        if printing.has_checksums
            && printing.format != Format::Jsonl
            && processes.iter().any(uses_name)
        {
            return Err(Failed::usage(phrase!("{} adds `{NAME}`, but a message already has a field of that name; rename it, or use the format `jsonl`", switch("checksums"))).about("checksums", ""));
        }
        if printing.has_checksums && printing.format == Format::Frames {
            return Err(Failed::usage(
                phrase!("{} needs lines of text; each frame already has its number and a checksum of all its bytes", switch("checksums")),
            ).about("checksums", ""));
        }
        if printing.has_checksums && printing.format == Format::Lines {
            let text = phrase!(
                "{} needs CSV or JSON, because a plain line has no place for a check",
                switch("checksums")
            );
            return Err(Failed::usage(text).about("checksums", ""));
        }
        for name in &printing.only {
            let found = processes.iter().map(|whose| {
                Ok::<_, String>((&whose.program.types, find_message(whose.program, name)?))
            });
            if let Some(Err(why)) = found.clone().reduce(Result::or) {
                return Err(Failed::usage(why));
            }
            for (types, record) in found.flatten() {
                printer.only.push(types.fingerprint(record));
                printer.choose_columns(types, record, out)?;
            }
        }
        Ok(printer)
    }

    pub(crate) fn takes(&self, frame: &Frame) -> bool {
        self.only.is_empty() || self.only.contains(&frame.fingerprint)
    }

    /// Whether this is CSV without even a header, because no message has told its columns.
    pub(crate) fn lacks_header(&self) -> bool {
        self.is_csv() && self.columns.is_none()
    }

    fn is_csv(&self) -> bool {
        matches!(self.lines, Some(Lines::Csv { .. } | Lines::Cells))
    }

    /// Appends what to print for a frame with these bytes. Returns whether that is the first line of its type with an invalid `Date`.
    pub(crate) fn print(
        &mut self,
        whose: Whose<'a>,
        frame: &Frame,
        bytes: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<bool, Failed> {
        if !self.takes(frame) {
            return Ok(false);
        }
        let Some(lines) = self.lines else {
            out.extend_from_slice(bytes);
            return Ok(false);
        };
        let is_for_frame = |it: &Planned| {
            it.fingerprint == frame.fingerprint && std::ptr::eq(it.program, whose.program)
        };
        let index = match self.writers.iter().position(is_for_frame) {
            Some(index) => Some(index),
            None => self.add_writer(whose.program, frame.fingerprint, lines, out)?,
        };
        if let Some(Planned { writer, .. }) = index.map(|index| &mut self.writers[index]) {
            let had_invalid_date = writer.has_invalid_date;
            if writer.push(frame, out).is_some() {
                return Ok(writer.has_invalid_date && !had_invalid_date);
            }
            if let Some(problem) = writer.take_problem() {
                return Err(Failed::io(phrase!(
                    "a message cannot be written: {}",
                    problem
                )));
            }
        }
        let Lines::Messages { names_sender } = lines else {
            return Err(Failed::new(Code::Trap, "a message does not fit its type"));
        };
        out.extend(jsonl::output_line(whose, bytes, names_sender).as_bytes());
        Ok(false)
    }

    /// Returns its index, or `None` if the program has no such message.
    #[cold]
    fn add_writer(
        &mut self,
        program: &'a Program,
        fingerprint: u64,
        lines: Lines,
        out: &mut Vec<u8>,
    ) -> Result<Option<usize>, Failed> {
        let message = program.find_fingerprint(fingerprint);
        let Some(record) = message.and_then(|message| program.message_record(message)) else {
            return Ok(None);
        };
        self.choose_columns(&program.types, record, out)?;
        self.writers.push(Planned {
            program,
            fingerprint,
            writer: MessageWriter::new(&program.types, record, lines, &self.looks),
        });
        Ok(Some(self.writers.len() - 1))
    }

    /// In CSV, appends the header for the first type of message, and refuses any other type.
    fn choose_columns(
        &mut self,
        types: &TypeTable,
        record: TypeId,
        out: &mut Vec<u8>,
    ) -> Result<(), Failed> {
        let name = std::fmt::from_fn(|f| f.write_str(&types.name(record)));
        match &self.columns {
            _ if self.lines == Some(Lines::Plain) && types.fields(record).len() != 1 => {
                Err(Failed::usage(format!(
                    "`{name}` cannot be a plain line, because that needs a message with one field; put the line together in the program"
                )))
            }
            _ if !self.is_csv() => Ok(()),
            Some((fingerprint, _)) if *fingerprint == types.fingerprint(record) => Ok(()),
            Some((_, first)) => Err(Failed::usage(phrase!(
                "a CSV file holds one type of message, but the outputs have `{first}` and `{name}`; choose one, as in {}",
                setting("only", first)
            ))),
            None if types.fields(record).is_empty() => Err(Failed::usage(phrase!(
                "`{name}` has no fields, so it cannot be a row of CSV; choose another message with {}",
                option("only")
            ))),
            None => {
                let writer = self
                    .lines
                    .map(|lines| MessageWriter::new(types, record, lines, &self.looks));
                out.extend(writer.iter().flat_map(MessageWriter::header));
                self.columns = Some((types.fingerprint(record), types.name(record)));
                Ok(())
            }
        }
    }

    pub fn note(&self) -> Option<Phrase> {
        let escaped = self
            .writers
            .iter()
            .map(|it| it.writer.escaped_cells())
            .sum();
        let cells = count_grouped(escaped, "cell");
        (escaped > 0).then(|| phrase!("note: put `'` in front of {cells} that a spreadsheet would run as a formula; {} turns this off", switch("no-escape")))
    }
}
