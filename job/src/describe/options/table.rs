//! The keys with which a result fits the system that imports it. Only an `[output]` has them: at the top of a job file, they are for inputs.

use super::by_field;
use super::printing::Format;
use super::settings::{Settings, settings};
use super::values::{self, MARKS, WITH_MARK, one_of, wrong};
use crate::write::{Column, Packing, Table};
use clap::Args;
use pasc_console::exit::Failed;
use pasc_traces::near::did_you_mean;
use pasc_traces::phrase;
use pasc_traces::phrase::{option, switch};
use pasc_traces::spelling::numbers::Mark;
use std::collections::BTreeSet;

settings! {
    #[derive(Args, Clone, Default, PartialEq)]
    pub(crate) struct TableArgs {
        #[arg(long)]
        pub(crate) delimiter: Option<String>,
        #[arg(long, value_name = "[FIELD=]MARK")]
        decimal_mark: Vec<String> => Pairs,
        #[arg(long, value_name = "[FIELD=]FORMAT")]
        date_format: Vec<String> => Pairs,
        #[arg(long)]
        encoding: Option<String>,
        #[arg(long)]
        no_header: bool,
        /// The fields to write, in this order.
        #[arg(long)]
        columns: Vec<String>,
        #[arg(long, value_name = "FIELD=NAME")]
        column: Vec<String> => Pairs,
    }
}

impl TableArgs {
    /// Refuses a key that would have no effect, or that would make the result impossible to verify.
    pub(crate) fn check(
        &self,
        format: Format,
        has_checksums: bool,
        is_workbook: bool,
    ) -> Result<(), Failed> {
        for setting in self.settings() {
            let name = &*setting.name;
            let text = match name {
                "encoding" | "no-header" if has_checksums => {
                    phrase!(
                        "{} cannot be used with {}; keep one of them",
                        option(name),
                        switch("checksums")
                    )
                }
                "no-header" | "columns" | "column" if is_workbook => continue,
                "encoding" if format == Format::Lines => continue,
                _ if format == Format::Csv => continue,
                _ => phrase!("{} is for a result in CSV or TSV", option(name)),
            };
            return Err(Failed::usage(text).about(name, ""));
        }
        Ok(())
    }

    pub(crate) fn packing(&self, is_gzipped: bool) -> Result<Packing, Failed> {
        let name = self.encoding.as_deref();
        let encoding = name.map(values::encoding).transpose()?;
        let is_utf16 = encoding.is_some_and(|it| it.output_encoding() != it);
        Ok(Packing {
            encoding,
            has_mark: is_utf16 || name.is_some_and(|name| name.ends_with(WITH_MARK)),
            is_gzipped,
            sheet: None,
        })
    }

    /// For a message with these fields.
    pub(crate) fn table(&self, fields: &[&str]) -> Result<Table, Failed> {
        let index_of = |key: &str, text: &str, field: &str| {
            fields.iter().position(|own| *own == field).ok_or_else(|| {
                let hint = did_you_mean(field, fields.iter().copied());
                let problem = phrase!("{}: this message has no field `{field}`{hint}", option(key));
                Failed::usage(problem).about(key, text)
            })
        };
        let mut all = Vec::from_iter(
            fields
                .iter()
                .enumerate()
                .map(|(field, name)| Column::new(field, name)),
        );
        let keys = [
            ("decimal-mark", &self.decimal_mark),
            ("date-format", &self.date_format),
            ("column", &self.column),
        ];
        let mut given = Vec::from_iter(
            keys.iter()
                .flat_map(|(key, given)| given.iter().map(|text| (*key, text))),
        );
        // A setting for one field wins over one for all.
        given.sort_by_key(|(_, text)| by_field(text).0.is_some());
        for (key, text) in given {
            let (field, value) = by_field(text);
            let range = match field {
                Some(field) => index_of(key, text, &field).map(|index| index..index + 1)?,
                None if key == "column" => return Err(wrong(key, text, "FIELD=NAME".into())),
                None => 0..all.len(),
            };
            let unknown = |expected| wrong(key, &value, expected).about(key, text);
            for column in &mut all[range] {
                match key {
                    "decimal-mark" => {
                        column.has_comma = mark(&value).map_err(unknown)? == Mark::Comma
                    }
                    "date-format" => {
                        column.date_format = Some(values::date_format(&value).map_err(unknown)?)
                    }
                    _ if value.contains(['\n', '\r']) => {
                        return Err(unknown("a name on one line".into()));
                    }
                    _ => column.name.clone_from(&value),
                }
            }
        }
        let chosen = self
            .columns
            .iter()
            .map(|field| Ok(all[index_of("columns", field, field)?].clone()));
        let chosen = chosen.collect::<Result<Vec<_>, Failed>>()?;
        let columns = if chosen.is_empty() { all } else { chosen };
        let mut names = BTreeSet::new();
        if let Some(twice) = columns
            .iter()
            .find(|it| !self.no_header && !names.insert(&it.name))
        {
            let problem = format!(
                "two columns have the name `{}`; rename or remove one",
                twice.name
            );
            return Err(Failed::usage(problem));
        }
        let delimiter = self
            .delimiter
            .as_deref()
            .map(|text| match values::delimiter(text)? {
                byte @ (b',' | b';' | b'\t' | b'|') => Ok(byte),
                _ => Err(wrong(
                    "delimiter",
                    text,
                    "`comma`, `semicolon`, `tab` or `bar`".into(),
                )),
            });
        Ok(Table {
            delimiter: delimiter.transpose()?,
            has_no_header: self.no_header,
            columns,
        })
    }
}

fn mark(text: &str) -> Result<Mark, pasc_traces::phrase::Phrase> {
    let mark = one_of(&MARKS, text)
        .ok()
        .filter(|mark| *mark != Mark::Either);
    mark.ok_or_else(|| "`point` or `comma`".into())
}
