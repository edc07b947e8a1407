//! The last stage of a run: turns frames into the bytes of an output format. It depends only on those frames.

use crate::options::printing::Format;
use pasc_console::exit::{Code, Failed};
use pasc_console::report::count_grouped;
use pasc_traces::checksums::{NAME, Stamper};
use pasc_traces::foreign::{CsvWriter, Looks, find_message};
use pasc_traces::json::Style;
use pasc_traces::{Whose, jsonl};
use pasc_vm::frame::Frame;
use pasc_vm::types::{TypeId, TypeTable};

/// Which outputs to print, and how.
#[derive(Default)]
pub struct Printing {
    pub format: Format,
    /// The types of the messages to print; all if it is empty.
    pub only: Vec<String>,
    pub looks: Looks,
    pub keeps_formulas: bool,
    pub has_checksums: bool,
}

impl Printing {
    pub fn stamper(&self) -> Option<Stamper> {
        self.has_checksums
            .then(|| Stamper::new(self.format == Format::Csv))
    }

    pub fn style(&self) -> Style {
        match self.format {
            Format::Bodies | Format::Csv => self.looks.style(),
            Format::Jsonl | Format::Frames => Style::Plain,
        }
    }
}

pub struct Printer {
    format: Format,
    looks: Looks,
    /// Whether lines say who sent them.
    names_sender: bool,
    /// The fingerprints of the messages to print; all if it is empty.
    only: Vec<u64>,
    csv: CsvWriter,
    /// The fingerprint and name of the message whose fields the CSV header names.
    columns: Option<(u64, String)>,
    /// The text of the last message, or at first what comes before all messages.
    pub text: String,
}

impl Printer {
    pub fn new(printing: &Printing, processes: &[Whose]) -> Result<Printer, Failed> {
        let mut printer = Printer {
            format: printing.format,
            looks: printing.looks.clone(),
            names_sender: processes.len() > 1,
            only: Vec::new(),
            csv: CsvWriter::new(printing.looks.clone(), !printing.keeps_formulas),
            columns: None,
            text: String::new(),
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
            return Err(Failed::usage(format!(
                "`--checksums` adds `{NAME}`, but a message already has a field of that name; rename it, or use `--output jsonl`"
            )));
        }
        if printing.has_checksums && printing.format == Format::Frames {
            return Err(Failed::usage(
                "`--checksums` needs lines of text; each frame already has its number and a checksum of all its bytes",
            ));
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
                if printer.format == Format::Csv {
                    printer.choose_columns(types, record)?;
                }
            }
        }
        Ok(printer)
    }

    pub fn takes(&self, frame: &Frame) -> bool {
        self.only.is_empty() || self.only.contains(&frame.fingerprint)
    }

    /// Whether this is CSV without even a header, because no message has told its columns.
    pub fn lacks_header(&self) -> bool {
        self.format == Format::Csv && self.columns.is_none()
    }

    /// What to print for a frame with these bytes.
    pub fn print<'a>(
        &'a mut self,
        whose: Whose,
        frame: &Frame,
        bytes: &'a [u8],
    ) -> Result<&'a [u8], Failed> {
        self.text.clear();
        let program = whose.program;
        let damaged = || Failed::new(Code::Trap, "a message does not fit its type");
        let record = || {
            program
                .find_fingerprint(frame.fingerprint)
                .and_then(|message| program.message_record(message))
                .ok_or_else(damaged)
        };
        match self.format {
            _ if !self.takes(frame) => {}
            Format::Frames => return Ok(bytes),
            Format::Jsonl => {
                jsonl::push_output_line(whose, frame, bytes, self.names_sender, &mut self.text)
            }
            Format::Bodies => {
                self.looks
                    .push_body(&program.types, record()?, frame.body, &mut self.text)
                    .ok_or_else(damaged)?;
                self.text.push('\n');
            }
            Format::Csv => {
                let record = record()?;
                self.choose_columns(&program.types, record)?;
                self.csv
                    .push_row(&program.types, record, frame.body, &mut self.text)
                    .ok_or_else(damaged)?;
            }
        }
        Ok(self.text.as_bytes())
    }

    /// Appends the header for the first type of message, and refuses any other type.
    fn choose_columns(&mut self, types: &TypeTable, record: TypeId) -> Result<(), Failed> {
        match &self.columns {
            Some((fingerprint, _)) if *fingerprint == types.fingerprint(record) => Ok(()),
            Some((_, first)) => Err(Failed::usage(format!(
                "a CSV file holds one type of message, but the outputs have `{first}` and `{}`; choose one, as in `--only {first}`",
                types.name(record)
            ))),
            None if types.fields(record).is_empty() => Err(Failed::usage(format!(
                "`{}` has no fields, so it cannot be a row of CSV; choose another message with `--only`",
                types.name(record)
            ))),
            None => {
                CsvWriter::push_header(types, record, &mut self.text);
                self.columns = Some((types.fingerprint(record), types.name(record)));
                Ok(())
            }
        }
    }

    pub fn note(&self) -> Option<String> {
        let cells = count_grouped(self.csv.escaped, "cell");
        (self.csv.escaped > 0).then(|| format!("note: put `'` in front of {cells} that a spreadsheet would run as a formula; `--no-escape` turns this off"))
    }
}
