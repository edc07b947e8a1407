//! Reads a whole sample without a program: the shape of its messages, a copy of its first records, and remarks below its table.

use super::footer::{self, Rows};
use super::repeats::Repeats;
use super::shape::{Object, Survey, is_unclear};
use super::{declare, names, open};
use indexmap::IndexMap;
use pasc_console::exit::Failed;
use pasc_console::progress::Progress;
use pasc_job::read::feed::skippable;
use pasc_job::read::xml::statement;
use pasc_job::read::{Found, Records};
use pasc_traces::Problem;
use pasc_traces::doubt::Place;
use pasc_traces::options::Options;
use pasc_traces::plan::path::named;
use pasc_traces::records::members::{Member, Members, Raw, minified};
use pasc_traces::spelling::names::alike;
use std::collections::BTreeSet;
use std::path::Path;

/// How many records the project's trace gets.
pub const COPIED_RECORDS: usize = 5;
/// The most messages that `--type-field` declares.
const MAX_MESSAGES: usize = 100;

#[derive(Default)]
pub(super) struct Contents {
    pub(super) messages: IndexMap<String, Object>,
    pub(super) records: u64,
    /// The name and text of the copy.
    pub(super) trace: (String, String),
    /// Those of a table.
    pub(super) columns: u64,
    pub(super) is_sheet: bool,
    pub(super) rows: Rows,
    pub(super) repeats: Repeats,
    pub(super) remarks: Option<Remarks>,
    /// The values of `--skip-row` for the headings between the rows.
    pub(super) headings: BTreeSet<String>,
    /// Those since the last row, which are remarks unless another row follows.
    pending: Vec<Option<String>>,
}

/// The lines at the end of a table that are no rows.
pub(super) struct Remarks {
    pub(super) footer: String,
    pub(super) line: u64,
    /// About that line, in case the footer does not work.
    pub(super) problem: Problem,
}

impl Contents {
    pub(super) fn read(
        path: &Path,
        options: &Options,
        skips_malformed: bool,
    ) -> Result<Contents, Failed> {
        let mut records = open(path, options)?;
        let mut survey = Survey::new(options);
        survey.has_only_strings = records.is_xml();
        survey.is_sheet = records.is_sheet();
        let is_statement = records.is_xml() && options.records.is_none();
        let mut contents = Contents {
            is_sheet: records.is_sheet(),
            ..Contents::default()
        };
        let mut first = Vec::new();
        let mut progress = Progress::of("record");
        loop {
            let read = records.read(|found| {
                survey.records = contents.records;
                let of_entry = is_statement.then(|| entry_members(&found));
                let members = of_entry.as_deref().unwrap_or(found.members);
                add(
                    &mut survey,
                    &mut contents.messages,
                    options,
                    &Found { members, ..found },
                )?;
                contents.rows.add(&found);
                contents.repeats.add(&found);
                if first.len() < COPIED_RECORDS {
                    first.push(match contents.is_sheet {
                        true => object_of(&found),
                        false => String::from_utf8_lossy(found.text).into_owned(),
                    });
                }
                Ok(())
            });
            let located = |text: String| {
                Problem::malformed(Place::line(&path.to_string_lossy(), records.line()), text)
            };
            match read.and_then(|added| added.transpose().map_err(located)) {
                Ok(Some(())) => contents.add_row()?,
                Ok(None) => break,
                // The check of the whole file reports these.
                Err(Problem::Malformed(_)) if skips_malformed => {}
                Err(problem) => contents.take_as_remark(problem, &records, options)?,
            }
            progress.step();
        }
        if contents.messages.is_empty() {
            return Err(Failed::file(
                path.display(),
                "it has no records from which to work out a message",
            ));
        }
        contents.columns = records.table().map_or(0, |(_, names)| names.len() as u64);
        contents.trace = copy(&records, options, &first);
        Ok(contents)
    }

    /// Lines that are no rows, but have a row after them, must be headings.
    fn add_row(&mut self) -> Result<(), Failed> {
        self.records += 1;
        let Some(remarks) = self.remarks.take() else {
            return Ok(());
        };
        let headings = self.pending.drain(..).collect::<Option<Vec<_>>>();
        self.headings
            .extend(headings.ok_or_else(|| skippable(remarks.problem, None))?);
        Ok(())
    }

    fn take_as_remark(
        &mut self,
        problem: Problem,
        records: &Records,
        options: &Options,
    ) -> Result<(), Failed> {
        let line = records.line();
        let may_be_remark =
            matches!(problem, Problem::Malformed(_)) && options.table.footer.is_none();
        let row = records.refused_row().filter(|_| may_be_remark);
        let columns = records.table().map_or(0, |(_, names)| names.len());
        let heading = row.and_then(|row| footer::heading(row, columns));
        let footer = row
            .and_then(|row| self.rows.remark(row, line))
            .or(heading.clone());
        self.pending.push(heading);
        // A line that starts with a number is more likely a damaged row.
        self.remarks = Some(match (self.remarks.take(), footer) {
            (Some(remarks), Some(_)) if line < remarks.line + footer::MAX_LINES => remarks,
            (Some(remarks), _) => return Err(skippable(remarks.problem, None)),
            (None, Some(footer)) => Remarks {
                footer,
                line,
                problem,
            },
            (None, None) => return Err(skippable(problem, None)),
        });
        Ok(())
    }
}

