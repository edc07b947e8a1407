//! The options for other systems' files. `docs/reference/files.md` has the rules.

use crate::spelling::Setting;
use encoding_rs::Encoding;

/// How to read the files of a run.
#[derive(Clone, Default, Debug)]
pub struct Options {
    /// The message that every record becomes.
    pub message: Option<String>,
    /// The field that names each record's message.
    pub type_field: Option<String>,
    /// The message that every malformed record becomes.
    pub malformed_as: Option<String>,
    /// The fields that together give the time, such as a date and a time of day.
    pub time_fields: Vec<String>,
    pub sender_field: Option<String>,
    /// The object that holds the message's fields.
    pub body_field: Option<String>,
    /// The path to the array of records inside a JSON object, or to the elements that are records in XML.
    pub records: Option<String>,
    /// The names of the elements of XML that are read as lists.
    pub lists: Vec<String>,
    /// The name of the sheet to read in a workbook.
    pub sheet: Option<String>,
    /// The columns that identify a record.
    pub key: Vec<String>,
    pub encoding: Option<&'static Encoding>,
    /// Set if the files are plain text.
    pub text: Option<Text>,
    pub table: TableOptions,
    pub fields: FieldOptions,
}

/// What a line of plain text holds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Text {
    Lines,
    AccessLog,
}

#[derive(Clone, Default, Debug)]
pub struct TableOptions {
    /// Whether the text comes from a workbook, so that its quotes tell texts from numbers.
    pub is_sheet: bool,
    pub delimiter: Option<u8>,
    /// The number of lines above the header, or above the first row if there is no header.
    pub skipped_lines: Option<u64>,
    pub has_no_header: bool,
    /// The number of columns that each file must have.
    pub width: Option<u64>,
    pub has_no_quotes: bool,
    /// Whether `\"` and `\\` in a quoted cell stand for a quote and a backslash.
    pub has_backslash_escapes: bool,
    pub keeps_spaces: bool,
    /// Whether to remove a `'` in front of what a spreadsheet would run as a formula.
    pub unescapes: bool,
    /// Whether a row may leave out the empty cells at its end.
    pub has_short_rows: bool,
    /// The start of the line at which the table ends.
    pub footer: Option<String>,
    /// The starts of other lines that are no records.
    pub skipped_rows: Vec<String>,
}

impl Options {
    /// Whether the files hold other systems' records, and not traces.
    pub fn is_foreign(&self) -> bool {
        self.message.is_some() || self.type_field.is_some()
    }

    /// The columns that give the type, sender, body and time.
    pub fn envelope(&self) -> impl Iterator<Item = &str> {
        let single = [&self.type_field, &self.sender_field, &self.body_field];
        single
            .into_iter()
            .flatten()
            .chain(&self.time_fields)
            .map(String::as_str)
    }
}

/// What the options say about fields. A field is named as `amount` or as `Payment.amount`.
#[derive(Clone, Default, Debug)]
pub struct FieldOptions {
    /// Fields, each with its column.
    pub columns: Vec<(String, String)>,
    /// Each setting is for one field, or for all.
    pub settings: Vec<(Option<String>, Setting)>,
}
