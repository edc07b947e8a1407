//! The file of one result: how it is printed, and which files it may replace.

use crate::describe::job::{Output, RUN};
use crate::describe::options::printing::Format;
use crate::read::{Records, Stream, find_message, intake};
use crate::write::printer::Printing;
use crate::write::{SheetLayout, Values, content};
use pasc_console::draft::Destination;
use pasc_console::exit::Failed;
use pasc_console::file_kind::{FileKind, holds_trace};
use pasc_console::sum::Sum;
use pasc_console::target::{names_descriptor, protect_inputs};
use pasc_traces::checksums;
use pasc_traces::json::{is_date, is_decimal};
use pasc_traces::near::did_you_mean;
use pasc_traces::options::{Options, Text};
use pasc_traces::phrase;
use pasc_traces::phrase::{Phrase, setting};
use pasc_vm::Program;
use pasc_vm::types::Type;
use std::borrow::Cow;
use std::fs::File;
use std::io;
use std::path::PathBuf;

pub struct ResultFile {
    pub path: PathBuf,
    pub(crate) printing: Printing,
    /// The parameters that its name needs, but that have no value.
    lacking: Vec<String>,
    /// Those of its message.
    fields: Vec<String>,
    /// For each of them, whether its values have digits.
    are_numeric: Vec<bool>,
    /// If its name has the number of the run: its name in the next run.
    pub(crate) successor: Option<PathBuf>,
    /// And its name in the run before.
    pub(crate) predecessor: Option<PathBuf>,
}

impl ResultFile {
    pub(crate) fn new(
        output: &Output,
        mut printing: Printing,
        programs: &[&Program],
    ) -> Result<ResultFile, Failed> {
        let params = programs
            .iter()
            .flat_map(|program| &program.params)
            .map(|param| &*param.name);
        if let Some(name) = output
            .lacking
            .iter()
            .find(|name| params.clone().all(|it| it != *name))
        {
            let hint = did_you_mean(name, params);
            return Err(Failed::usage(format!(
                "pasc cannot fill in `{{{name}}}`, because the program has no such parameter; `{RUN}` stands for the number of the run{hint}"
            )));
        }
        let found = programs.iter().find_map(|program| {
            Some((&program.types, find_message(program, &output.message).ok()?))
        });
        let (mut fields, mut are_numeric, mut values) = (Vec::new(), Vec::new(), Vec::new());
        for (types, field) in found
            .iter()
            .flat_map(|(types, record)| types.fields(*record).iter().map(|it| (*types, it)))
        {
            let is_time = |ty: &Type| *ty == Type::Duration || is_date(types, ty);
            let own = types.get(field.ty);
            fields.push(&*field.name);
            are_numeric.push(
                own.is_some_and(|ty| *ty == Type::Int || is_decimal(types, ty) || is_time(ty)),
            );
            values.push(match content(types, field.ty) {
                Some(Type::Float) => Values::Floats,
                Some(ty) if is_time(ty) => Values::Times,
                _ => Values::Others,
            });
        }
        output
            .table
            .check(output.format, output.args.checksums, output.is_workbook)?;
        printing.looks.table = output.table.table(&fields)?;
        printing.packing = output.table.packing(output.is_gzipped)?;
        printing.packing.sheet = output.is_workbook.then(|| SheetLayout {
            name: output.message.clone(),
            table: printing.looks.table.clone(),
            values,
        });
        Ok(ResultFile {
            path: output.file.clone(),
            printing,
            fields: fields.into_iter().map(str::to_owned).collect(),
            are_numeric,
            lacking: output.lacking.clone(),
            successor: None,
            predecessor: None,
        })
    }

    pub(crate) fn destination(&self) -> Destination {
        Destination {
            model: self.predecessor.clone(),
            ..Destination::new(&self.path)
        }
    }

    pub(crate) fn is_table(&self) -> bool {
        !self.fields.is_empty()
            && self.printing.packing.sheet.is_none()
            && matches!(
                self.printing.format,
                Format::Csv | Format::Bodies | Format::Jsonl
            )
    }