/// The usual keys of a bank statement's entry, with values that give them the types that fit every statement.
fn entry_members<'t>(found: &Found<'_, 't>) -> Vec<Member<'t>> {
    let usual = found
        .members
        .iter()
        .filter(|it| it.name != statement::ENTRY);
    let typical = usual.map(|Member { name, value }| Member {
        name: name.clone(),
        value: match statement::TEXTS.contains(&&**name) {
            true => Raw::Json("\"text\""),
            false => *value,
        },
    });
    typical.collect()
}

/// A row of a sheet as JSON, where its numbers stay numbers. A column that the job names by its position gets that as its key.
fn object_of(found: &Found) -> String {
    let members = found
        .members
        .iter()
        .zip(1_usize..)
        .map(|(Member { name, value }, position)| {
            let key = match is_unclear(name, found.members) {
                true => position.to_string(),
                false => name.to_string(),
            };
            let value = match *value {
                Raw::Json(json) => json.to_owned(),
                Raw::Cell { text, .. } => serde_json::Value::from(text).to_string(),
            };
            format!("{}: {value}", serde_json::Value::from(key))
        });
    format!("{{{}}}", Vec::from_iter(members).join(", "))
}

/// Adds a record to the shape of its message.
fn add(
    survey: &mut Survey,
    messages: &mut IndexMap<String, Object>,
    options: &Options,
    found: &Found,
) -> Result<(), String> {
    survey.line = found.line;
    let written = match &options.type_field {
        Some(field) => {
            named(found.members, "type-field", field)
                .map_err(|why| why.to_string())?
                .1
        }
        None => options.message.as_deref().unwrap_or_default().into(),
    };
    let index = match messages.keys().position(|name| alike(name, &written)) {
        Some(index) => index,
        None => {
            let name = options
                .message
                .clone()
                .unwrap_or_else(|| names::capitalised(&written));
            // A run reports the types that get no message.
            if messages.len() == MAX_MESSAGES
                || !name.starts_with(char::is_alphabetic)
                || !alike(&name, &written)
            {
                return Ok(());
            }
            let name = if declare::IMPORTED.contains(&&*name) {
                name + "_"
            } else {
                name
            };
            messages.insert_full(name, Object::default()).0
        }
    };
    let Some(field) = &options.body_field else {
        return survey.add_record(&mut messages[index], found.members, 0);
    };
    let (_, body) = named(found.members, "body-field", field).map_err(|why| why.to_string())?;
    survey.add_record(&mut messages[index], &Members::parse(&body)?.0, 0)
}

/// The name and text of a file with these records, which the same options read. It leaves out the title, which often names a person.
fn copy(records: &Records, options: &Options, first: &[String]) -> (String, String) {
    // A byte order mark overrides `--encoding`.
    let mut text = String::from(if options.encoding.is_some() {
        "\u{feff}"
    } else {
        ""
    });
    text += &"\n".repeat(options.table.skipped_lines.unwrap_or(0) as usize);
    if options.text.is_some() {
        text.extend(first.iter().flat_map(|line| [line, "\n"]));
        return ("trace.txt".to_owned(), text);
    }
    if let Some((layout, names)) = records.table().filter(|_| !records.is_sheet()) {
        let delimiter = char::from(layout.delimiter.unwrap_or(b',')).to_string();
        let footer = options.table.footer.as_ref().map(|footer| {
            let in_column = footer.split_once('=').and_then(|(column, label)| {
                let index = names.iter().position(|name| alike(name, column))?;
                Some(delimiter.repeat(index) + label)
            });
            in_column.unwrap_or(footer.clone())
        });
        let lines = records
            .header()
            .into_iter()
            .chain(first.iter().chain(&footer).map(String::as_str));
        text.extend(lines.flat_map(|line| [line, "\n"]));
        let name = if layout.delimiter == Some(b'\t') {
            "trace.tsv"
        } else {
            "trace.csv"
        };
        return (name.to_owned(), text);
    }
    let mut json = format!(
        "[\n{}\n]",
        Vec::from_iter(first.iter().map(|record| minified(record))).join(",\n")
    );
    for key in options.records.iter().flat_map(|path| path.rsplit('.')) {
        json = format!("{{{}: {json}}}", serde_json::Value::from(key));
    }
    ("trace.json".to_owned(), text + &json + "\n")
}
