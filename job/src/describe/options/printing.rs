//! The options that decide how outputs are printed.

use super::settings::settings;
use super::table::TableArgs;
use super::values::check_fields;
use crate::write::Looks;
use clap::{Args, ValueEnum};
use pasc_console::exit::Failed;
use pasc_traces::phrase;
use pasc_traces::phrase::option;
use pasc_traces::spelling::times::Durations;
use pasc_vm::Program;
use std::path::Path;

/// A decimal has no more places than this.
const MAX_PLACES: u32 = 18;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
pub enum Format {
    /// One JSON object per line, with the receiver, type, body and checksum
    #[default]
    Jsonl,
    /// One JSON object per line, with only the message's fields
    Bodies,
    /// A header, and one row per message; all messages must have one type
    Csv,
    /// One line of plain text per message, which must have one field
    Lines,
    /// The binary frames that are sent over the network
    Frames,
}

impl Format {
    /// Whether a result in this format is what its name says. Most names say nothing.
    pub(crate) fn fits(self, file: &Path) -> bool {
        let is_json = file
            .extension()
            .is_some_and(|it| it.eq_ignore_ascii_case("json"));
        let named = Format::of_name(file).or(is_json.then_some(Format::Bodies));
        named.is_none_or(|named| named == self || (named, self) == (Format::Bodies, Format::Jsonl))
    }

    /// The format of a result, which holds one type of message.
    pub(crate) fn of_name(file: &Path) -> Option<Format> {
        match file.extension()?.to_ascii_lowercase().to_str()? {
            "csv" | "tsv" => Some(Format::Csv),
            "jsonl" | "ndjson" => Some(Format::Bodies),
            "frames" => Some(Format::Frames),
            _ => None,
        }
    }
}

#[derive(Clone, Copy, PartialEq, ValueEnum)]
pub enum DurationForm {
    /// Times if a field's first value is longer than a year, and otherwise `1h30m`
    Auto,
    /// `2030-01-31T08:00:00Z`
    Time,
    /// `1.5s`
    Seconds,
    /// A number of microseconds
    Micros,
}

settings! {
    #[derive(Args, Clone, Default, PartialEq)]
    pub struct PrintArgs {
        /// End each line with a running checksum, and add a closing line, so that `pasc verify` can check the output
        #[arg(long)]
        pub checksums: bool,
        /// With `--output bodies` or `csv`: pad decimals and floats to this many places; no number is rounded
        #[arg(long, value_name = "[FIELD=]COUNT")]
        pub places: Vec<String> => Pairs,
        /// With `--output bodies` or `csv`: how to print a `duration` [default: auto]
        #[arg(long, value_enum, value_name = "FORM")]
        pub durations: Option<DurationForm>,
        /// With `--output csv`: do not put `'` in front of text that a spreadsheet would run as a formula
        #[arg(long)]
        pub no_escape: bool,
    }
}

// The keys of an `[output]` table, besides `file`.
settings! {
    #[derive(Args, Clone, Default, PartialEq)]
    pub(crate) struct OutputArgs {
        #[arg(long, value_enum)]
        pub format: Option<Format>,
        #[command(flatten)]
        pub print: PrintArgs,
        #[command(flatten)]
        pub table: TableArgs,
        /// Each run may replace it, although no later run sends the same messages.
        #[arg(long)]
        pub replaceable: bool,
    }
}

impl PrintArgs {
    pub(crate) fn looks(&self, programs: &[&Program]) -> Result<Looks, Failed> {
        let mut places = Vec::new();
        for text in &self.places {
            let (field, count) = super::by_field(text);
            let Ok(count @ ..=MAX_PLACES) = count.parse() else {
                return Err(Failed::usage(phrase!(
                    "{}: expected a number from 0 to {MAX_PLACES}, found `{count}`",
                    option("places")
                ))
                .about("places", text));
            };
            check_fields(programs, field.iter().map(|field| ("places", field)))?;
            places.push((field, count));
        }
        Ok(Looks {
            durations: match self.durations {
                None | Some(DurationForm::Auto) => Durations::Auto,
                Some(DurationForm::Time) => Durations::Time,
                Some(DurationForm::Seconds) => Durations::Seconds,
                Some(DurationForm::Micros) => Durations::Micros,
            },
            places,
            ..Looks::default()
        })
    }
}