    pub(crate) fn unwritable(&self, why: &Phrase) -> Failed {
        let path = self.path.display();
        Failed::io(phrase!("{path} cannot be written: {}", why))
    }

    /// A device or a pipe is written to, and not replaced.
    pub(crate) fn is_device(&self) -> bool {
        names_descriptor(&self.path) || self.path.metadata().is_ok_and(|found| !found.is_file())
    }

    /// Somebody may have acted on a numbered result, so only the same bytes can replace it. Otherwise the state is older than its results.
    pub(crate) fn protect_numbered(&self, new: &Sum) -> Result<(), Failed> {
        let Some(successor) = &self.successor else {
            return Ok(());
        };
        let mut old = Sum::default();
        let differs =
            match File::open(&self.path).and_then(|mut file| io::copy(&mut file, &mut old)) {
                Ok(_) => old.value() != new.value(),
                Err(error) if error.kind() == io::ErrorKind::NotFound => false,
                Err(error) => return Err(Failed::read(self.path.display(), &error)),
            };
        if !differs && !successor.exists() {
            return Ok(());
        }
        Err(Failed::file(
            if differs { &self.path } else { successor }.display(),
            "this result is from a run that the state does not have\n   \
             = if that run has failed or you have taken it back, move this file and all later ones away; otherwise, restore the latest state",
        ))
    }

    /// Refuses to replace a file that holds something else than earlier results.
    pub(crate) fn protect(&self, replaces: bool) -> Result<(), Failed> {
        if let Some(name) = self.lacking.first() {
            let path = self.path.display();
            return Err(Failed::usage(phrase!(
                "{path} needs a value for its name; give one with {}, or in the job file",
                setting("param", format!("{name}=VALUE"))
            )));
        }
        protect_inputs(&self.path)?;
        let is_own = !holds_trace(&self.path) && (replaces || self.has_own_layout() == Some(true));
        // Looking at it does not make it an input.
        pasc_traces::inputs::release(&self.path);
        if is_own {
            return Ok(());
        }
        let fields = Vec::from_iter(self.fields.iter().map(String::as_str));
        FileKind::Results(&fields).protect(&self.path).map_err(|mut failed| {
            failed.text += "\n   = if it holds results with other columns or notes, which you no longer need, move it away, or add `--replace` once";
            failed
        })
    }

    /// Whether the file reads as this result's settings would have written it, and has no other column.
    fn has_own_layout(&self) -> Option<bool> {
        let Printing {
            format,
            looks,
            packing,
            ..
        } = &self.printing;
        let format = if packing.sheet.is_some() {
            &Format::Csv
        } else {
            format
        };
        let mut options = Options {
            encoding: packing.encoding,
            text: (*format == Format::Lines).then_some(Text::Lines),
            ..Options::default()
        };
        options.table.delimiter =
            (*format == Format::Csv).then(|| looks.table.delimiter.unwrap_or(b','));
        options.table.has_no_header = true;
        let stream = Stream::new(intake::open(&self.path).ok()?).ok()?;
        if stream.is_workbook() != packing.sheet.is_some() {
            return Some(false);
        }
        let mut records = Records::open("", stream, &options, None).ok()?;
        let is_own = |name: &str| {
            name == checksums::NAME || looks.table.columns.iter().any(|column| column.name == name)
        };
        let first = records.read(|found| {
            let mut members = found.members.iter();
            match format {
                Format::Lines => !found.text.contains(&0),
                Format::Csv if looks.table.has_no_header => {
                    let has_digit = |text: Cow<str>| text.contains(|it: char| it.is_ascii_digit());
                    members.len() == looks.table.columns.len()
                        && members.zip(&looks.table.columns).all(|(it, column)| {
                            !self.are_numeric[column.field] || it.value.text().is_ok_and(has_digit)
                        })
                }
                Format::Csv => members.all(|it| it.value.text().is_ok_and(|name| is_own(&name))),
                Format::Bodies => members.all(|it| is_own(&it.name)),
                Format::Jsonl => members.any(|it| it.name == "crc"),
                Format::Frames => false,
            }
        });
        // Without a header, a result can be empty.
        Some(first.ok()?.unwrap_or(true))
    }
}
